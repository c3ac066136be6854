package member

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// While two member lists differ, the nodes exchange them less and less often, until the own list changes.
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
