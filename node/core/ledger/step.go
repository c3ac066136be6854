package ledger

import (
	"slices"
	"strings"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// announceAll announces changes on the event bus after the document has joined them. The caller must hold l.mu.
func (l *Ledger) announceAll(ms []crdt.Mutation, e event.Applied) {
	for part := range slices.Chunk(ms, maxStep) {
		for i := range part {
			l.addChange(&part[i], crdt.Joined)
		}
		e.Mutations = part
		l.announceStep(e)
	}
}

// addChange adds a change to those that announceStep will announce together (the current step). The caller must hold
// l.mu, and must call announceStep afterwards.
func (l *Ledger) addChange(m *crdt.Mutation, outcome crdt.Outcome) {
	c := Describe(m)
	c.Overtaken = outcome == crdt.Overtaken
	first := len(l.superseded)
	for _, d := range m.Supersedes {
		l.superseded = append(l.superseded, lot.ChangeID{Host: d.Replica.Host(), Seq: d.Seq})
	}
	c.Supersedes = l.superseded[first:]
	c.Dot, c.Value, c.Replaces = c.ChangeID, c.Setting.Value, c.Supersedes // deprecated, but programs read them
	l.changes = append(l.changes, c)
}

// announceStep announces the current step on the event bus, and begins the next one. The caller must hold l.mu.
func (l *Ledger) announceStep(e event.Applied) {
	if e.Whole || slices.ContainsFunc(l.changes, func(c lot.Change) bool { return c.Kind == lot.SettingChanged || c.Kind == lot.Claimed }) {
		l.site.Store(new(readSite(l.doc)))
	}
	l.stamp.Store(max(l.stamp.Load(), uint64(l.doc.Clock())))
	e.Changes, e.Digest, e.Vehicles, e.Spaces = l.changes, l.doc.Digest(), l.doc.VehicleDigest(), l.occupancy()
	if over := e.Spaces.Over(); over > l.overbooked {
		e.Over = over
	}
	l.overbooked = e.Spaces.Over()
	l.changed.Send()
	l.bus.Applied.Emit(e)
	l.changes, l.superseded = l.changes[:0], l.superseded[:0] // the next step uses the same memory
}

// Describe converts a mutation to the change that it makes to the lot. The result lacks the field Supersedes.
func Describe(m *crdt.Mutation) lot.Change {
	c := lot.Change{
		ChangeID: lot.ChangeID{Host: m.Dot.Replica.Host(), Seq: m.Dot.Seq}, Stamp: uint64(m.Stamp), At: m.Since(),
		Plate: m.Plate, Gate: m.Gate,
	}
	switch {
	case m.Kind == crdt.Entry:
		c.Kind = lot.Entered
		return c
	case m.Kind == crdt.Exit:
		c.Kind = lot.Exited
		return c
	case m.Key == keyGates || m.Key == keySpaces:
		c.Kind, c.Setting.Name = lot.SettingChanged, strings.TrimPrefix(m.Key, settingPrefix)
		c.Setting.Value, c.Setting.Initial, _ = decodeSetting(m.Key, m.Value)
	case strings.HasPrefix(m.Key, countPrefix):
		c.Kind = lot.Counted
	default:
		c.Kind, c.Gate = lot.Claimed, claimedGate(m.Key)
	}
	c.At = m.Stamp.Time()
	return c
}
