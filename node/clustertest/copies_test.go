package clustertest

import (
	"slices"
	"testing"
	"time"

	"parking/node"
	"parking/node/core/join"
)

// A member counts as a copy only if it answers, and one healthy member ends the wait for the others.
func TestOnlyAnsweringMembersAreCopies(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = useLAN
		larry := l.cluster("larry", "gary", "harry")[0]
		mustEnter(t, larry, "CAR")
		l.settled(10 * time.Second)

		l.cut([]string{"gary"}, []string{"larry", "harry"})
		began := time.Now()
		if _, hasSuccessor := join.FindCopies(larry.Joiner); !hasSuccessor || time.Since(began) > 100*time.Millisecond {
			t.Errorf("beside harry, hasSuccessor = %v after %v", hasSuccessor, time.Since(began))
		}

		l.cut([]string{"harry"}, []string{"larry"})
		for _, alive := range []int{2, 0} {
			l.eventually(time.Minute, "the member list", func() bool { return len(larry.View.Others()) == alive })
			if cutOff, hasSuccessor := join.FindCopies(larry.Joiner); hasSuccessor || len(cutOff) > 0 {
				t.Errorf("with %d silent members listed as alive, FindCopies = %v, %v", alive, cutOff, hasSuccessor)
			}
		}
	})
}

// A Raft voter that has lost its log answers, but can't get the lot back without a quorum.
func TestEmptyRaftNodeIsNoCopy(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Ledger = node.RaftLedger }
		larry := l.cluster("larry", "gary")[0]
		mustEnter(t, larry, "CAR")
		if _, hasSuccessor := join.FindCopies(larry.Joiner); !hasSuccessor {
			t.Error("a healthy voter doesn't count")
		}
		l.crash("gary")
		gary := l.start("gary")
		l.eventually(10*time.Second, "gary's return", func() bool { return slices.Contains(larry.View.Live(), gary.Self) })
		if cutOff, hasSuccessor := join.FindCopies(larry.Joiner); hasSuccessor || len(cutOff) > 0 {
			t.Errorf("beside an empty node, FindCopies = %v, %v", cutOff, hasSuccessor)
		}
	})
}
