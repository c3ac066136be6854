// Package saved loads the vehicles from a saved lot, preserving each entry's node, gate and time.
//
// Every change needs an author, but the process that made a saved entry may be long gone. Loaded entries therefore get
// a synthetic author: a replica with the original node's name and a special incarnation. [Load] derives it from a hash
// of the vehicles, which makes loading deterministic.
package saved

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
)

// A synthetic author's incarnation is authorPrefix followed by a 40-bit hash. A real process's incarnation is random,
// so it has a 1 in 2^24 chance of starting with the same prefix.
const (
	authorPrefix   = 0x6c6f61 << 40
	authorHashMask = 1<<40 - 1
)

// IsAuthor reports whether h is a synthetic author rather than a real process.
func IsAuthor(h lot.Host) bool { return h.Incarnation&^authorHashMask == authorPrefix }

// Author derives the synthetic author of node's saved entries from seed.
func Author(node, seed string) lot.Host {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, seed, "\n", node)
	return lot.Host{Node: node, Incarnation: authorPrefix | h.Sum64()&authorHashMask}
}

// Load adds the vehicles that aren't in the lot yet, including their conflicting entries, and returns the mutations.
// The vehicles must be valid and have distinct plates.
//
// Nodes that load the same vehicles concurrently produce identical mutations, so merging creates no duplicates.
func Load(store *replica.Store, vehicles []lot.Vehicle) []crdt.Mutation {
	return store.Update(prepareLoad(store, vehicles))
}

// prepareLoad computes the mutations outside the store's lock, so that commands and gates aren't blocked, and returns
// the update that applies them. The update must be atomic: a node that started the same load after seeing only part of
// this one would derive different mutations for the rest.
func prepareLoad(store *replica.Store, vehicles []lot.Vehicle) func(*crdt.Document) []crdt.Mutation {
	var missing []*lot.Vehicle
	var seen crdt.Version
	store.View(func(d *crdt.Document) {
		missing = missingVehicles(d, vehicles)
		seen = d.Version()
	})
	ms := loadMutations(seen, slices.Clone(missing))
	return func(d *crdt.Document) []crdt.Mutation {
		now := missingVehicles(d, vehicles)
		isDotTaken := func(m crdt.Mutation) bool { return d.Has(m.Dot) }
		if !slices.Equal(now, missing) || slices.ContainsFunc(ms, isDotTaken) {
			ms = loadMutations(d.Version(), now) // a concurrent change touched one of the vehicles
		}
		for _, m := range ms {
			d.Join(m)
		}
		return ms
	}
}

func missingVehicles(d *crdt.Document, vehicles []lot.Vehicle) []*lot.Vehicle {
	missing := make([]*lot.Vehicle, 0, len(vehicles))
	for i := range vehicles {
		if v := &vehicles[i]; !d.In(v.Plate) {
			missing = append(missing, v)
		}
	}
	return missing
}

// changesPerWait is how many loaded changes peers are expected to fetch within one ack timeout.
const changesPerWait = 50_000

// AwaitAcks is like [replica.Store.AwaitAcks], but its timeout scales with the size of the load.
func AwaitAcks(ctx context.Context, store *replica.Store, ms []crdt.Mutation, nodes int) error {
	for waits := len(ms) / changesPerWait; ; waits-- {
		err := store.AwaitAcks(ctx, ms, nodes)
		if err == nil || waits == 0 || ctx.Err() != nil {
			return err
		}
	}
}

// An authorKey identifies a synthetic author within one load. A process's changes are never concurrent with each other,
// so conflicting entries from the same node came from different processes and need different authors.
type authorKey struct {
	node    string
	process uint64 // ordinal among the node's entries for one plate, oldest first
}

func countEntriesOf(node string, entries []lot.Entry) (count uint64) {
	for _, e := range entries {
		if e.Node == node {
			count++
		}
	}
	return count
}

// A savedEntry refers to one entry of a vehicle. It is small, so that a million sort quickly.
type savedEntry struct {
	stamp          crdt.Stamp
	vehicle, entry int32 // indexes
}

// orderEntries stamps the vehicles' entries and returns them in stamp order, together with their hash. The hash determines the
// authors, so releases must agree on it.
func orderEntries(vehicles []*lot.Vehicle) (order []savedEntry, seed uint64) {
	order = make([]savedEntry, 0, len(vehicles))
	hash := fnv.New64a()
	var line []byte
	for at, v := range vehicles {
		entries := append([]lot.Entry{v.Entry}, v.Conflicts...)
		newest := int64(0)
		for _, e := range entries {
			line = append(append(line[:0], v.Plate...), ' ')
			line = append(strconv.AppendInt(line, int64(e.Gate), 10), ' ')
			line = append(append(line, e.Node...), ' ')
			line = append(strconv.AppendInt(line, e.Since.UnixMilli(), 10), '\n')
			_, _ = hash.Write(line)
			newest = max(newest, e.Since.UnixMilli())
		}
		for i := range entries {
			// The winner of a conflict is listed first. Give it the highest stamp so that it wins again.
			stamp := crdt.Stamp(newest)<<16 + crdt.Stamp(len(entries)-1-i)
			order = append(order, savedEntry{stamp, int32(at), int32(i)})
		}
	}
	slices.SortFunc(order, func(a, b savedEntry) int {
		if a.stamp != b.stamp {
			return cmp.Compare(a.stamp, b.stamp)
		}
		return cmp.Compare(a.vehicle, b.vehicle)
	})
	return order, hash.Sum64()
}

// loadMutations returns one mutation per entry. None supersedes another, so conflicts are preserved. seen is the lot's
// version vector. It sorts vehicles in place.
func loadMutations(seen crdt.Version, vehicles []*lot.Vehicle) []crdt.Mutation {
	slices.SortFunc(vehicles, func(a, b *lot.Vehicle) int { return cmp.Compare(a.Plate, b.Plate) })
	order, seed := orderEntries(vehicles)
	ms := make([]crdt.Mutation, 0, len(order))
	lastDots := make(map[authorKey]*crdt.Dot)
	for _, saved := range order { // an author's sequence numbers must follow stamp order
		v := vehicles[saved.vehicle]
		e := v.Entry
		if saved.entry > 0 {
			e = v.Conflicts[saved.entry-1]
		}
		key := authorKey{node: e.Node, process: countEntriesOf(e.Node, v.Conflicts[saved.entry:])}
		dot := lastDots[key]
		for try := 0; dot == nil; try++ { // skip authors used by an earlier load of the same file
			author := crdt.ReplicaOf(Author(key.node, fmt.Sprintf("%d%s %d%d", seed, key.node, key.process, try)))
			if seen.Max(author) == 0 {
				dot = &crdt.Dot{Replica: author}
				lastDots[key] = dot
			}
		}
		dot.Seq++
		ms = append(ms, crdt.Mutation{
			Dot:   *dot,
			Stamp: saved.stamp,
			Kind:  crdt.Entry,
			Plate: v.Plate,
			Gate:  e.Gate,
			Wall:  e.Since.UnixMilli(),
		})
	}
	return ms
}

// Changes returns author's changes with sequence numbers above after, in order. The author may be real or synthetic.
// If the replica lacks a change's content, as after a state transfer that followed the vehicle's exit, the result has a
// placeholder of kind [lot.Counted] with only the ID set.
func Changes(store *replica.Store, author lot.Host, after uint64) (changes []lot.Change) {
	r := crdt.ReplicaOf(author)
	store.View(func(d *crdt.Document) {
		last := d.Version().Max(r)
		if last <= after {
			return
		}
		for seq := after + 1; seq <= last; seq++ {
			changes = append(changes, lot.Change{Kind: lot.Counted, ChangeID: lot.ChangeID{Host: author, Seq: seq}})
		}
		add := func(m crdt.Mutation) {
			if m.Dot.Replica == r && m.Dot.Seq > after && m.Dot.Seq <= last {
				changes[m.Dot.Seq-after-1] = replica.Describe(&m)
			}
		}
		for m := range d.Snapshot().Entries {
			add(m)
		}
		for _, m := range d.After(r, after) {
			add(m)
		}
	})
	return changes
}

// A LoadResult summarises what a node did with a saved lot.
type LoadResult struct {
	Loaded  int // vehicles added
	Present int // vehicles not added; unless loading failed, they were already in the lot
	Dropped int // conflicting entries left out because the Raft ledger can't store them
	Spaces  lot.Spaces
}
