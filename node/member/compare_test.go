package member

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// While member lists keep differing, push/pulls must back off exponentially. A change to the local list must reset the
// backoff.
func TestIntervalsBetweenExchanges(t *testing.T) {
	var c comparer
	begin := time.Unix(0, 0)
	var exchanges []string
	for s := range 120 {
		if hash := uint32(1 + s/100); c.shouldPushPull(hash, begin.Add(time.Duration(s)*time.Second)) {
			exchanges = append(exchanges, fmt.Sprint(s))
		}
	}
	if got := strings.Join(exchanges, " "); got != "3 6 12 24 48 96 103 106 112" {
		t.Errorf("lists are exchanged after %s s", got)
	}
}
