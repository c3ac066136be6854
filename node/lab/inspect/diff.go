package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/replica"
)

// MaxDiff limits the number of changes that a Difference lists for each replica.
const MaxDiff = 20

// A MissingChange is an entry, an exit or a new setting that one replica has and another lacks. Gate, Node and At
// are zero if the replica knows only the effect of the change, because its log no longer has the change.
type MissingChange struct {
	Kind    crdt.Kind
	Plate   lot.Plate // the plate of an entry or an exit; empty if it is unknown
	Gate    lot.GateID
	Setting string // for example "spaces 120"
	Node    string // the node that made the change
	At      time.Time
}

// MissingChanges describes the changes that one replica has and another lacks.
type MissingChanges struct {
	First []MissingChange // the earliest changes, up to MaxDiff
	More  int             // the number of later changes, which First leaves out
	Gates int             // the number of changes to gate claims and gate counters; First and More leave them out
}

// None reports whether the other replica lacks nothing.
func (c MissingChanges) None() bool { return len(c.First)+c.More+c.Gates == 0 }

// A Difference compares this replica with the replica of another node.
type Difference struct {
	Node         string // the name of the other node
	Same         bool   // whether the replicas are equal
	Ours, Theirs crdt.Digest
	Here, There  MissingChanges // the changes that only this replica has, and the changes that only the other one has
	Whole        bool           // the logs no longer have all changes, so Diff compared whole states
}

// A peerReplica describes the replica of another node at one moment.
type peerReplica struct {
	digest  crdt.Digest
	isSame  bool         // the replica was equal to that of this node
	version crdt.Version // the changes in the replica
	state   *crdt.State  // set if the other node sent a whole state instead of changes
}

// Diff returns the changes that only this replica has, and the changes that only the replica of another node has.
func (i *Inspector) Diff(ctx context.Context, name string) (diff Difference, err error) {
	if err := i.cfg.Ready(ctx); err != nil {
		return diff, err
	}
	m, err := cluster.Lookup(i.cfg.Members(), name)
	if err != nil {
		return diff, err
	}
	if name == i.cfg.Self {
		return diff, lot.Refuse(lot.Usage, `%s is this node; choose another ("members" lists them)`, name)
	}
	link := i.cfg.Direct.Link(m)
	defer link.Close()
	var there collector
	theirs, err := fetchReplica(ctx, i.cfg.Replica, link, name, &there)
	if err == nil {
		return compareReplicas(i.cfg.Replica, name, theirs, &there), nil
	}
	if ctx.Err() != nil {
		return diff, ctx.Err()
	}
	if r, ok := errors.AsType[*lot.Refusal](err); ok {
		return diff, r
	}
	return diff, lot.Refuse(lot.Unreachable, `%s cannot be compared: %v; "members" lists the nodes`, name, peer.Cause(err))
}

// compareReplicas compares a replica with peer, the replica of the node called name. The collector named there already
// has the changes that the first replica lacks, unless the other node has sent a whole state instead.
func compareReplicas(replica *replica.Store, name string, peer peerReplica, there *collector) Difference {
	diff := Difference{Node: name, Theirs: peer.digest}
	var here collector
	var ours *crdt.State
	complete := false // whether this replica's log has all changes that the other replica lacks
	replica.View(func(d *crdt.Document) {
		diff.Ours = d.Digest()
		diff.Same = peer.isSame || diff.Ours == peer.digest
		if diff.Same {
			return
		}
		delta, state := d.Since(peer.version)
		here.add(delta)
		complete = state == nil
		if !complete && peer.state == nil { // without the peer's state, Compare cannot find exits
			d.Exits(peer.version, here.addOne)
		}
		ours = state
		if complete && peer.state != nil {
			ours = d.State()
		}
		there.version = d.Version() // so that the result omits changes that have arrived here in the meantime
	})
	if diff.Same {
		diff.Ours = peer.digest // the replicas were equal, but this one may have changed since
		return diff
	}
	if ours != nil {
		// A peer that has nothing new also sends its state, but not because its log is too short.
		diff.Whole = !complete || !there.version.Covers(peer.version)
		theirs := cmp.Or(peer.state, &crdt.State{Version: peer.version})
		ours.Compare(theirs, func(side crdt.Side, m crdt.Mutation) {
			switch {
			case side == crdt.There:
				there.addOne(m)
			case !complete:
				here.addOne(m)
			}
		})
	}
	replica.View(func(d *crdt.Document) {
		diff.Here = here.changes(d)
		diff.There = there.changes(d)
	})
	return diff
}

// A collector collects changes that one replica has and another lacks. It keeps the earliest
// ones and counts the rest.
type collector struct {
	kept         []crdt.Mutation
	droppedCount int          // the number of later changes, which are no longer in kept
	gateChanges  int          // the number of changes to gate claims and gate counters
	version      crdt.Version // the version of the replica that lacked the changes
}

// add counts the changes to gates, and collects the other changes.
func (c *collector) add(ms []crdt.Mutation) {
	for _, m := range ms {
		c.addOne(m)
	}
}

func (c *collector) addOne(m crdt.Mutation) {
	if m.Kind == crdt.Register && replica.Describe(&m).Kind != lot.SettingChanged {
		c.gateChanges++
		return
	}
	c.kept = append(c.kept, m)
	if len(c.kept) == 16*MaxDiff {
		c.keepEarliest()
	}
}

// keepEarliest sorts the changes by time, and drops all except the first MaxDiff.
func (c *collector) keepEarliest() {
	slices.SortStableFunc(c.kept, func(a, b crdt.Mutation) int {
		return cmp.Or(cmp.Compare(a.Stamp, b.Stamp), cmp.Compare(a.Plate, b.Plate))
	})
	if over := len(c.kept) - MaxDiff; over > 0 {
		c.kept = c.kept[:MaxDiff]
		c.droppedCount += over
	}
}

// changes converts the collected changes to a form for people. If an exit lacks its plate, changes looks it up in d.
func (c *collector) changes(d *crdt.Document) MissingChanges {
	c.keepEarliest()
	missing := MissingChanges{More: c.droppedCount, Gates: c.gateChanges}
	var ended []crdt.Dot // the entries that the exits supersede
	for _, m := range c.kept {
		if m.Kind == crdt.Exit {
			ended = append(ended, m.Supersedes...)
		}
	}
	plates := d.PlatesOf(ended)
	exits := d.Supersession(ended)
	for _, m := range c.kept {
		if m.Kind == crdt.Entry {
			plates[m.Dot] = m.Plate
		}
	}
	for _, m := range c.kept {
		if c.version.Contains(m.Dot) {
			continue
		}
		if m.Kind == crdt.Exit && len(m.Supersedes) > 0 {
			if m.Plate == "" {
				m.Plate = plates[m.Supersedes[0]]
			}
			if by, ok := exits[m.Supersedes[0]]; ok && m.Dot.Seq == 0 {
				m.Dot = by.Dot
				m.Gate = by.Gate
				m.Wall = by.Wall
			}
		}
		missing.First = append(missing.First, newMissingChange(&m))
	}
	return missing
}

// newMissingChange converts a mutation to a form for people.
func newMissingChange(m *crdt.Mutation) MissingChange {
	c := MissingChange{Kind: m.Kind, Plate: m.Plate, Gate: m.Gate}
	if m.Dot.Seq == 0 {
		return c
	}
	d := replica.Describe(m)
	c.Node = d.Host.Node
	c.At = d.At
	if d.Kind == lot.SettingChanged {
		c.Setting = fmt.Sprintf("%s %d", d.Setting.Name, d.Setting.Value)
	}
	return c
}
