package inspect

import (
	"context"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/event"
)

// The ways in which an entry or an exit can come into a replica, in addition to those in package event.
const (
	EventWay event.Way = "event"   // another node pushed the change, by gossip or directly
	OldWay   event.Way = "unknown" // this replica no longer knows the way, because newer changes have filled its buffer
	NoWay    event.Way = "none"    // the change has not arrived, but a later change that supersedes it has arrived
)

// A Fate says whether an entry or an exit still counts.
type Fate string

// The fates of entries and exits.
const (
	Live       Fate = "live"       // the entry counts; if the plate has concurrent entries, this one is the winner
	Conflict   Fate = "conflict"   // the entry is concurrent with the winner, and lost
	Superseded Fate = "superseded" // an exit or another entry has replaced the entry
	Done       Fate = "done"       // the fate of every exit, because nothing supersedes exits
)

// A TracedChange is an entry or an exit, with everything that this replica knows about it.
type TracedChange struct {
	crdt.Trace
	Way       event.Way
	Fate      Fate
	Overtaken bool // a change that supersedes this one arrived before it
}

// An Account has everything that this replica knows about the entries and exits of one plate.
type Account struct {
	Plate   lot.Plate
	In      bool           // whether the plate is in the lot
	Stories []TracedChange // one for each entry and exit; the last one has the highest rank
	Whole   bool           // whether the replica still knows every entry and exit of the plate
}

// Why explains why a plate is in this replica's lot, or why it is not. It returns a refusal if this replica
// knows nothing about the plate.
func (i *Inspector) Why(ctx context.Context, p lot.Plate) (Account, error) {
	a := Account{Plate: p}
	if err := i.cfg.Ready(ctx); err != nil {
		return a, err
	}
	var traces []crdt.Trace
	i.cfg.Replica.View(func(d *crdt.Document) { traces, a.Whole = d.Traces(p) })
	for _, t := range traces {
		c := TracedChange{Trace: t, Fate: Superseded}
		c.Way, c.Overtaken = i.wayOf(t.Dot, t.Seen)
		if t.Kind == crdt.Exit {
			c.Fate = Done
		}
		a.Stories = append(a.Stories, c)
	}
	for n := len(a.Stories) - 1; n >= 0; n-- { // the entry with the highest rank comes last, and wins
		switch s := &a.Stories[n]; {
		case !s.Live:
		case a.In:
			s.Fate = Conflict
		default:
			s.Fate = Live
			a.In = true
		}
	}
	switch {
	case len(a.Stories) > 0:
		return a, nil
	case a.Whole:
		return a, lot.Refuse(lot.Absent, `this node has no record of %s; "read" lists the vehicles`, p)
	}
	return a, lot.Refuse(lot.Absent, `nothing is known of %s here, and older changes are no longer known; "read" lists the vehicles`, p)
}

// wayOf returns the way in which a change came into this replica, and whether a change that supersedes it came earlier.
// isSeen says whether the replica has the change.
func (i *Inspector) wayOf(dot crdt.Dot, isSeen bool) (way event.Way, isOvertaken bool) {
	found, _, hasWrapped := i.arrived.find(lot.ChangeID{Host: dot.Replica.Host(), Seq: dot.Seq})
	switch {
	case !isSeen:
		return NoWay, false
	case found.way == event.Gossip || found.way == event.Fanout:
		return EventWay, found.overtaken
	case found.way != "":
		return found.way, found.overtaken
	case hasWrapped:
		return OldWay, false
	}
	return event.State, false
}
