package watch

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
	"parking/node/member"
)

// maxVehicles limits a snapshot to the most recent arrivals.
const maxVehicles = 200

// snapshot captures the node's state. It also drains c and returns the batch that precedes the snapshot.
func (t *Tracer) snapshot(c *collector) (before batch, e *Event) {
	node := NodeState{
		Name:    t.Self.Node,
		Life:    lifeID(t.Self),
		State:   StateUp,
		Started: millis(t.Started),
		Sees:    []string{},
		Page:    t.Page(),
	}
	var snapshot crdt.Snapshot
	var entries crdt.Digest
	var version crdt.Version
	var at time.Time
	t.Ledger.View(func(d *crdt.Document) { // blocks writers, so the batch ends exactly at the snapshot
		before = c.takeBatch()
		at = time.Now()
		snapshot = d.Snapshot()
		node.Digest = shortDigest(d.Digest())
		entries = d.VehicleDigest()
		node.Taken = d.Taken()
		version = d.Version()
	})
	// Read everything else after draining c. A concurrent change then appears in the snapshot, in a later event or in
	// both, but is never lost.
	node.Spaces = t.Ledger.Layout().Spaces
	node.Content = contentID(entries, node.Spaces)
	node.Gates = append([]lot.GateID{}, t.Running()...)
	if t.Group != nil {
		node.Group = describeGroup(t.Group())
	}
	node.Gone = make(map[string]member.Status)
	for _, m := range t.Members() {
		switch {
		case m.Self:
		case m.Status == member.Alive:
			node.Sees = append(node.Sees, m.Name)
		default:
			node.Gone[m.Name] = m.Status
		}
	}
	seen := make(map[lot.Host]spans.Set)
	for r, seqs := range version.Seen() {
		seen[r.Host()] = seqs
	}
	node.Seen = dotRanges(seen)
	e = &Event{Kind: KindSnapshot, At: millis(at), Node: t.Self.Node, From: t.Self.Node, Part: true}
	for _, f := range t.Faults() {
		state := FaultState{ID: faultID(f.ID), What: f.What, Cut: f.Cut(), Effects: effectsOf(f)}
		if f.Stops {
			state.Pauses = f.Node
		}
		e.Faults = append(e.Faults, state)
	}
	vehicles, since := latestVehicles(snapshot.Entries)
	node.Since = since
	e.Nodes = []NodeState{node}
	e.Lots = map[string][]LotChange{node.Digest: vehicles}
	return before, e
}

// latestVehicles returns up to maxVehicles of the [latestEntries] in their JSON form.
func latestVehicles(all iter.Seq[crdt.Mutation]) (vehicles []LotChange, since Millis) {
	entries, from := latestEntries(all, maxVehicles)
	vehicles = []LotChange{}
	for _, m := range entries {
		host := m.Dot.Replica.Host()
		vehicles = append(vehicles, LotChange{
			Dot:   DotID(lot.ChangeID{Host: host, Seq: m.Dot.Seq}),
			Plate: m.Plate,
			Gate:  m.Gate,
			Node:  host.Node,
			At:    Millis(m.Wall),
		})
	}
	return vehicles, Millis(from)
}

// latestEntries returns up to limit of the newest entries, oldest first. They are exactly the entries made at or after
// since, which is in Unix milliseconds and is 0 if none were dropped.
func latestEntries(all iter.Seq[crdt.Mutation], limit int) (latest []crdt.Mutation, since int64) {
	for m := range all {
		if m.Wall < since {
			continue
		}
		i, _ := slices.BinarySearchFunc(latest, m, func(a, b crdt.Mutation) int {
			return cmp.Or(cmp.Compare(a.Wall, b.Wall), cmp.Compare(a.Stamp, b.Stamp))
		})
		latest = slices.Insert(latest, i, m)
		if len(latest) > limit {
			since = latest[0].Wall + 1
			latest = latest[1:]
		}
	}
	return slices.DeleteFunc(latest, func(m crdt.Mutation) bool { return m.Wall < since }), since
}
