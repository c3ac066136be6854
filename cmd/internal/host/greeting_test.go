package host

import (
	"strings"
	"testing"
)

func TestAbbreviateNames(t *testing.T) {
	names := strings.Fields("a b c d e f g h i j")
	for n, want := range map[int]string{1: "a", 8: "a b c d e f g h", 10: "a b c d e f g h and 2 more"} {
		if got := abbreviateNames(names[:n]); got != want {
			t.Errorf("%d names become %q, not %q", n, got, want)
		}
	}
}
