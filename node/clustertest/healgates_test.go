package clustertest

import (
	"testing"
	"time"
)

// After a heal, each gate stays on the node with the higher claim. The old owner must not take the
// gate back, even if it notices that the other node is alive before it receives the claim.
func TestGatesStayAfterHeal(t *testing.T) {
	inLabs(t, 20, func(t *testing.T, l *lab) {
		l.cluster("larry", "gary", "harry")
		l.isolate(l.get("larry"))
		_, once := gatesOn(l.get("gary"), l.get("harry"))
		if !once {
			t.Fatal("gary and harry do not run all gates")
		}
		before := l.get("gary").gateEpochs()
		l.healAll(l.get("larry"))
		time.Sleep(5 * time.Second)
		l.settled(0)
		if now := l.gateEpochs(); now != before {
			t.Errorf("gate owners and epochs were %s during the cut, and are %s after it", before, now)
		}
	})
}
