package saved

import (
	"context"
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/testkit"
)

func newLedger(name string) *replica.Store {
	host := lot.Host{Node: name, Incarnation: 1}
	return replica.New(host, crdt.DefaultLog, time.Now, event.NewBus(host))
}

// Loading must be idempotent, even on two nodes concurrently, and preserve each entry's gate, node and time. A vehicle
// that has since left must be restored by the next load.
func TestSameLotIsLoadedAgain(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_000)
	var saved []lot.Vehicle
	for i := range 40 {
		v := lot.Vehicle{Plate: lot.Plate(fmt.Sprint("P", i)), Entry: lot.Entry{Gate: lot.GateID(1 + i%12), Node: "moe", Since: now.Add(time.Duration(i) * time.Second)}}
		if i%10 == 0 {
			v.Conflicts = []lot.Entry{{Gate: 12, Node: "curly", Since: now}}
		}
		saved = append(saved, v)
	}
	var nodes []*replica.Store
	for _, name := range []string{"larry", "gary"} {
		nodes = append(nodes, newLedger(name))
	}
	for round := range 4 {
		var loaded [][]crdt.Mutation
		for _, n := range nodes {
			loaded = append(loaded, Load(n, saved))
			if again := Load(n, saved); len(again) > 0 {
				t.Errorf("round %d: the next load adds %d entries", round, len(again))
			}
		}
		for i, n := range nodes {
			if err := n.Merge(loaded[1-i], replica.Delivery{Via: event.Pull}); err != nil {
				t.Error(err)
			}
			if taken := n.Spaces().Taken; taken != len(saved) {
				t.Errorf("round %d: %d vehicles are in the lot, want %d", round, taken, len(saved))
			}
			for _, want := range saved {
				if got, _ := n.Vehicle(want.Plate); !reflect.DeepEqual(got, want) {
					t.Fatalf("round %d: a vehicle is %+v, want %+v", round, got, want)
				}
			}
		}
		exits := nodes[0].Update(func(d *crdt.Document) (ms []crdt.Mutation) {
			for _, v := range saved {
				ms = append(ms, d.Exit(time.Now(), v.Plate, 1))
			}
			return ms
		})
		if err := nodes[1].Merge(exits, replica.Delivery{Via: event.Pull}); err != nil {
			t.Error(err)
		}
		if nodes[0].Digest() != nodes[1].Digest() || nodes[0].Spaces().Taken != 0 {
			t.Errorf("round %d: after all vehicles have left, the nodes have %d and %d", round, nodes[0].Spaces().Taken, nodes[1].Spaces().Taken)
		}
	}
}

// If the lot changes between preparing and applying a load, the load must add exactly the vehicles that are then missing.
func TestChangesDuringLoad(t *testing.T) {
	entry := lot.Entry{Gate: 1, Node: "moe", Since: time.UnixMilli(1_700_000_000_000)}
	saved := []lot.Vehicle{{Plate: "B", Entry: entry}, {Plate: "A", Entry: entry}}
	track := func(l *replica.Store, ms ...lot.Movement) {
		if _, err := l.Record(t.Context(), lot.Request{Movements: ms}); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		meanwhile func(*replica.Store)
		want      int
	}{
		"an entry":      {func(l *replica.Store) { track(l, lot.Movement{Plate: "A", Gate: 2}) }, 1},
		"the same load": {func(l *replica.Store) { Load(l, saved) }, 0},
		"the same load, and exits": {func(l *replica.Store) {
			Load(l, saved)
			track(l, lot.Movement{Plate: "A", Gate: 2, Out: true}, lot.Movement{Plate: "B", Gate: 2, Out: true})
		}, 2},
	} {
		l := newLedger("larry")
		if _, err := l.Record(t.Context(), lot.Request{Settings: []lot.Setting{{Name: "gates", Value: 2}}}); err != nil {
			t.Fatal(err)
		}
		load := prepareLoad(l, saved)
		c.meanwhile(l)
		if ms := l.Update(load); len(ms) != c.want || l.Spaces().Taken != len(saved) {
			t.Errorf("after %s, the load makes %d changes, and the lot has %d vehicles", name, len(ms), l.Spaces().Taken)
		}
	}
}

// The ack timeout must grow with the number of changes loaded. The peer takes five seconds to acknowledge, so only the
// largest case succeeds.
func TestLargeLoadWaitsLongerForAcks(t *testing.T) {
	for count, isConfirmed := range map[int]bool{10: false, changesPerWait: false, 2 * changesPerWait: true} {
		synctest.Test(t, func(t *testing.T) {
			larry, fetched := newLedger("larry"), time.After(5*time.Second)
			larry.Connect(testkit.Pusher[crdt.Mutation]{OnConfirm: func(ctx context.Context, _ []crdt.Mutation, _ int) int {
				select {
				case <-fetched:
					return 1
				case <-ctx.Done():
					return 0
				}
			}})
			if err := AwaitAcks(t.Context(), larry, make([]crdt.Mutation, count), 1); (err == nil) != isConfirmed {
				t.Errorf("with %d changes: %v", count, err)
			}
		})
	}
}

// Loading a saved lot makes one change per vehicle, and a verdict needs them all. A full state transfer omits vehicles
// that have since left, so Changes must return placeholders for those.
func TestLoadedChangesAreNumbered(t *testing.T) {
	var saved []lot.Vehicle
	for i := range 12 {
		saved = append(saved, lot.Vehicle{Plate: lot.Plate(fmt.Sprintf("P%02d", i)), Entry: lot.Entry{Gate: lot.GateID(i + 1), Node: "moe", Since: time.UnixMilli(int64(1_800_000_000_000 + i))}})
	}
	larry := newLedger("larry")
	var pushed []crdt.Mutation
	larry.Connect(testkit.Pusher[crdt.Mutation]{OnPush: func(ms []crdt.Mutation) { pushed = append(pushed, ms...) }})
	loaded := Load(larry, saved)
	if !reflect.DeepEqual(pushed, loaded) {
		t.Errorf("larry has sent %d of %d loaded changes to other nodes", len(pushed), len(loaded))
	}
	author := loaded[0].Dot.Replica.Host()
	if !IsAuthor(author) || IsAuthor(larry.Self().Host()) {
		t.Errorf("the author of loaded entries is %v", author)
	}
	left := map[lot.Plate]bool{"P00": true, "P05": true, "P11": true}
	for p := range left {
		if _, err := larry.Record(t.Context(), lot.Request{Movements: []lot.Movement{{Plate: p, Out: true}}}); err != nil {
			t.Fatal(err)
		}
	}
	gary := newLedger("gary")
	var state *crdt.State
	larry.View(func(d *crdt.Document) { state = d.State() })
	if err := gary.MergeState(state, replica.Delivery{}); err != nil {
		t.Fatal(err)
	}
	for _, l := range []*replica.Store{larry, gary} {
		changes := Changes(l, author, 0)
		if len(changes) != len(saved) {
			t.Errorf("%s knows %d loaded changes, want %d", l.Self().Node(), len(changes), len(saved))
		}
		for i, c := range changes {
			want := lot.Change{Kind: lot.Entered, ChangeID: lot.ChangeID{Host: author, Seq: uint64(i + 1)}, Stamp: c.Stamp, At: c.At, Plate: saved[i].Plate, Gate: saved[i].Gate}
			if l == gary && left[want.Plate] {
				want = lot.Change{Kind: lot.Counted, ChangeID: want.ChangeID, At: c.At}
			}
			if !reflect.DeepEqual(c, want) {
				t.Errorf("%s says that change %d was %+v, want %+v", l.Self().Node(), i+1, c, want)
			}
		}
		if other := Changes(l, Author("moe", "other"), 0); len(other) > 0 {
			t.Errorf("%s has changes of an unknown author: %+v", l.Self().Node(), other)
		}
	}
}

// Nodes of different releases may load one file at the same time, so they must derive the same changes from it.
func TestLoadAgreesWithLastRelease(t *testing.T) {
	at := func(node string, gate lot.GateID, ms int64) lot.Entry {
		return lot.Entry{Gate: gate, Node: node, Since: time.UnixMilli(1_700_000_000_000 + ms)}
	}
	saved := []lot.Vehicle{
		{Plate: "Ü 1", Entry: at("moe", 1, 5), Conflicts: []lot.Entry{at("moe", 2, 9), at("curly", 3, 1), at("moe", 4, 2)}},
		{Plate: "B", Entry: at("moe", 12, 5)},
		{Plate: "A", Entry: at("moe", 2, 5)},
		{Plate: "C", Entry: at("curly", 1, 0)},
	}

	var got []string
	for _, m := range Load(newLedger("larry"), saved) {
		got = append(got, fmt.Sprintf("%s %d %x:%d %x", m.Plate, m.Gate, m.Dot.Replica.Host().Incarnation, m.Dot.Seq, uint64(m.Stamp)))
	}

	want := []string{
		"C 1 6c6f610c6de51f4d:1 18bcfe568000000",
		"A 2 6c6f612682bf1721:1 18bcfe568050000",
		"B 12 6c6f612682bf1721:2 18bcfe568050000",
		"Ü 1 4 6c6f612682bf1721:3 18bcfe568090000",
		"Ü 1 3 6c6f610c6de51f4d:2 18bcfe568090001",
		"Ü 1 2 6c6f612299302fd0:1 18bcfe568090002",
		"Ü 1 1 6c6f61b99c1d6b5b:1 18bcfe568090003",
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("loading a lot: got the changes\n%q\nwant those of 0.8.0:\n%q", got, want)
	}
}
