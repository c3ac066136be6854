package clustertest

import (
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/fault"
	"parking/node/lab/verdict"
	"parking/node/member"
)

func inRaftLab(t *testing.T, f func(*testing.T, *lab)) {
	t.Helper()
	inLab(t, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { c.Ledger = node.RaftLedger }
		f(t, l)
	})
}

// enterVehicle tries to record an entry at n, which must respond within two seconds. If refusal is empty, the entry
// must succeed. Otherwise the error must contain refusal.
func (n *testNode) enterVehicle(t *testing.T, p lot.Plate, refusal string) {
	t.Helper()
	begin := time.Now()
	_, err := n.TrackEntry(t.Context(), p, 1)
	switch took := time.Since(begin); {
	case took > 2*time.Second:
		t.Errorf("%s answers after %v", n.Name(), took)
	case err == nil && refusal != "", err != nil && (refusal == "" || !strings.Contains(err.Error(), refusal)):
		t.Errorf("%s answers %v, want %q", n.Name(), err, refusal)
	}
}

// A lone Raft node has no quorum. It must tell the user how to get one, and accept entries as soon as a second node is up.
func TestLotOpensWithSecondNode(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		larry := l.start("larry")
		larry.enterVehicle(t, "A", "this lot takes entries once 2 nodes run; start another: parking --sname gary --ledger raft")
		gary := l.start("gary")
		gary.enterVehicle(t, "A", "")
		larry.enterVehicle(t, "A", "A is already in the lot")
		if _, err := larry.TrackEntry(node.WithAck(t.Context(), 1), "B", 1); err == nil || !strings.Contains(err.Error(), "set ack 0") {
			t.Errorf("a write that waits for one other node gives %v", err)
		}
		l.leave("gary")
		larry.enterVehicle(t, "B", "start another: parking --sname gary")
		if err := larry.CatchUp(t.Context()); err != nil || larry.Spaces().Taken != 1 {
			t.Errorf("the last node reads %v, %v", larry.Spaces(), err)
		}
	})
}

// A Raft node cut off from the majority must refuse writes, and its gates must move to the majority.
func TestMinorityRefuses(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		l.cut([]string{"larry"}, []string{"gary", "harry"})
		l.eventually(15*time.Second, "the gates to move", func() bool {
			_, isComplete := gatesOn(nodes[1:]...)
			return isComplete && len(nodes[0].GateStates()[0].Owners) == 0
		})
		nodes[0].enterVehicle(t, "A", "larry sees too few nodes, and changes nothing: 2 of 3 voters must agree")
		nodes[1].enterVehicle(t, "A", "")
		l.heal([]string{"larry"}, []string{"gary", "harry"})
		l.settled(10 * time.Second)
		nodes[0].enterVehicle(t, "A", "A is already in the lot")
	})
}

// When two of three voters die together, the survivor can't be sure that its log is complete, so it must refuse writes
// and explain why. Even if the other two restart, no new lot may be bootstrapped until the survivor has left.
func TestSurvivorOfTwoDeaths(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		larry := l.cluster("larry", "gary", "harry")[0]
		larry.enterVehicle(t, "A", "")
		l.crash("gary")
		l.crash("harry")
		l.eventually(10*time.Second, "larry to notice", func() bool { return larry.Status().Group.Problem != "" })
		const reason = "this lot has lost its majority: gary and harry exited, and 2 of 3 voters must agree"
		larry.enterVehicle(t, "B", reason)
		l.eventually(3*time.Second, "a line at the prompt", func() bool {
			notices := larry.received(node.Notice)
			return len(notices) > 0 && strings.Contains(notices[len(notices)-1].Reason, reason)
		})
		if got := larry.Read(); got.Spaces.Taken != 1 {
			t.Errorf("larry's copy has %v", got.Spaces)
		}
		gary, harry := l.start("gary"), l.start("harry")
		larry.enterVehicle(t, "B", reason)
		gary.enterVehicle(t, "B", "larry keeps the lot, but has no majority now, and so cannot take gary in")
		l.leave("larry")
		l.eventually(5*time.Second, "a new lot", func() bool { return harry.CatchUp(t.Context()) == nil })
		harry.enterVehicle(t, "A", "")
	})
}

// Once a Raft node sees its peer again after a partition, it must accept writes, even though no leader has been elected yet.
func TestEntryRightAfterHeal(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary")
		larry, gary := nodes[0], nodes[1]
		sees := func(n *testNode, other int) bool { return n.Members()[other].Status == member.Alive }
		// With this delay, larry sees gary as alive (after one ping) before it can open a connection to gary.
		l.inject(larry, "slow", fault.Effect{Delay: 50 * time.Millisecond}, fault.Link{From: "larry", To: "gary"}, fault.Link{From: "gary", To: "larry"})
		l.cut([]string{"larry"}, []string{"gary"})
		l.eventually(15*time.Second, "both to be alone", func() bool { return !sees(larry, 0) && !sees(gary, 1) })
		l.heal([]string{"larry"}, []string{"gary"})
		for !sees(larry, 0) {
			<-larry.Changed()
		}
		larry.enterVehicle(t, "A", "")
	})
}

// If the network is partitioned at startup, each side bootstraps its own lot. After the heal, the younger lot's nodes
// must report the conflict, and join the older lot when restarted.
func TestTwoLotsAfterPartition(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		older, younger := []string{"larry", "gary"}, []string{"moe", "curly"}
		apart := l.cutFrom(l.start("larry").Host, l.start("gary").Host)
		// moe uses --join because it would wait for larry and gary if it found them in the runtime directory.
		moe := l.start("moe", apart, joining(l.get("larry").Addr()))
		l.start("curly", apart, joining(l.get("larry").Addr(), moe.Addr()))
		l.eventually(20*time.Second, "two lots", func() bool {
			return l.get("gary").Status().Group.Leader != "" && l.get("curly").Status().Group.Leader != "" && l.get("curly").Gates() > 0
		})
		l.get("gary").enterVehicle(t, "A", "")
		l.get("curly").enterVehicle(t, "A", "")
		l.heal(older, younger)
		const reason = "there are two lots; gary keeps the older one; quit curly, and start it again to join that lot"
		l.eventually(20*time.Second, "curly to notice", func() bool { return strings.Contains(l.get("curly").Status().Group.Problem, reason) })
		l.get("curly").enterVehicle(t, "B", reason)
		l.get("gary").enterVehicle(t, "B", "")
		for _, name := range younger {
			l.crash(name)
			l.start(name)
		}
		l.get("curly").enterVehicle(t, "B", "B is already in the lot")
	})
}

// If a leader can send but gets no replies, it can't know that the others committed its write. That violates no
// guarantee, so the verdict must be inconclusive rather than broken.
func TestVerdictOnUnconfirmedEntry(t *testing.T) {
	inRaftLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		larry, gary := nodes[0], nodes[1]
		larry.enterVehicle(t, "A", "")
		late := fault.Effect{Delay: time.Minute}
		if _, err := larry.Inject(t.Context(), "link", map[fault.Link]fault.Effect{{From: "gary", To: "larry"}: late, {From: "harry", To: "larry"}: late}); err != nil {
			t.Fatal(err)
		}
		if _, err := larry.TrackEntry(t.Context(), "B", 1); lot.CodeOf(err) != lot.Unknown {
			t.Fatalf("larry answers %v", err)
		}
		if _, isIn := gary.Vehicle("B"); !isIn {
			t.Fatal("gary lacks the entry")
		}
		if r := l.verdict(larry); r.Outcome != verdict.Inconclusive {
			t.Errorf("the verdict is %s", r.Outcome)
		}
	})
}
