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

// MaxDiff is the maximum number of changes that a [Difference] lists per replica.
const MaxDiff = 20

// A MissingChange is an entry, exit or setting that only one of two replicas has. Gate, Node and At are zero if the
// change has been trimmed from the log and only its effect is known.
type MissingChange struct {
	Kind    crdt.Kind
	Plate   lot.Plate // empty for a setting, or if unknown
	Gate    lot.GateID
	Setting string // for example "spaces 120"
	Node    string // the author
	At      time.Time
}

// MissingChanges is one side of a [Difference].
type MissingChanges struct {
	First []MissingChange // the earliest changes, up to MaxDiff
	More  int             // number of changes that didn't fit in First
	Gates int             // number of changes to gate claims and counters, which First and More exclude
}

// None reports whether no changes are missing.
func (c MissingChanges) None() bool { return len(c.First)+c.More+c.Gates == 0 }

// A Difference is the result of comparing the local replica with a peer's.
type Difference struct {
	Node         string // the peer
	Same         bool   // the digests match
	Ours, Theirs crdt.Digest
	Here, There  MissingChanges // changes that only we have, and that only the peer has
	IsFullState  bool           // a delta wasn't available, so full states were compared
}

// A peerReplica is what fetchReplica learned about a peer.
type peerReplica struct {
	digest  crdt.Digest
	isSame  bool // its digest matched ours, so nothing else was fetched
	version crdt.Version
	state   *crdt.State // non-nil if it sent a full state instead of a delta
}

// Diff compares the local replica with the named node's, without syncing them.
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

// compareReplicas computes the difference between replica and peer. If the peer sent a delta, it must already have been
// added to there.
func compareReplicas(replica *replica.Store, name string, peer peerReplica, there *collector) Difference {
	diff := Difference{Node: name, Theirs: peer.digest}
	var here collector
	var ours *crdt.State
	complete := false // a delta covers everything that the peer is missing
	replica.View(func(d *crdt.Document) {
		diff.Ours = d.Digest()
		diff.Same = peer.isSame || diff.Ours == peer.digest
		if diff.Same {
			return
		}
		delta, state := d.Since(peer.version)
		here.add(delta)
		complete = state == nil
		if !complete && peer.state == nil { // Compare can't find exits without the peer's state
			d.Exits(peer.version, here.addOne)
		}
		ours = state
		if complete && peer.state != nil {
			ours = d.State()
		}
		there.version = d.Version() // exclude changes that have arrived since the fetch
	})
	if diff.Same {
		diff.Ours = peer.digest // ours may have changed since they matched
		return diff
	}
	if ours != nil {
		// A peer with nothing new also sends its state, so receiving one doesn't imply that its log was trimmed.
		diff.IsFullState = !complete || !there.version.Covers(peer.version)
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

// A collector builds one side of a diff in bounded memory, by keeping the earliest changes and counting the rest.
type collector struct {
	kept         []crdt.Mutation
	droppedCount int          // changes trimmed from kept
	gateChanges  int          // changes to gate claims and counters, which are never kept
	version      crdt.Version // changes in this version aren't listed
}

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

func (c *collector) keepEarliest() {
	slices.SortStableFunc(c.kept, func(a, b crdt.Mutation) int {
		return cmp.Or(cmp.Compare(a.Stamp, b.Stamp), cmp.Compare(a.Plate, b.Plate))
	})
	if over := len(c.kept) - MaxDiff; over > 0 {
		c.kept = c.kept[:MaxDiff]
		c.droppedCount += over
	}
}

// changes returns the collected changes for display. Exits inferred from a state may be incomplete, so it fills in what
// it can from d.
func (c *collector) changes(d *crdt.Document) MissingChanges {
	c.keepEarliest()
	missing := MissingChanges{More: c.droppedCount, Gates: c.gateChanges}
	var ended []crdt.Dot // entries superseded by the exits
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
