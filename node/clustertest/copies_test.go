package clustertest

import (
	"slices"
	"testing"
	"time"

	"parking/node"
	"parking/node/core/join"
	"parking/node/lab/fault"
)

// FindCopies must count a member as holding the lot only if that member replies. After one healthy reply, it must not
// wait for the rest.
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

// FindCopies must not count a Raft voter that has lost its log. The voter replies, but can't recover the lot without a
// quorum.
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

// FindCopies must count a Raft follower that is merely slow. It must not count one that can't catch up, even while that
// follower is listed as alive.
func TestLaggingFollowerMustCatchUp(t *testing.T) {
	useRaft := func(c *node.Config) { c.Ledger = node.RaftLedger }
	for name, c := range map[string]struct {
		effect      fault.Effect
		missesEntry bool
		want        bool
	}{
		"slow":               {fault.Effect{Delay: 300 * time.Millisecond}, true, true},
		"cut off":            {fault.Effect{Cut: true}, true, false},
		"cut off, but whole": {fault.Effect{Cut: true}, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			onLaptops(t, useRaft, func(t *testing.T, l *lab, larry, _, _ *testNode) {
				_, err := larry.Inject(t.Context(), name, linksBetween([]string{"larry", "gary"}, []string{"harry"}, c.effect))
				l.must(err)
				if c.missesEntry {
					mustEnter(t, larry, "LATE")
				}
				l.crash("gary")

				if _, got := join.FindCopies(larry.Joiner); got != c.want {
					t.Errorf("looking for a copy beside harry: hasSuccessor = %t, want %t", got, c.want)
				}
			})
		})
	}
}
