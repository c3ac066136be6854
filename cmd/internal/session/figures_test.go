package session

import (
	"strings"
	"testing"
)

func TestComparisonTable(t *testing.T) {
	var out strings.Builder
	PrintComparison(&out, Figures{"accepted": 105, "over": 5, "two_owners_seconds": 1.08, "p50_ms": 0.0441, "p99_ms": 1.72},
		Figures{"accepted": 100, "refused": 15, "no_owner_seconds": 0.0349, "p50_ms": 0.513, "p99_ms": 2001.1})
	for _, want := range []string{
		"\nvehicles let in or out                              105      100\n",
		"\ntime a gate ran on two nodes at once               1.1s       0s\n",
		"\nresponse time, median                              44µs    510µs\n",
		"\nresponse time, 99th percentile                    1.7ms       2s\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the table has no line %q:\n%s", want, &out)
		}
	}
}
