package clustertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parking/node"
	"parking/node/disk"
)

// A Raft vote is tied to one log. If harry runs once with an empty data directory and then returns to its old one, it
// can't vote for a minute. Meanwhile, status and errors must explain why.
func TestVoteOfEarlierStart(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		d := l.addDisks(node.RaftLedger, 0)
		larry := d.startAll("larry", "gary", "harry")[0]
		mustEnter(t, larry, "CAR")
		d.leave("harry")
		d.start("harry", func(c *node.Config) { c.Data = new(disk.Memory) })
		d.eventually(10*time.Second, "the vote of the empty directory", func() bool { return d.areReady("harry") })
		d.leave("harry")
		harry := d.start("harry")
		time.Sleep(5 * time.Second)

		const runs = "harry runs, but its vote belongs to the log of an earlier start"
		g := larry.Status().Group
		if !slices.Equal(g.Voters, []string{"gary", "larry"}) || !slices.Equal(g.Learners, []string{"harry"}) ||
			g.Problem != "" || !strings.Contains(g.Warning, runs) {
			t.Errorf("larry says %+v", g)
		}
		if _, why := harry.Readiness(); why == "" || harry.Status().Awaits != why {
			t.Errorf("harry's probe says %q, and its status %q", why, harry.Status().Awaits)
		}

		d.kill("gary")
		time.Sleep(5 * time.Second)
		wantError(t, larry.CatchUp(t.Context()), "it waits for gary to come back with the same --data; "+runs)

		d.start("gary")
		d.eventually(time.Minute+10*time.Second, "harry's vote", func() bool { return harry.Status().Awaits == "" })
		if g := larry.Status().Group; len(g.Voters) != 3 || len(g.Learners) != 0 || g.Warning != "" {
			t.Errorf("in the end, larry says %+v", g)
		}
	})
}

// A new node must warn once if UDP is blocked, if its profile differs from the cluster's, or if it is on neither side
// of a partition. Otherwise it must give none of these warnings.
func TestNoticesOfDoubtfulSetUps(t *testing.T) {
	notices := map[string]func(l *lab) *testNode{
		"": func(l *lab) *testNode { return l.start("harry") },
		"harry receives no UDP packets": func(l *lab) *testNode {
			l.Net.SetLoss(1)
			return l.start("harry")
		},
		"harry has --profile lan, and ": func(l *lab) *testNode { return l.start("harry", useLAN) },
		`harry belongs to no side of "partition`: func(l *lab) *testNode {
			_, err := l.get("larry").Partition(l.t.Context(), [][]string{{"larry"}, {"gary"}}, "partition larry | gary")
			l.must(err)
			return l.start("harry")
		},
	}
	for want, startThird := range notices {
		t.Run(want, func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.cluster("larry", "gary")
				harry := startThird(l)
				time.Sleep(30 * time.Second)
				for text := range notices {
					if got := harry.countNotices(text); text != "" && got != map[bool]int{true: 1}[text == want] {
						t.Errorf("%d notices say %q: %v", got, text, harry.received(node.Notice))
					}
				}
			})
		})
	}
}
