package clustertest

import (
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/fault"
)

// Under Raft, a write must take at most four one-way delays: follower to leader, leader to another voter, and the two
// replies. Waiting for replies to earlier messages would add more.
func TestEntryOnSlowLinks(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		const delay = 100 * time.Millisecond
		var links []fault.Link
		for _, from := range nodes {
			for _, to := range nodes {
				if from != to {
					links = append(links, fault.Link{From: from.Name(), To: to.Name()})
				}
			}
		}
		l.inject(nodes[0], "slow", fault.Effect{Delay: delay}, links...)
		for i, n := range nodes {
			begin := time.Now()
			n.enterVehicle(t, lot.Plate("ABCDEF"[i:i+1]), "")
			if took := time.Since(begin); took > 4*delay+10*time.Millisecond {
				t.Errorf("an entry at %s takes %v", n.Name(), took)
			}
		}
	})
}
