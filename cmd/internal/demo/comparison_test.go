package demo

import (
	"strings"
	"testing"
	"time"

	"parking/node/lab/verdict"
)

func TestComparisonTable(t *testing.T) {
	const µs = time.Microsecond
	var out strings.Builder

	printComparison(&out, []column{
		{ledger: "crdt", figures: verdict.Figures{Accepted: 105, Lost: 1, TwoOwners: 1080 * time.Millisecond, P50: 44 * µs, P99: 1720 * µs}},
		{ledger: "raft", figures: verdict.Figures{Accepted: 100, P50: 513 * µs, P99: 2001 * time.Millisecond}},
		{ledger: "crdt", ack: 2, figures: verdict.Figures{Accepted: 95}},
	})

	for _, want := range []string{
		"                                                   crdt     raft   crdt --ack 2\n",
		"vehicles let in or out                              105      100             95\n",
		"confirmed changes that were lost                      1        0              0\n",
		"time a gate ran on two nodes at once               1.1s       0s             0s\n",
		"response time, median                              44µs    510µs             0s\n",
		"response time, 99th percentile                    1.7ms       2s             0s\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("printComparison wrote\n%swant the line\n%s", &out, want)
		}
	}
}
