package inspect

import (
	"context"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// Additional [event.Mechanism] values that appear only in query results.
const (
	Pushed      event.Mechanism = "event"   // pushed, either by gossip or directly
	Forgotten   event.Mechanism = "unknown" // the record of its arrival has been overwritten
	NotReceived event.Mechanism = "none"    // not received, though a change that supersedes it may have been
)

// A Fate is the current status of an entry or exit.
type Fate string

// Possible fates.
const (
	Live       Fate = "live"       // the entry in effect, which wins over any concurrent ones
	Conflict   Fate = "conflict"   // an entry that lost to a concurrent one
	Superseded Fate = "superseded" // an entry replaced by an exit or a later entry
	Done       Fate = "done"       // any exit, since exits are never superseded
)

// A TracedChange is an entry or exit, annotated with how it arrived and what became of it.
type TracedChange struct {
	crdt.Trace
	Via       event.Mechanism
	Fate      Fate
	Overtaken bool // already superseded on arrival
}

// An Account is one plate's history, as known to this replica.
type Account struct {
	Plate      lot.Plate
	In         bool           // the vehicle is parked
	Changes    []TracedChange // its entries and exits, in ascending order of rank
	IsComplete bool           // false if some may be missing from Changes
}

// Why returns the entries and exits that determine whether p is in the local replica. It fails with [lot.Absent] if it
// finds none.
func (i *Inspector) Why(ctx context.Context, p lot.Plate) (Account, error) {
	a := Account{Plate: p}
	if err := i.cfg.Ready(ctx); err != nil {
		return a, err
	}
	var traces []crdt.Trace
	i.cfg.Replica.View(func(d *crdt.Document) { traces, a.IsComplete = d.Traces(p) })
	for _, t := range traces {
		c := TracedChange{Trace: t, Fate: Superseded}
		c.Via, c.Overtaken = i.mechanismOf(t.Dot, t.Seen)
		if t.Kind == crdt.Exit {
			c.Fate = Done
		}
		a.Changes = append(a.Changes, c)
	}
	for n := len(a.Changes) - 1; n >= 0; n-- { // the highest-ranked live entry wins
		switch c := &a.Changes[n]; {
		case !c.Live:
		case a.In:
			c.Fate = Conflict
		default:
			c.Fate = Live
			a.In = true
		}
	}
	switch {
	case len(a.Changes) > 0:
		return a, nil
	case a.IsComplete:
		return a, lot.Refuse(lot.Absent, `this node has no record of %s; "read" lists the vehicles`, p)
	}
	return a, lot.Refuse(lot.Absent, `nothing is known of %s here, and older changes are no longer known; "read" lists the vehicles`, p)
}

// mechanismOf returns how a change arrived and whether it was already superseded by then. isSeen means that the
// replica has it. A seen change that was never recorded must have come in a full state.
func (i *Inspector) mechanismOf(dot crdt.Dot, isSeen bool) (via event.Mechanism, isOvertaken bool) {
	found, _, hasWrapped := i.arrived.find(lot.ChangeID{Host: dot.Replica.Host(), Seq: dot.Seq})
	switch {
	case !isSeen:
		return NotReceived, false
	case found.via == event.Gossip || found.via == event.Fanout:
		return Pushed, found.overtaken
	case found.via != "":
		return found.via, found.overtaken
	case hasWrapped:
		return Forgotten, false
	}
	return event.State, false
}
