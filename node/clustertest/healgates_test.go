package clustertest

import (
	"testing"
	"time"

	"parking/node"
	"parking/node/lab/fault"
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

// A node that is cut off declares the others dead, and still gossips that if the cut heals at once. These others have
// reached each other all the time, so they must not believe it, and take each other's gates.
func TestHealSpreadsNoRumourOfDeath(t *testing.T) {
	inLabs(t, 20, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Gossip = 70 * time.Millisecond } // so that the heal overtakes the gossip
		all := l.cluster("larry", "gary", "harry")
		larry, gary, harry := all[0], all[1], all[2]
		if _, err := larry.Partition(t.Context(), [][]string{{"larry"}}, "cut"); err != nil {
			t.Fatal(err)
		}
		l.eventually(20*time.Second, "larry to be alone, and its gates to move", func() bool {
			_, once := gatesOn(gary, harry)
			return once && larry.countAlive() == 1
		})
		before := gary.gateEpochs()
		// With both directions, the nodes would reconnect in no virtual time, before the next round of gossip.
		l.healLinks(larry, node.Selection{Links: []fault.Link{{From: "larry", To: "gary"}, {From: "larry", To: "harry"}}})
		time.Sleep(time.Second)
		l.healAll(larry)
		if now := l.gateEpochs(); now != before {
			t.Errorf("gate owners and epochs were %s during the cut, and are %s after it", before, now)
		}
	})
}
