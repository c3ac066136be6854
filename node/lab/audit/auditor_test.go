package audit

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/lab/verdict"
	"parking/node/member"
	"parking/node/saved"
)

// inSession calls test in a synctest bubble, with a CRDT cluster of the given size.
func inSession(t *testing.T, count int, test func(*testing.T, *session)) {
	synctest.Test(t, func(t *testing.T) {
		s := newSession(t, "crdt", count)
		defer s.close()
		test(t, s)
	})
}

func (n *node) evidence() (e verdict.Evidence) {
	n.session.t.Helper()
	if err := n.collect(n.session.t.Context(), &e); err != nil {
		n.session.t.Fatal(err)
	}
	return e
}

// The evidence for a verdict must include every node's full state and history, whichever node collects it.
func TestEvidenceHasStatesOfAllNodes(t *testing.T) {
	inSession(t, 11, func(t *testing.T, s *session) {
		for i, n := range s.nodes {
			s.enter(n, lot.Plate(fmt.Sprint("P", i)))
		}
		s.exchange()
		s.exit(s.nodes[3], "P5") // no other node sees this exit
		cut := fault.Fault{What: "pause n4", Node: "n4", Stops: true}
		s.nodes[10].change(func() { s.nodes[10].faults = []fault.Fault{{What: "clock n4", Node: "n4"}, cut, cut} })
		for _, judge := range []*node{s.nodes[0], s.nodes[10], s.nodes[0]} {
			e := judge.evidence()
			if len(e.States) != len(s.nodes) || len(e.Histories) != len(s.nodes) || len(e.Running) != len(s.nodes) || len(e.Local) != len(s.nodes) {
				t.Fatalf("%s collects %d states and %d histories of %d processes, %d of them on this computer",
					judge.Self.Node, len(e.States), len(e.Histories), len(e.Running), len(e.Local))
			}
			if e.Requested.After(e.Now) || time.Since(e.Requested) > time.Minute || time.Since(e.Now) > time.Minute {
				t.Errorf("the evidence is from %v to %v", e.Requested, e.Now)
			}
			for _, n := range s.nodes {
				i := slices.IndexFunc(e.States, func(s verdict.NodeState) bool { return s.Host == n.Self })
				j := slices.IndexFunc(e.Histories, func(h history.History) bool { return h.Host == n.Self })
				if i < 0 || j < 0 || !e.Running[n.Self] || !e.Local[n.Self] {
					t.Fatalf("%s lacks the evidence of %s", judge.Self.Node, n.Self.Node)
				}
				if made := e.Histories[j].Records.Changes(); uint64(made) != n.Ledger.OwnChanges() {
					t.Errorf("the history of %s has %d changes, want %d", n.Self.Node, made, n.Ledger.OwnChanges())
				}
				s.checkState(n, e.States[i])
			}
		}
	})
}

func (s *session) checkState(n *node, got verdict.NodeState) {
	s.t.Helper()
	digest := n.Ledger.Digest()
	want := got // Seen and Entries are checked below
	want.Host, want.Digest, want.Spaces, want.Gates, want.Running, want.Faults = n.Self, hex.EncodeToString(digest[:]), 50, 12, n.gates, nil
	if len(n.faults) > 0 {
		want.Faults = []string{n.faults[1].What, n.faults[2].What}
	}
	if !reflect.DeepEqual(got, want) {
		s.t.Errorf("%s reports %+v, want %+v", n.Self.Node, got, want)
	}
	for _, o := range s.nodes {
		last := n.Ledger.Version().Max(crdt.NewReplica(o.Self.Node, o.Self.Incarnation))
		if seen := got.Seen[o.Self]; len(seen) != 1 || seen[0].First != 1 || seen[0].Last != last {
			s.t.Errorf("%s reports that it has the changes %v of %s, want 1 to %d", n.Self.Node, seen, o.Self.Node, last)
		}
	}
	var plates []string
	for _, e := range got.Entries.All() {
		plates = append(plates, string(e.Plate))
		if v, _ := n.Ledger.Vehicle(e.Plate); v.Node != e.Host.Node {
			s.t.Errorf("%s reports that %s entered at %s, want %s", n.Self.Node, e.Plate, e.Host.Node, v.Node)
		}
	}
	slices.Sort(plates)
	var all []string
	n.Ledger.View(func(d *crdt.Document) {
		for p := range d.Plates() {
			all = append(all, string(p))
		}
	})
	if slices.Sort(all); !slices.Equal(plates, all) {
		s.t.Errorf("%s reports the vehicles %v, want %v", n.Self.Node, plates, all)
	}
}

// As nodes crash, restart, leave and get cut off, the verdict must correctly list each as reached, dead or unreached.
func TestVerdictNamesNodes(t *testing.T) {
	inSession(t, 6, func(t *testing.T, s *session) {
		judge := s.nodes[0]
		verdict := func(outcome verdict.Level, reached, dead, unreached string) {
			t.Helper()
			r, err := judge.Verdict(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			got := []string{string(r.Outcome), strings.Join(r.Reached, " "), strings.Join(r.Dead, " "), strings.Join(r.Unreached, " ")}
			if want := []string{string(outcome), reached, dead, unreached}; !slices.Equal(got, want) {
				t.Errorf("the verdict is %q, want %q; %+v", got, want, r.Checks)
			}
		}
		takeOver := func(gates []lot.GateID) {
			for _, g := range gates {
				judge.runGate(g)
			}
			s.exchange()
		}
		s.enter(s.nodes[4], "A")
		s.exchange()
		verdict("kept", "n1 n2 n3 n4 n5 n6", "", "")
		for round := range 2 {
			time.Sleep(time.Second) // wait out the keep-alive that hides a new member's failure
			last := s.nodes[len(s.nodes)-1]
			gates := last.running()
			s.enter(last, lot.Plate(fmt.Sprint("LAST ", round)))
			s.exchange()
			last.end()
			s.setStatus("n6", member.Failed)
			takeOver(gates)
			verdict("kept", "n1 n2 n3 n4 n5", strings.TrimSpace(strings.Repeat("n6 ", round+1)), "")
			s.start("n6")
			s.exchange()
			verdict("kept", "n1 n2 n3 n4 n5 n6", strings.TrimSpace(strings.Repeat("n6 ", round+1)), "")
		}
		fifth := s.nodes[4]
		gates := fifth.running()
		fifth.leave()
		s.setStatus("n5", member.Left)
		takeOver(gates)
		verdict("kept", "n1 n2 n3 n4 n6", "n5 n6 n6", "")
		for _, i := range []int{3, 2} {
			s.nodes[i].cutOff() // unreachable, but still running
			go s.nodes[i].Run(t.Context())
		}
		s.network.SetDelay(150 * time.Millisecond) // so that the verdict polls less often
		for range 2 {
			verdict("inconclusive", "n1 n2 n6", "n5 n6 n6", "n3 n4")
		}
	})
}

// Unless a fault is active, a verdict must wait up to convergenceTimeout for the replicas to converge and every gate to run.
func TestVerdictWaitsForAgreement(t *testing.T) {
	inSession(t, 3, func(t *testing.T, s *session) {
		s.network.SetDelay(150 * time.Millisecond) // so that the verdict polls less often
		judge, other := s.nodes[0], s.nodes[2]
		check := func(what string, wantTimeout, wantWriting bool, atLeast, atMost time.Duration) {
			t.Helper()
			start := time.Now()
			timedOut, writing := judge.awaitConvergence(t.Context())
			if d := time.Since(start); timedOut != wantTimeout || writing != wantWriting || d < atLeast || d > atMost {
				t.Errorf("%s: timeout %v, writing %v, after %v", what, timedOut, writing, d)
			}
		}
		for round := range 2 {
			check("all agree", false, false, 0, time.Second)
			s.enter(other, lot.Plate(fmt.Sprint("P", round)))
			check("the digests differ", true, false, convergenceTimeout, convergenceTimeout+time.Second)
			other.change(func() { other.faults = []fault.Fault{{What: "pause n1", Node: "n1", Stops: true}} })
			check("a fault is in force", false, false, 0, time.Second)
			other.change(func() { other.faults = nil })
			time.AfterFunc(2*time.Second, func() { s.enter(other, lot.Plate(fmt.Sprint("Q", round))) })
			check("a user changes the lot", true, true, convergenceTimeout, convergenceTimeout+time.Second)
			time.AfterFunc(2*time.Second, s.exchange)
			check("the changes arrive", false, false, 2*time.Second, 4*time.Second)
			gates := other.running()
			other.change(func() { other.gates = nil })
			check("a gate is closed", true, false, convergenceTimeout, convergenceTimeout+time.Second)
			time.AfterFunc(2*time.Second, func() { other.change(func() { other.gates = gates }) })
			check("the gate opens", false, false, 2*time.Second, 4*time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			other.change(func() { other.gates = nil })
			start := time.Now()
			if judge.awaitConvergence(ctx); time.Since(start) > 2*time.Second {
				t.Errorf("the verdict still waits %v after its user has interrupted it", time.Since(start))
			}
			cancel()
			other.change(func() { other.gates = gates })
		}
	})
}

// One node's refusal to report its state or history must not prevent collection from the others.
func TestNodeWithoutReport(t *testing.T) {
	inSession(t, 4, func(t *testing.T, s *session) {
		judge, other := s.nodes[0], s.nodes[2]
		for range 2 {
			for _, history := range []bool{false, true} {
				refuse := func(r *wire.TestifyRequest) error {
					if r.GetHistory() == history {
						return errors.New("test")
					}
					return nil
				}
				other.change(func() { other.refuse = refuse })
				e := judge.evidence()
				wantStates, wantHistories := 3, 4 // the missing history is read from the local archive
				if history {
					wantStates, wantHistories = 4, 3 // no archive fallback, because the node did report its state
				}
				if len(e.States) != wantStates || len(e.Histories) != wantHistories {
					t.Errorf("without a report of one node (history: %v), %d states and %d histories", history, len(e.States), len(e.Histories))
				}
			}
			other.change(func() { other.refuse = nil })
			if e := judge.evidence(); len(e.States) != 4 || len(e.Histories) != 4 {
				t.Errorf("after the failures, %d states and %d histories", len(e.States), len(e.Histories))
			}
		}
	})
}

func TestAuditFails(t *testing.T) {
	inSession(t, 3, func(t *testing.T, s *session) {
		judge := s.nodes[0]
		refused := errors.New("test: not ready")
		interrupted, cancel := context.WithCancel(t.Context())
		cancel()
		for _, c := range []struct {
			ctx   context.Context
			ready error
			want  error
		}{{t.Context(), refused, refused}, {interrupted, nil, context.Canceled}, {t.Context(), nil, nil}} {
			judge.Ready = func(context.Context) error { return c.ready }
			r, err := judge.Verdict(c.ctx)
			if !errors.Is(err, c.want) || (len(r.Checks) > 0) != (c.want == nil) {
				t.Errorf("the verdict is %+v, %v, want %v", r, err, c.want)
			}
			text, err := judge.Story(c.ctx)
			if !errors.Is(err, c.want) || (text != "") != (c.want == nil) {
				t.Errorf("the story is %q, %v, want %v", text, err, c.want)
			}
		}
	})
}

// Every node must write the same story, and it must cover dead nodes and entries loaded from a saved lot.
func TestAllNodesWriteSameStory(t *testing.T) {
	inSession(t, 4, func(t *testing.T, s *session) {
		s.enter(s.nodes[1], "A")
		s.exchange()
		s.enter(s.nodes[3], "B")
		s.exchange()
		since := time.Now().Add(-time.Hour)
		saved.Load(s.nodes[2].Ledger, []lot.Vehicle{{Plate: "C", Entry: lot.Entry{Gate: 10, Node: "moe", Since: since}}, {Plate: "D", Entry: lot.Entry{Gate: 12, Node: "n1", Since: since}}})
		s.exchange()
		s.nodes[3].end()
		time.Sleep(time.Second) // wait out the keep-alive that hides a new member's failure
		s.setStatus("n4", member.Failed)
		stories := make(map[string]bool)
		for _, n := range s.nodes[:3] {
			text, err := n.Story(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			stories[text] = true
		}
		text := slices.Collect(maps.Keys(stories))[0]
		if len(stories) != 1 {
			t.Errorf("the nodes write %d different stories: %q", len(stories), slices.Collect(maps.Keys(stories)))
		}
		for _, want := range []string{`n2> track_entry "A" 12`, `n4> track_entry "B" 12`, `n3> track_entry "C" 10`, `n3> track_entry "D" 12`, "kill n4", "--spaces 50", `["A", "B", "C", "D"]`} {
			if !strings.Contains(text, want) {
				t.Errorf("the story lacks %q:\n%s", want, text)
			}
		}
	})
}

// A node must send its report in small parts that add up to the whole, and must stop at the first failed send.
func TestReportStopsEarly(t *testing.T) {
	inSession(t, 1, func(t *testing.T, s *session) {
		n := s.nodes[0]
		const vehicles = 3 * maxEntriesPerMessage
		n.Ledger.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
			for i := range vehicles {
				ms = append(ms, d.Enter(time.Now(), lot.Plate(fmt.Sprintf("PLATE %09d", i)), 12))
			}
			return ms
		})
		for _, req := range []*wire.TestifyRequest{{}, {Live: true}, {History: true}} {
			var parts []*wire.Testimony
			if err := n.Report(req, func(t *wire.Testimony) error {
				parts = append(parts, t)
				return nil
			}); err != nil {
				t.Fatal(err)
			}
			if (len(parts) > 1) != (req.GetLive() || req.GetHistory()) {
				t.Errorf("the report for {%v} has %d parts", req, len(parts))
			}
			r := &nodeReport{}
			for i, part := range parts {
				if size := proto.Size(part); size > historyChunkSize+1000 {
					t.Errorf("part %d for {%v} has %d bytes", i, req, size)
				}
				if err := r.add("n1", part); err != nil {
					t.Fatal(err)
				}
				sent, broken := 0, errors.New("test: the connection is broken")
				if err := n.Report(req, func(*wire.Testimony) error {
					if sent++; sent > i {
						return broken
					}
					return nil
				}); sent != i+1 || !errors.Is(err, broken) {
					t.Errorf("the report for {%v} ends after %d parts with the error %v, want %d parts", req, sent, err, i+1)
				}
			}
			if req.GetLive() && r.Entries.Len() != vehicles {
				t.Errorf("the report for {%v} has %d vehicles, want %d", req, r.Entries.Len(), vehicles)
			}
			if req.GetHistory() {
				if h, ok := history.Read(r.segments()); !ok || uint64(h.Records.Changes()) != n.Ledger.OwnChanges() {
					t.Errorf("the reported history has %d changes, want %d", h.Records.Changes(), n.Ledger.OwnChanges())
				}
			}
		}
	})
}

// A verdict must not collect state from nodes that have left, except from the node that runs the verdict.
func TestLeftNodesAreNotAsked(t *testing.T) {
	inSession(t, 4, func(t *testing.T, s *session) {
		s.setStatus("n3", member.Left)
		for name, want := range map[string]int{"n1": 3, "n3": 4} {
			for _, n := range s.nodes {
				if n.Self.Node != name {
					continue
				}
				if e := n.evidence(); len(e.States) != want {
					t.Errorf("after n3 has left, %s collects %d states, want %d", name, len(e.States), want)
				}
			}
		}
	})
}
