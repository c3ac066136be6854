package inspect

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
	"parking/node/event"
)

// If a replica's log has been trimmed, the diff falls back on comparing full states. Both methods must find the same
// entries and exits, whichever replica runs the diff.
func TestDifferenceOfStates(t *testing.T) {
	for _, logSizes := range [][2]int{{crdt.DefaultLog, crdt.DefaultLog}, {1, 1}, {1, crdt.DefaultLog}, {crdt.DefaultLog, 1}} {
		newReplica := func(name string, logSize int) *replica.Store {
			return replica.New(lot.Host{Node: name, Incarnation: 1}, logSize, time.Now, new(event.Bus))
		}
		larry, gary := newReplica("larry", logSizes[0]), newReplica("gary", logSizes[1])
		wantFullState := slices.Contains(logSizes[:], 1)
		enter := func(l *replica.Store, plates ...lot.Plate) {
			for _, p := range plates {
				l.Update(func(d *crdt.Document) []crdt.Mutation { return []crdt.Mutation{d.Enter(time.Now(), p, 12)} })
			}
		}
		exit := func(l *replica.Store, p lot.Plate) {
			l.Update(func(d *crdt.Document) []crdt.Mutation { return []crdt.Mutation{d.Exit(time.Now(), p, 11)} })
		}
		exchange := func() {
			for _, l := range [][2]*replica.Store{{larry, gary}, {gary, larry}} {
				var state *crdt.State
				l[0].View(func(d *crdt.Document) { state = d.State() })
				if err := l[1].MergeState(state, replica.Delivery{}); err != nil {
					t.Fatal(err)
				}
			}
		}
		enter(larry, "OLD 1", "OLD 2", "OLD 3")
		for round := range 2 {
			exchange()
			enter(larry, lot.Plate(fmt.Sprint("LARRY ", round)))
			exit(larry, lot.Plate(fmt.Sprint("OLD ", round+1)))
			enter(gary, lot.Plate(fmt.Sprint("GARY ", round)), lot.Plate(fmt.Sprint("MOE ", round)))
			for _, pair := range [][2]*replica.Store{{larry, gary}, {gary, larry}} {
				ours, theirs := pair[0], pair[1]
				there := new(collector)
				peer := peerReplica{digest: theirs.Digest(), version: theirs.Version()}
				theirs.View(func(d *crdt.Document) {
					var delta []crdt.Mutation
					delta, peer.state = d.Since(ours.Version())
					there.add(delta)
				})
				diff := compareReplicas(ours, "peer", peer, there)
				want := map[string][]string{
					"larry": {fmt.Sprint("LARRY ", round, " in"), fmt.Sprint("OLD ", round+1, " out")},
					"gary":  {fmt.Sprint("GARY ", round, " in"), fmt.Sprint("MOE ", round, " in")},
				}
				if got := movements(diff.Here); !slices.Equal(got, want[ours.Self().Node()]) {
					t.Errorf("logs of %d, round %d: only %s has %v, want %v", logSizes, round, ours.Self().Node(), got, want[ours.Self().Node()])
				}
				if got := movements(diff.There); !slices.Equal(got, want[theirs.Self().Node()]) {
					t.Errorf("logs of %d, round %d: %s lacks %v, want %v", logSizes, round, ours.Self().Node(), got, want[theirs.Self().Node()])
				}
				where := fmt.Sprintf("log sizes %d, round %d, comparing %s with %s", logSizes, round, ours.Self().Node(), theirs.Self().Node())
				if diff.Same {
					t.Errorf("%s: Same = true, want false", where)
				}
				if diff.Here.None() {
					t.Errorf("%s: Here.None() = true, want false because the peer is missing changes", where)
				}
				if diff.There.None() {
					t.Errorf("%s: There.None() = true, want false because the local replica is missing changes", where)
				}
				if diff.IsFullState != wantFullState {
					t.Errorf("%s: IsFullState = %v, want %v", where, diff.IsFullState, wantFullState)
				}
				if want := ours.Digest(); diff.Ours != want {
					t.Errorf("%s: Ours = %x, want the local digest %x", where, diff.Ours[:], want[:])
				}
				if want := theirs.Digest(); diff.Theirs != want {
					t.Errorf("%s: Theirs = %x, want the peer's digest %x", where, diff.Theirs[:], want[:])
				}
			}
		}
		exchange()
		if diff := compareReplicas(larry, "gary", peerReplica{digest: gary.Digest(), version: gary.Version()}, new(collector)); !diff.Same || !diff.Here.None() || !diff.There.None() {
			t.Errorf("equal replicas differ: %+v", diff)
		}
	}
}

// movements returns c's entries and exits as sorted strings, such as "A in".
func movements(c MissingChanges) (all []string) {
	for _, m := range c.First {
		direction := " in"
		if m.Kind == crdt.Exit {
			direction = " out"
		}
		all = append(all, string(m.Plate)+direction)
	}
	slices.Sort(all)
	return all
}

// A diff must list only the earliest MaxDiff changes, and count the rest.
func TestDifferenceIsLimited(t *testing.T) {
	for _, count := range []int{1, MaxDiff, MaxDiff + 1, 16 * MaxDiff, 40*MaxDiff + 1} {
		larry, _ := newTestLedger("larry")
		gary, _ := newTestLedger("gary")
		larry.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
			for i := range count {
				ms = append(ms, d.Enter(time.UnixMilli(int64(1_800_000_000_000+i)), lot.Plate(fmt.Sprint("P", i)), 12))
			}
			return ms
		})
		for g := range lot.GateID(3) {
			if _, err := larry.Record(t.Context(), lot.Request{Claims: []lot.GateClaim{{Gate: g + 1, Claim: lot.Claim{Host: lot.Host{Node: "larry"}, Epoch: 1}}}}); err != nil {
				t.Fatal(err)
			}
		}
		diff := compareReplicas(larry, "gary", peerReplica{digest: gary.Digest(), version: gary.Version()}, new(collector))
		if diff.Node != "gary" || diff.Same || diff.Ours != larry.Digest() || diff.Theirs != gary.Digest() {
			t.Errorf("the difference is %+v", diff)
		}
		if got := diff.Here; len(got.First) != min(count, MaxDiff) || got.More != max(0, count-MaxDiff) || got.Gates != 3 {
			t.Errorf("of %d changes, the difference lists %d, and counts %d others and %d of gates", count, len(got.First), got.More, got.Gates)
		}
		for i, c := range diff.Here.First {
			if c.Plate != lot.Plate(fmt.Sprint("P", i)) || c.Node != "larry" || c.Gate != 12 || c.Kind != crdt.Entry {
				t.Errorf("change %d of %d is %+v", i, count, c)
			}
		}
	}
}
