package clustertest

import (
	"testing"
	"time"

	"parking/node"
	"parking/node/lab/fault"
)

// Gates that failed over during a partition must stay with their new owners after the heal. The old owner may learn of
// the takeover while it still lists the new owner as failed, and must not take the gate back.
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

// An isolated node declares the others dead, and may still be gossiping that when the cut heals. The others never lost
// contact with each other, so they must not take over each other's gates.
func TestHealSpreadsNoRumourOfDeath(t *testing.T) {
	inLabs(t, 20, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Gossip = 70 * time.Millisecond } // slow, so the reports are still queued at the heal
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
		// Heal only larry's outgoing links at first. Otherwise the nodes would reconnect instantly, before the next
		// gossip round.
		l.healLinks(larry, node.Selection{Links: []fault.Link{{From: "larry", To: "gary"}, {From: "larry", To: "harry"}}})
		time.Sleep(time.Second)
		l.healAll(larry)
		if now := l.gateEpochs(); now != before {
			t.Errorf("gate owners and epochs were %s during the cut, and are %s after it", before, now)
		}
	})
}
