package clustertest

import (
	"sync/atomic"
	"testing"
	"time"

	"parking/node"
	"parking/node/disk"
)

// A session's "start" command blocks while IsJoining is true. If a new node can replace a missing voter, IsJoining must
// stay true until it is promoted. If the leader is keeping the place for that voter's return, the new node must not
// wait for promotion.
func TestNewNodeWaitsOnlyForVoteItCanGet(t *testing.T) {
	for name, c := range map[string]struct {
		votersHaveDisks, isPaused bool
		newcomer                  string
		hasDisk, wantVote         bool
	}{
		"paused voter with a disk":      {votersHaveDisks: true, isPaused: true, newcomer: "moe", hasDisk: true},
		"the same, without an own disk": {votersHaveDisks: true, isPaused: true, newcomer: "moe"},
		"killed voter with a disk":      {votersHaveDisks: true, newcomer: "moe", hasDisk: true},
		"voter back without its disk":   {votersHaveDisks: true, newcomer: "gary", wantVote: true},
		"killed voter without a disk":   {newcomer: "moe", hasDisk: true, wantVote: true},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				d := l.addDisks(node.RaftLedger, 0)
				var isSlow atomic.Bool // slowing harry's disk delays the new node's promotion to voter
				d.byName["harry"] = &disk.Memory{BeforeSync: func() error {
					if isSlow.Load() {
						time.Sleep(150 * time.Millisecond)
					}
					return nil
				}}
				keepDiskIf := func(hasDisk bool) func(*node.Config) {
					return func(cfg *node.Config) {
						if !hasDisk {
							cfg.Data = nil
						}
					}
				}
				for _, name := range []string{"larry", "gary", "harry"} {
					l.start(name, keepDiskIf(c.votersHaveDisks))
				}
				larry := l.get("larry")
				l.eventually(10*time.Second, "three voters", func() bool { return len(larry.Status().Group.Voters) == 3 })
				l.settled(10 * time.Second)
				if c.isPaused {
					_, err := larry.Pause(t.Context(), "gary", 0, "pause gary")
					l.must(err)
				} else {
					l.crash("gary")
				}
				l.eventually(10*time.Second, "gary's failure", func() bool { return len(larry.View.Others()) == 1 })
				isSlow.Store(true)

				n := l.start(c.newcomer, keepDiskIf(c.hasDisk))
				l.eventually(3*time.Second, "the end of the wait", func() bool { return !n.Status().Group.IsJoining })

				if got := n.Status().Group.IsVoter; got != c.wantVote {
					t.Errorf("when %s stopped waiting, IsVoter = %t, want %t", n.Name(), got, c.wantVote)
				}
			})
		})
	}
}
