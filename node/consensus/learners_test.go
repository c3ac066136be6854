package consensus

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/consensus/raft"
)

// A node periodically resends its self-description (a raft.Peer) to every voter, but only to a few learners at a time.
// Over several rounds, all learners must receive it equally often.
func TestLearnersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const learners, rounds = 4 * learnersPerInterval, 12
		voters := []raft.ID{1, 2, 3, 4, 5}
		n := newTransport(Config{}) // this transport has no Raft ID, so it won't send anything
		for id := range raft.ID(len(voters) + learners) {
			n.nodes[fmt.Sprint(id)] = &peerNode{peer: raft.Peer{ID: id + 1}}
		}
		got := make(map[raft.ID]int)
		for range rounds {
			n.scheduleDescriptions(voters)
			for _, o := range n.nodes {
				if o.mustDescribe {
					got[o.peer.ID]++
				}
				o.mustDescribe = false
			}
			time.Sleep(describeInterval)
		}
		for _, o := range n.nodes {
			want := rounds * learnersPerInterval / learners
			if int(o.peer.ID) <= len(voters) {
				want = rounds
			}
			if got[o.peer.ID] != want {
				t.Errorf("member %d got %d descriptions in %d rounds, want %d", o.peer.ID, got[o.peer.ID], rounds, want)
			}
		}
	})
}
