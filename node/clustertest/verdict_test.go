package clustertest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/history"
	"parking/node/lab/verdict"
)

// kill is like crash, but first saves the node's history for the verdict.
func (l *lab) kill(name string) {
	l.get(name).SaveHistory()
	l.crash(name)
}

func (l *lab) verdict(n *testNode) verdict.Report {
	l.t.Helper()
	begin := time.Now()
	r, err := n.Verdict(l.t.Context())
	if err != nil {
		l.t.Fatal(err)
	}
	took := time.Since(begin)
	if took > 12*time.Second {
		l.t.Errorf("the verdict took %v", took)
	}
	l.t.Logf("%s after %v by %v, dead %v, unreached %v", r.Outcome, took, r.Reached, r.Dead, r.Unreached)
	for _, c := range r.Checks {
		l.t.Logf(" %-12s %s  %s", c.Name, c.Word, c.Text)
		for _, f := range c.Findings {
			l.t.Logf("   %s: %s", f.Level, f.Text)
		}
	}
	return r
}

// wantVerdict fails the test unless r has the given outcome, each check in checks matches its pattern, and the other
// checks have no findings.
func (l *lab) wantVerdict(r verdict.Report, outcome verdict.Level, checks map[string]string) {
	l.t.Helper()
	if r.Outcome != outcome {
		l.t.Errorf("the outcome is %s, want %s", r.Outcome, outcome)
	}
	for _, c := range r.Checks {
		want, named := checks[c.Name]
		if got := c.Word + " " + c.Text; named && !matchesPattern(want, got) {
			l.t.Errorf("the check %s says %q, want %q", c.Name, got, want)
		}
		if !named && len(c.Findings) > 0 {
			l.t.Errorf("%s found %+v", c.Name, c.Findings)
		}
	}
}

// matchesPattern reports whether s contains pattern, in which * matches any text.
func matchesPattern(pattern, s string) bool {
	for part := range strings.SplitSeq(pattern, "*") {
		i := strings.Index(s, part)
		if i < 0 {
			return false
		}
		s = s[i+len(part):]
	}
	return true
}

// Ordinary use and a clean leave must produce no findings, except that gates may pause briefly as they move.
func TestVerdictWithoutFaults(t *testing.T) {
	inLabs(t, 3, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		if _, err := all[0].Rebalance(t.Context()); err != nil {
			t.Fatal(err)
		}
		l.settled(3 * time.Second)
		for i := range 60 {
			n := all[l.rand.IntN(3)]
			switch p := plate(l.rand.IntN(20)); l.rand.IntN(4) {
			case 0:
				_ = n.Enter(t.Context(), lot.GateID(i%4+1), p)
			case 1:
				_, _ = n.TrackEntry(t.Context(), p, 1)
			case 2:
				_ = n.Exit(t.Context(), lot.GateID(i%4+1), p)
			default:
				_, _ = n.TrackExit(t.Context(), p, 1)
			}
			time.Sleep(time.Duration(l.rand.IntN(50)) * time.Millisecond)
		}
		l.must(all[1].SetSpaces(t.Context(), 30), all[2].SetGates(t.Context(), 6))
		l.settled(3 * time.Second)
		l.leave("harry")
		l.settled(3 * time.Second)
		r := l.verdict(all[1])
		l.wantVerdict(r, verdict.Kept, map[string]string{"gates": "", "lost": "none the nodes have*", "converged": "yes 2 of 2", "refusals": "fair"})
		if got := fmt.Sprint(r.Reached, r.Dead); got != "[gary larry] [harry]" {
			t.Errorf("judged by %s", got)
		}
		for _, c := range r.Checks {
			for _, f := range c.Findings {
				if c.Name != "gates" {
					t.Errorf("in a run without faults, the %q check found %q, want no findings", c.Name, f.Text)
				} else if strings.Contains(f.Text, "ran on two nodes") {
					t.Errorf("in a run without faults, the %q check found %q, want no gate to run on two nodes at once", c.Name, f.Text)
				}
			}
		}
	})
}

// When both sides of a partition fill the lot, the verdict must blame the overbooking on the partition and still pass,
// because the CRDT ledger allows that.
func TestVerdictAfterPartition(t *testing.T) {
	inLabs(t, 3, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		l.must(all[0].SetSpaces(t.Context(), 4))
		l.settled(time.Second)
		const what = "partition larry | gary harry"
		if unreached, err := all[1].Partition(t.Context(), [][]string{{"larry"}, {"gary", "harry"}}, what); err != nil || len(unreached) > 0 {
			t.Fatal(err, unreached)
		}
		l.eventually(15*time.Second, "each side to run all gates", func() bool {
			_, left := gatesOn(all[0])
			_, right := gatesOn(all[1:]...)
			return left && right
		})
		for i := range 4 {
			l.must(all[0].Enter(t.Context(), 1, plate(i)), all[1].Enter(t.Context(), 1, plate(i+2)))
		}
		time.Sleep(time.Second)
		// The verdict covers larry too, because injected faults don't block the fetching of histories.
		r := l.verdict(all[2])
		l.wantVerdict(r, verdict.Kept, map[string]string{
			"converged": "no the nodes have different states: digest", "lost": "", "gates": "split gates 1-4 ran on two nodes for *, during " + what,
			"capacity": "over up to 6 vehicles in 4 spaces for *, during " + what, "resurrected": "", "refusals": "",
		})
		time.Sleep(5 * time.Second)
		l.healLinks(all[1], node.Selection{All: true})
		l.settled(3 * time.Second)
		for i := range 2 {
			_, err := all[0].TrackExit(t.Context(), plate(i), 1)
			l.must(err)
		}
		r = l.verdict(all[2])
		l.wantVerdict(r, verdict.Kept, map[string]string{
			"converged": "yes 3 of 3", "lost": "none the nodes have all 11 acknowledged changes",
			"gates": "split gates 1-4 ran on two nodes for *, during " + what, "capacity": "over up to 6 vehicles in 4 spaces for *, during " + what,
		})
	})
}

// A write is lost if its node crashes before replicating it. The verdict must find the write in that node's history and
// report the loss, but still pass, because the CRDT ledger allows that.
func TestVerdictAfterCrash(t *testing.T) {
	inLabs(t, 3, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		all[0].track(t, false, "EARLIER")
		l.settled(time.Second)
		l.cut([]string{"larry"}, []string{"gary", "harry"})
		all[0].track(t, false, "LOST")
		l.kill("larry")
		l.eventually(20*time.Second, "the others to run all gates", func() bool {
			_, one := gatesOn(all[1:]...)
			return one
		})
		r := l.verdict(all[1])
		l.wantVerdict(r, verdict.Kept, map[string]string{
			"converged": "yes 2 of 2", "gates": "gap * ran on no node for * s after larry died",
			"lost": "1 larry acknowledged track_entry LOST, but larry died before another node had the change",
		})
		if got := fmt.Sprint(r.Reached, r.Dead, r.Unreached); got != "[gary harry] [larry] []" {
			t.Errorf("judged by %s", got)
		}
		l.start("larry")
		l.settled(3 * time.Second)
		l.wantVerdict(l.verdict(all[2]), verdict.Kept, map[string]string{"lost": "1 larry acknowledged track_entry LOST", "gates": "gap", "converged": "yes 3 of 3"})
	})
}

// The verdict must not count an unreachable node as dead when its history shows that it is running. Only that node
// knows its latest changes, so the outcome must be inconclusive.
func TestVerdictWithUnreachableNode(t *testing.T) {
	inLabs(t, 3, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		all[0].track(t, false, "EARLIER")
		l.settled(time.Second)
		l.cut([]string{"larry"}, []string{"gary", "harry"})
		all[0].track(t, false, "OTHER")
		l.eventually(20*time.Second, "the others to run all gates", func() bool {
			_, one := gatesOn(all[1:]...)
			return one && all[1].countAlive() == 2
		})
		time.Sleep(20 * time.Second)
		r := l.verdict(all[1])
		if got := fmt.Sprint(r.Reached, r.Dead, r.Unreached); got != "[gary harry] [] [larry]" || r.Outcome != verdict.Inconclusive {
			t.Errorf("%s, judged by %s", r.Outcome, got)
		}
	})
}

func TestVerdictWithSilentNode(t *testing.T) {
	inLabs(t, 3, func(t *testing.T, l *lab) {
		all := l.cluster("larry", "gary", "harry")
		all[2].track(t, false, "EARLIER")
		l.settled(time.Second)
		l.cut([]string{"larry"}, []string{"harry"}) // gary still reaches both, so neither is marked as failed
		all[2].track(t, false, "OTHER")
		r := l.verdict(all[0])
		if got := fmt.Sprint(r.Reached, r.Dead, r.Unreached); got != "[gary larry] [] [harry]" || r.Outcome != verdict.Inconclusive {
			t.Errorf("%s, judged by %s", r.Outcome, got)
		}
	})
}

// The history must record the log position at which each read was served, so that a verdict can detect stale reads.
func TestHistoryHasReads(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		var stamps []uint64 // log positions of a read, an entry and another read
		add := func(n *testNode, isWanted func(*history.Record) bool) {
			segments := n.History()
			h, _ := history.Read(segments)
			stamp := uint64(0)
			for _, r := range h.Records.All() {
				if isWanted(r) {
					stamp = r.Stamp
				}
			}
			stamps = append(stamps, stamp)
		}
		l.must(nodes[2].CatchUp(t.Context()))
		add(nodes[2], (*history.Record).IsRead)
		nodes[0].enterVehicle(t, "A", "")
		add(nodes[0], func(r *history.Record) bool { return r.Kind == history.Entered })
		l.must(nodes[2].CatchUp(t.Context()))
		add(nodes[2], (*history.Record).IsRead)
		if stamps[0] == 0 || stamps[0] >= stamps[1] || stamps[1] > stamps[2] {
			t.Errorf("the stamps of a read, an entry and a read are %d", stamps)
		}
	})
}
