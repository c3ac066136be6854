package replica

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/testkit"
)

// A followedStore is a replica and the list of vehicles that a program keeps from its events.
type followedStore struct {
	*Store
	events *news.Follower
	list   map[lot.Plate]bool
}

func newFollowedStore(name string) *followedStore {
	store, bus := newTestLedger(name)
	bus.SetReady()
	bootstrap(store, 13, 100)
	return &followedStore{Store: store, events: news.NewFeed(bus).Follow(true), list: make(map[lot.Plate]bool)}
}

func (s *followedStore) plates() []lot.Plate { return slices.Sorted(s.doc.Plates()) }

// updateList applies the queued events as the manual tells programs to.
func (s *followedStore) updateList() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // don't wait for more
	events, _ := s.events.Next(ctx)
	for _, e := range events {
		switch {
		case e.Kind == news.StateJoined:
			clear(s.list)
			for _, p := range s.plates() {
				s.list[p] = true
			}
		case e.Kind != news.VehicleCame && e.Kind != news.VehicleLeft:
		case e.Parked:
			s.list[e.Plate] = true
		default:
			delete(s.list, e.Plate)
		}
	}
}

// A list that is kept from the events must equal the lot, however changes reach the replica. To reproduce a failure,
// pass its seed to -sim.seed.
func TestEventsTrackTheLot(t *testing.T) {
	seed := testkit.SeedFrom(t, *simSeed)
	random := rand.New(rand.NewPCG(seed, 0))
	for round := range 100 {
		replicas := []*followedStore{newFollowedStore("larry"), newFollowedStore("gary"), newFollowedStore("harry")}
		var made []crdt.Mutation
		for _, s := range replicas {
			s.bus.Applied.Attach(func(a event.Applied) {
				if a.Via == event.Own {
					made = append(made, a.Mutations...)
				}
			})
		}
		someMutations := func() (ms []crdt.Mutation) { // reordered, with gaps and duplicates
			for range min(len(made), 1+random.IntN(8)) {
				ms = append(ms, made[random.IntN(len(made))])
			}
			return ms
		}
		for step := range 200 {
			s := replicas[random.IntN(len(replicas))]

			var action string
			switch n := random.IntN(100); {
			case n < 35:
				action = "recording a request"
				_, _ = s.Record(t.Context(), randomRequest(random)) // refusals are part of the test
			case n < 50:
				action = "applying a log entry"
				_, _ = s.Apply(s.self, time.Now(), randomRequest(random))
			case n < 85:
				action = "merging a delta"
				_ = s.Merge(someMutations(), Delivery{Via: event.Pull})
			case n < 95:
				action = "joining mutations as a load does"
				ms := someMutations()
				s.Update(func(d *crdt.Document) []crdt.Mutation {
					return slices.DeleteFunc(ms, func(m crdt.Mutation) bool { return d.Join(m) == crdt.Known })
				})
			default:
				action = "merging a full state"
				_ = s.MergeState(replicas[random.IntN(len(replicas))].doc.State(), Delivery{})
			}
			if step == 199 {
				action = "discarding the lot"
				s.Rebuild(func(*crdt.Document) {})
			}
			s.updateList()

			if got, want := slices.Sorted(maps.Keys(s.list)), s.plates(); !slices.Equal(got, want) {
				t.Fatalf("seed %d, round %d, step %d: after %s, the events give %q, want %q", seed, round, step, action, got, want)
			}
		}
	}
}
