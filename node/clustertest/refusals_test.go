package clustertest

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parking/node"
	"parking/node/disk"
	"parking/node/member"
)

// When a Raft node with a disk loses its quorum, its error must say whether the missing voters have exited or are only
// unreachable.
func TestRefusalNamesMissingVoters(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.RaftLedger, 0)
		larry, others := d.startAll("larry", "gary", "harry")[0], []string{"gary", "harry"}
		want := func(ending string) {
			t.Helper()
			want := "larry sees too few nodes, and changes nothing: 2 of 3 voters must agree; " + ending
			if err := larry.CatchUp(t.Context()); err == nil || err.Error() != want {
				t.Errorf("the refusal is %q, want %q", err, want)
			}
		}
		d.cut([]string{"larry"}, others)
		want("it cannot reach gary or harry") // Serf hasn't detected the partition yet
		time.Sleep(20 * time.Second)
		want("it cannot reach gary or harry")
		d.heal([]string{"larry"}, others)
		d.settled(10 * time.Second)
		d.eventually(3*time.Second, "Serf to notice the heal", func() bool {
			return larry.InSerf("gary").Status == member.Alive && larry.InSerf("harry").Status == member.Alive
		})
		d.endAll(d.kill, others...)
		time.Sleep(20 * time.Second)
		want("it waits for gary or harry to come back with the same --data")
	})
}

// If an election stalls because fsync suddenly takes four seconds, the nodes must blame the disks.
func TestRefusalNamesSlowDisk(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d, names := l.addDisks(node.RaftLedger, 0), []string{"larry", "gary", "harry"}
		var syncTime atomic.Int64
		for _, name := range names {
			d.byName[name] = &disk.Memory{BeforeSync: func() error { time.Sleep(time.Duration(syncTime.Load())); return nil }}
		}
		d.startAll(names...)
		syncTime.Store(int64(4 * time.Second))
		d.kill(d.get("larry").Status().Group.Leader)
		time.Sleep(5 * time.Second) // wait until the candidate has synced its vote but the other voter hasn't
		for _, n := range d.living() {
			if problem := n.Status().Group.Problem; !strings.Contains(problem, "is slow: a sync takes 4.0 s") {
				t.Errorf("the problem of %s is %q", n.Name(), problem)
			}
		}
		syncTime.Store(0)
		d.settled(30 * time.Second)
	})
}
