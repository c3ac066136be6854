package clustertest

import (
	"testing"
	"time"

	"parking/lot"
)

// By default, an embedded node must serve no live page, and must refuse commands sent from one.
func TestNodeWithoutPage(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry, gary := l.start("larry"), l.start("gary")
		time.Sleep(time.Second) // let larry discover gary
		if address := larry.Page(); address != "" {
			t.Errorf("larry's page is %s", address)
		}
		for _, n := range []*testNode{larry, gary} {
			if answer, code := n.ExecOn(t.Context(), "gary", "set spaces 5"); code != lot.Refused || answer != "gary runs no commands of live pages" {
				t.Errorf("gary answers %q with the code %q", answer, code)
			}
		}
	})
}
