// Package saved adds vehicles from a file to the lot, with the node, the gate and the time of each entry. Such a file
// is called a saved lot.
package saved

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"slices"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/replica"
)

// Each change in a lot names the replica that made it. But the node of a saved entry may not run any more. So this
// package makes the change in the name of an author: a replica that has the name of that node, and an incarnation that
// begins with authorPrefix. No process has such an incarnation.
const (
	authorPrefix   = 0x6c6f61 << 40
	authorHashMask = 1<<40 - 1
)

// IsAuthor reports whether h is an author, which stands for a node in a saved lot, and not a real process.
func IsAuthor(h lot.Host) bool { return h.Incarnation&^authorHashMask == authorPrefix }

// Author returns the replica in whose name Load adds the saved entries of a node. Different seeds give different
// replicas.
func Author(node, seed string) lot.Host {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, seed, "\n", node)
	return lot.Host{Node: node, Incarnation: authorPrefix | h.Sum64()&authorHashMask}
}

// Load adds saved vehicles with all their entries, also conflicting ones, and returns the changes. It skips vehicles
// that are in the lot already.
//
// Two nodes that load the same vehicles at the same time make identical changes. So every vehicle is in the lot once.
// The caller must have checked that the vehicles are valid, and that their plates differ.
func Load(store *replica.Store, vehicles []lot.Vehicle) []crdt.Mutation {
	return store.Update(prepareLoad(store, vehicles))
}

// prepareLoad does most of the work of Load without the lock, so commands and gates go on meanwhile. The result adds all
// vehicles in one step, because a node that began the same load with a part of them would make other changes for the rest.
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
			ms = loadMutations(d.Version(), now) // one of the vehicles has come or gone meanwhile
		}
		for _, m := range ms {
			d.Join(m)
		}
		return ms
	}
}

// missingVehicles returns those of the vehicles that are not in the lot.
func missingVehicles(d *crdt.Document, vehicles []lot.Vehicle) []*lot.Vehicle {
	missing := make([]*lot.Vehicle, 0, len(vehicles))
	for i := range vehicles {
		if v := &vehicles[i]; !d.In(v.Plate) {
			missing = append(missing, v)
		}
	}
	return missing
}

// changesPerWait is how many changes of a load other nodes must fetch in the time that a write waits for acks.
const changesPerWait = 50_000

// AwaitAcks is l.AwaitAcks for the changes of a load. Its time limit grows with their number.
func AwaitAcks(ctx context.Context, store *replica.Store, ms []crdt.Mutation, nodes int) error {
	for waits := len(ms) / changesPerWait; ; waits-- {
		err := store.AwaitAcks(ctx, ms, nodes)
		if err == nil || waits == 0 || ctx.Err() != nil {
			return err
		}
	}
}

// An authorKey identifies one of the authors of a load. A process never makes two concurrent entries of a plate. So if
// the file has two entries of a plate by one node, two processes of this node made them, and they need two authors.
type authorKey struct {
	node    string
	process uint64 // counts the entries of a plate by this node, from the oldest one
}

func countEntriesOf(node string, entries []lot.Entry) (count uint64) {
	for _, e := range entries {
		if e.Node == node {
			count++
		}
	}
	return count
}

// loadMutations returns a change for each entry of the vehicles. No change supersedes another one, so conflicting
// entries stay in conflict. seen is the version of the lot.
func loadMutations(seen crdt.Version, vehicles []*lot.Vehicle) (ms []crdt.Mutation) {
	slices.SortFunc(vehicles, func(a, b *lot.Vehicle) int { return cmp.Compare(a.Plate, b.Plate) })
	ms = make([]crdt.Mutation, 0, len(vehicles))
	seed := fnv.New64a()
	for _, v := range vehicles {
		entries := append([]lot.Entry{v.Entry}, v.Conflicts...)
		newest := entries[0].Since
		for _, e := range entries {
			_, _ = fmt.Fprintln(seed, v.Plate, e.Gate, e.Node, e.Since.UnixMilli())
			if e.Since.After(newest) {
				newest = e.Since
			}
		}
		for i, e := range entries {
			ms = append(ms, crdt.Mutation{
				Kind:  crdt.Entry,
				Plate: v.Plate,
				Gate:  e.Gate,
				Wall:  e.Since.UnixMilli(),
				// The first entry of a saved vehicle has won over the others. It gets the highest stamp, so that it wins again.
				Stamp: crdt.Stamp(newest.UnixMilli())<<16 + crdt.Stamp(len(entries)-1-i),
				// Until the changes are sorted, the dot holds only the authorKey.
				Dot: crdt.Dot{Replica: crdt.NewReplica(e.Node, 0), Seq: countEntriesOf(e.Node, entries[i+1:])},
			})
		}
	}
	// A replica makes its changes in the order of their stamps.
	slices.SortFunc(ms, func(a, b crdt.Mutation) int {
		if a.Stamp != b.Stamp {
			return cmp.Compare(a.Stamp, b.Stamp)
		}
		return cmp.Compare(a.Plate, b.Plate)
	})
	authors := make(map[authorKey]crdt.Replica)
	lastSeq := make(map[crdt.Replica]uint64)
	for i := range ms {
		m := &ms[i]
		key := authorKey{node: m.Dot.Replica.Node(), process: m.Dot.Seq}
		author, isKnown := authors[key]
		for try := 0; !isKnown; try++ { // skip authors that the lot already has, because users have loaded the file before
			h := Author(key.node, fmt.Sprintf("%d%s %d%d", seed.Sum64(), key.node, key.process, try))
			author = crdt.ReplicaOf(h)
			isKnown = seen.Max(author) == 0
		}
		authors[key] = author
		lastSeq[author]++
		m.Dot = crdt.Dot{Replica: author, Seq: lastSeq[author]}
	}
	return ms
}

// Changes returns the changes of a process, or of an author of saved entries, whose numbers are higher than after. This
// replica may not know what a change was, for example because it received a whole state after the vehicle had left. Then
// the change has only its number, and the kind lot.Counted.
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
