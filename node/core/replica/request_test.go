package replica

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
	"parking/node/testkit"
)

// A lotModel is a reference implementation of the ledger's rules.
type lotModel struct {
	in            map[lot.Plate]bool
	gates, spaces int
	passed        map[lot.GateID]lot.Passed
}

// apply executes r atomically, or returns the index and error code of the first refused movement. A full lot always refuses
// vehicles at a gate. If isStrict is set, as under Raft, it also refuses those that a user reports with "track_entry".
func (m *lotModel) apply(r lot.Request, isStrict bool) (refused int, code lot.Code) {
	in, passed := maps.Clone(m.in), maps.Clone(m.passed)
	for i, v := range r.Movements {
		count := passed[r.Gate]
		switch {
		case v.Gate > lot.GateID(m.gates), v.Gate == 0 && !v.Out:
			return i, lot.Range
		case v.Out && !in[v.Plate]:
			return i, lot.Absent
		case v.Out:
			delete(in, v.Plate)
			count.Out++
		case in[v.Plate]:
			return i, lot.Present
		case len(in) >= m.spaces && (isStrict || r.Gate != 0):
			return i, lot.Full
		default:
			in[v.Plate] = true
			count.In++
		}
		if r.Gate != 0 {
			passed[r.Gate] = count
		}
	}
	m.in, m.passed = in, passed
	for _, s := range r.Settings {
		if s.Name == "gates" {
			m.gates = s.Value
		} else {
			m.spaces = s.Value
		}
	}
	return 0, ""
}

func randomRequest(random *rand.Rand) (r lot.Request) {
	if random.IntN(20) == 0 {
		r.Settings = []lot.Setting{{Name: "gates", Value: 10 + random.IntN(4)}, {Name: "spaces", Value: 4 + random.IntN(5)}}
		return r
	}
	gate := lot.GateID(random.IntN(14))
	for range 1 + random.IntN(2)*random.IntN(4) {
		r.Movements = append(r.Movements, lot.Movement{Plate: lot.Plate(fmt.Sprint("P", random.IntN(10))), Gate: gate, Out: random.IntN(2) == 0})
	}
	if len(r.Movements) == 1 && random.IntN(2) == 0 {
		r.Gate = gate
	}
	return r
}

// Record and Apply must handle random requests exactly as the model does. With Apply, both replicas execute every
// request and must stay identical. To reproduce a failure, pass its seed to -sim.seed.
func TestRequestsEqualModel(t *testing.T) {
	for _, isLogged := range []bool{false, true} {
		seed := testkit.SeedFrom(t, *simSeed)
		random := rand.New(rand.NewPCG(seed, 0))
		m := lotModel{in: make(map[lot.Plate]bool), passed: make(map[lot.GateID]lot.Passed)}
		var replicas []*Store
		for _, name := range []string{"larry", "gary"} {
			l, _ := newTestLedger(name)
			replicas = append(replicas, l)
		}
		changes := make(map[lot.Host]uint64)
		for step := range 2000 {
			r := randomRequest(random)
			if step == 0 {
				r = lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 12}, {Name: "spaces", Value: 5}}}
			}
			by := replicas[0]
			refused, code := m.apply(r, isLogged)
			var receipts []lot.Receipt
			var errs []error
			if isLogged {
				by = replicas[random.IntN(2)]
				for _, l := range replicas {
					receipt, err := l.Apply(by.self, time.UnixMilli(int64(1_800_000_000_000+step)), r)
					receipts, errs = append(receipts, receipt), append(errs, err)
				}
			} else {
				receipt, err := by.Record(t.Context(), r)
				receipts, errs = append(receipts, receipt), append(errs, err)
			}
			for i, got := range receipts {
				want := lot.Receipt{Refused: refused, Spaces: lot.Spaces{Total: m.spaces, Taken: len(m.in)}}
				if code == "" {
					count := uint64(len(r.Movements) + len(r.Settings))
					if r.Gate != 0 {
						count *= 2 // each movement also updates the gate's counter
					}
					want.Host, want.First, want.Last = by.self, changes[by.self]+1, changes[by.self]+count
				}
				if hasDelta := code == "" && r.Gate != 0 && replicas[i] == by; hasDelta != (len(got.Delta) > 0) {
					t.Errorf("seed %d, step %d: the receipt of %+v has %d bytes of changes", seed, step, r, len(got.Delta))
				}
				got.Delta = nil
				if !reflect.DeepEqual(got, want) || (errs[i] == nil) != (code == "") || code != "" && lot.CodeOf(errs[i]) != code {
					t.Fatalf("seed %d, step %d: %+v\ngot  %+v, %v\nwant %+v, %q", seed, step, r, got, errs[i], want, code)
				}
			}
			if code == "" {
				changes[by.self] = receipts[0].Last
			}
			if replicas[0].Digest() != replicas[1].Digest() && isLogged {
				t.Fatalf("seed %d, step %d: the replicas differ", seed, step)
			}
		}
		l := replicas[0]
		if got := l.Passed(); !maps.Equal(got, m.passed) {
			t.Errorf("seed %d: the gates have counted %v, want %v", seed, got, m.passed)
		}
		if got := slices.Sorted(l.doc.Plates()); !slices.Equal(got, slices.Sorted(maps.Keys(m.in))) {
			t.Errorf("seed %d: the lot has %v, want %v", seed, got, m.in)
		}
		if s := l.Layout(); s.Gates != m.gates || s.Spaces != m.spaces {
			t.Errorf("seed %d: the settings are %+v, want %d gates and %d spaces", seed, s, m.gates, m.spaces)
		}
	}
}

// A request for one vehicle must emit one Applied event on success, or one Refusal on failure. Either event must show
// whether the user was local or remote. Requests for several vehicles must not emit a Refusal.
func TestRequestsAreAnnounced(t *testing.T) {
	l, bus := newTestLedger("larry")
	bootstrap(l, 12, 1)
	var refusals []event.Refusal
	var steps []event.Applied
	bus.Refusal.Attach(func(r event.Refusal) { refusals = append(refusals, r) })
	bus.Applied.Attach(func(a event.Applied) {
		a.Changes = slices.Clone(a.Changes)
		steps = append(steps, a)
	})
	for round := range 2 {
		for _, c := range []struct {
			user string // the node whose user sent the request
			gate lot.GateID
		}{{"", 0}, {"larry", 0}, {"gary", 0}, {"", 12}, {"larry", 12}, {"gary", 12}} {
			names := map[bool][2]string{false: {"track_entry", "track_exit"}, true: {"gate enter", "gate exit"}}[c.gate != 0]
			for _, out := range []bool{false, true} {
				refusals, steps = nil, nil
				r := lot.Request{Movements: []lot.Movement{{Plate: "A", Gate: 12, Out: out}}, Gate: c.gate, For: c.user}
				if _, err := l.Record(t.Context(), r); err != nil {
					t.Fatal(err)
				}
				isServed := c.user == "gary"
				via := event.Own
				if isServed {
					via = event.Served
				}
				taken, kind := 1, lot.Entered
				if out {
					taken, kind = 0, lot.Exited
				}
				if len(steps) != 1 || steps[0].Via != via || steps[0].Spaces != (lot.Spaces{Total: 1, Taken: taken}) || steps[0].Changes[0].Kind != kind {
					t.Errorf("round %d, %+v: the steps are %+v", round, r, steps)
				}
				if len(refusals) > 0 {
					t.Errorf("round %d, %+v: refused %+v", round, r, refusals)
				}
				if _, err := l.Record(t.Context(), r); err == nil {
					t.Fatalf("%+v happened twice", r)
				}
				want := event.Refusal{Command: names[0], For: "larry", Plate: "A", Gate: 12, Code: lot.Present, Spaces: lot.Spaces{Total: 1, Taken: taken}}
				if out {
					want.Command, want.Code = names[1], lot.Absent
				}
				if isServed {
					want.For = "gary"
				}
				if len(refusals) != 1 || refusals[0] != want {
					t.Errorf("round %d: the refusals are %+v, want %+v", round, refusals, want)
				}
			}
		}
	}
	refusals = nil
	r := lot.Request{Movements: []lot.Movement{{Plate: "B", Gate: 12}, {Plate: "B", Gate: 12}}}
	if receipt, err := l.Record(t.Context(), r); lot.CodeOf(err) != lot.Present || receipt.Refused != 1 || len(refusals) > 0 {
		t.Errorf("two entries of one plate: %+v, %v, refusals %+v", receipt, err, refusals)
	}
}

// Applied.Over must be the number of vehicles over capacity if the change increased that number, and 0 otherwise.
func TestOverbookingIsAnnounced(t *testing.T) {
	l, bus := newTestLedger("larry")
	bootstrap(l, 12, 2)
	var over []int
	bus.Applied.Attach(func(a event.Applied) { over = append(over, a.Over) })
	for _, m := range []lot.Movement{
		{Plate: "A", Gate: 1}, {Plate: "B", Gate: 1}, {Plate: "C", Gate: 1}, {Plate: "D", Gate: 1}, {Plate: "D", Out: true},
		{Plate: "D", Gate: 1}, {Plate: "D", Out: true}, {Plate: "C", Out: true}, {Plate: "C", Gate: 1},
	} {
		if _, err := l.Record(t.Context(), lot.Request{Movements: []lot.Movement{m}}); err != nil {
			t.Fatal(err)
		}
	}
	if want := []int{0, 0, 1, 2, 0, 2, 0, 0, 1}; !slices.Equal(over, want) {
		t.Errorf("the events say that %v vehicles have no space, want %v", over, want)
	}
}

// Record must wait for the requested number of acks. If too few arrive in time, it must fail with lot.Unknown but keep
// the changes.
func TestRequestsWaitForAcks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newTestLedger("larry")
		bootstrap(l, 1, 100)
		have, asked := 0, 0
		var pushed []crdt.Mutation
		l.Connect(testkit.Pusher[crdt.Mutation]{
			OnPush: func(ms []crdt.Mutation) { pushed = append(pushed, ms...) },
			OnConfirm: func(ctx context.Context, ms []crdt.Mutation, nodes int) int {
				asked = nodes
				if !slices.EqualFunc(ms, pushed, func(a, b crdt.Mutation) bool { return a.Dot == b.Dot }) {
					t.Errorf("the other nodes must confirm %v, but got %v", ms, pushed)
				}
				if have < nodes {
					<-ctx.Done()
				}
				return have
			},
		})
		taken := 0
		for _, c := range []struct {
			acks, have int
			want       lot.Code
		}{{0, 0, ""}, {1, 1, ""}, {1, 0, lot.Unknown}, {MaxAcks, MaxAcks, ""}, {MaxAcks, MaxAcks - 1, lot.Unknown}, {MaxAcks + 1, 99, lot.Range}, {-1, 99, lot.Range}, {2, 3, ""}} {
			have, asked, pushed = c.have, 0, nil
			start := time.Now()
			receipt, err := l.Record(t.Context(), lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(fmt.Sprint("P", taken)), Gate: 1}}, Gate: 1, Acks: c.acks})
			if (err == nil) != (c.want == "") || c.want != "" && lot.CodeOf(err) != c.want {
				t.Errorf("%d of %d nodes confirm: %v, want %q", c.have, c.acks, err, c.want)
			}
			if took := time.Since(start); (c.want == lot.Unknown) != (took >= ackTimeout) || took > ackTimeout {
				t.Errorf("%d of %d nodes confirm: the answer took %v", c.have, c.acks, took)
			}
			if c.want != lot.Range {
				if taken++; asked != c.acks {
					t.Errorf("the ledger asks for %d confirmations, want %d", asked, c.acks)
				}
				asked = 0
				if err := l.Confirm(t.Context(), receipt, c.acks); (err == nil) != (c.want == "") || asked != c.acks {
					t.Errorf("%d of %d nodes confirm a receipt: %v", c.have, c.acks, err)
				}
			}
			if l.Spaces().Taken != taken {
				t.Errorf("%d vehicles are in the lot, want %d", l.Spaces().Taken, taken)
			}
		}
		if err := l.Confirm(t.Context(), lot.Receipt{Delta: []byte("nonsense")}, 1); err == nil {
			t.Error("the ledger confirms a malformed receipt")
		}
		if err := CheckRequest(lot.Request{Movements: []lot.Movement{{Plate: "A"}, {Plate: " B"}}}); lot.CodeOf(err) != lot.Usage {
			t.Errorf("an invalid plate in the second movement: %v", err)
		}
	})
}

// WaitUntil must block until its condition holds, not just until the next change, and give up when its context is done.
func TestCallersWaitForChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		larry, _ := newTestLedger("larry")
		gary, _ := newTestLedger("gary")
		for round := range 3 {
			ms := larry.Update(func(d *crdt.Document) []crdt.Mutation {
				return []crdt.Mutation{d.Enter(time.Now(), lot.Plate(fmt.Sprint("P", round)), 1), d.Enter(time.Now(), lot.Plate(fmt.Sprint("Q", round)), 1)}
			})
			version := larry.Version()
			waits := []func(context.Context) bool{
				func(ctx context.Context) bool {
					return gary.WaitUntil(ctx, func(d *crdt.Document) bool { return d.Covers(version) })
				},
				func(ctx context.Context) bool {
					return gary.WaitUntil(ctx, func(d *crdt.Document) bool { return d.Has(ms[1].Dot) })
				},
			}
			for _, wait := range waits {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				if wait(ctx) {
					t.Error("the ledger has changes that never arrived")
				}
				cancel()
			}
			done := make(chan bool, len(waits))
			for _, wait := range waits {
				go func() { done <- wait(t.Context()) }()
			}
			for i := range ms {
				synctest.Wait()
				if len(done) > 0 {
					t.Errorf("a caller goes on after %d of %d changes", i, len(ms))
				}
				if err := gary.Merge(ms[i:i+1], Delivery{Via: event.Gossip}); err != nil {
					t.Fatal(err)
				}
			}
			for range waits {
				if !<-done {
					t.Error("a caller gives up although all changes have arrived")
				}
			}
		}
	})
}

// A replica that loses its Raft group is emptied and then rebuilt from another replica's state. From then on, the same
// request must leave both with the same digest and logical clock.
func TestReplicaBeginsAgain(t *testing.T) {
	larry, _ := newTestLedger("larry")
	gary, bus := newTestLedger("gary")
	emptied := 0
	bus.Applied.Attach(func(a event.Applied) {
		if a.Emptied {
			emptied++
		}
	})
	apply := func(step int, r lot.Request, replicas ...*Store) {
		t.Helper()
		for _, l := range replicas {
			// The step argument is a Unix time in milliseconds, so small values set the clock back to 1970.
			if _, err := l.Apply(larry.self, time.UnixMilli(int64(step)), r); err != nil {
				t.Fatal(err)
			}
		}
	}
	apply(1_800_000_000_000, lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 12}, {Name: "spaces", Value: 50}}}, larry)
	for round := range 3 {
		apply(round, lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(fmt.Sprint("P", round)), Gate: 12}}}, larry)
		gary.Rebuild(func(*crdt.Document) {})
		if s := gary.Layout(); emptied != 2*round+1 || s.Gates != 0 || s.Spaces != 0 || gary.Spaces() != (lot.Spaces{}) {
			t.Errorf("after %d resets, gary has %+v and %+v, and has announced %d", 2*round+1, s, gary.Spaces(), emptied)
		}
		gary.Rebuild(func(d *crdt.Document) {
			d.JoinState(larry.doc.State())
			d.SetClock(larry.doc.Clock())
		})
		apply(round, lot.Request{Movements: []lot.Movement{{Plate: lot.Plate(fmt.Sprint("Q", round)), Gate: 12}}}, larry, gary)
		if larry.Digest() != gary.Digest() || gary.Spaces() != (lot.Spaces{Total: 50, Taken: 2*round + 2}) || gary.Layout().Gates != 12 {
			t.Errorf("round %d: gary has %+v, larry has %+v", round, gary.Spaces(), larry.Spaces())
		}
		if ours, theirs := gary.doc.Clock(), larry.doc.Clock(); ours != theirs {
			t.Errorf("round %d: the stamps are %d and %d", round, ours, theirs)
		}
	}
	if err := gary.Merge(nil, Delivery{}); err != nil {
		t.Error(err)
	}
}
