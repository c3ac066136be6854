package watch

import (
	"maps"
	"slices"

	"parking/node/lab/fault"
	"parking/node/lab/internal/shape"
)

// kindHeal marks a replayed heal of some nodes or links. Readers never see it: clusterState.heal turns it into fault events.
const kindHeal = "heal"

// A pastFault is a fault that is active in a [clusterState].
type pastFault struct {
	FaultState
	rest       fault.Fault // the links that haven't healed yet
	presentCut []string    // see addPresentCuts
}

// addPresentCuts gives each replayed fault the links that it still cuts. Faults only ever shrink, so those have been cut
// all along, even if an old history doesn't name them or clock skew has misplaced a heal.
func addPresentCuts(past []*Event, present *Event) {
	cuts := make(map[FaultID][]string)
	for _, f := range present.Faults {
		cuts[f.ID] = f.Cut
	}
	for _, e := range past {
		if e.Kind == KindFault {
			e.Cut = cuts[e.ID]
		}
	}
}

// applyFault is apply for KindFault. It fills in the cut links, or rewrites a pause as a KindLife event.
func (c *clusterState) applyFault(e *Event) (isNew bool) {
	f := c.faults[e.ID]
	wasActive := f != nil
	if *e.On == wasActive {
		return false
	}
	if f == nil {
		f = c.newFault(e)
		c.faults[e.ID] = f
	} else {
		delete(c.faults, e.ID)
	}
	if f.Pauses == "" {
		e.What = f.What
		e.Cut = f.Cut
		if *e.On {
			e.Effects = f.Effects
		}
		return true
	}
	n := c.nodes[f.Pauses]
	if n == nil {
		return false // it died while paused
	}
	turn := TurnResumed
	if *e.On {
		turn = TurnPaused
	}
	n.State = stateAfter[turn]
	*e = Event{Kind: KindLife, At: e.At, Node: n.Name, Turn: turn}
	return true
}

func (c *clusterState) newFault(e *Event) *pastFault {
	s := *e.shape
	f := &pastFault{
		FaultState: FaultState{ID: e.ID, What: e.What, Cut: []string{}, Effects: describeEffects(s)},
		rest:       fault.Fault{What: e.What, Keep: s.IsKept},
		presentCut: e.Cut,
	}
	running := slices.Collect(maps.Keys(c.nodes))
	switch {
	case s.Kind == shape.Pause:
		f.Pauses = s.Node()
		return f
	case !s.IsParsed:
		f.rest.Links = s.Effects()
	case s.Unnamed == 0:
		f.rest.Links = s.Among(running).Effects()
	case s.Unnamed == 1: // with more, there is no telling who is on which side
		f.rest.Links = s.WithSide(s.Others(running)).Among(running).Effects()
	}
	f.updateCut()
	return f
}

func (f *pastFault) updateCut() {
	cut := append(f.rest.Cut(), f.presentCut...)
	slices.Sort(cut)
	f.Cut = append([]string{}, slices.Compact(cut)...) // never null in JSON
}

// heal removes the targets' links because of a typed heal, a leave or a restart. It returns an event for each fault that
// shrinks. A fault that heals completely has its own end record.
func (c *clusterState) heal(cause *Event, targets []string) (events []*Event) {
	for _, id := range slices.Sorted(maps.Keys(c.faults)) {
		f := c.faults[id]
		if f.rest.Keep && cause.Kind != kindHeal {
			continue
		}
		before := len(f.rest.Links)
		maps.DeleteFunc(f.rest.Links, func(l fault.Link, _ fault.Effect) bool { return shape.Heals(targets, l.From, l.To) })
		if after := len(f.rest.Links); after == before || after == 0 {
			continue
		}
		f.updateCut()
		f.Effects = effectsOf(f.rest)
		events = append(events, &Event{
			Kind:    KindFault,
			At:      cause.At,
			Node:    cause.Node,
			ID:      id,
			On:      new(true),
			What:    f.What,
			Cut:     f.Cut,
			Effects: f.Effects,
		})
	}
	return events
}
