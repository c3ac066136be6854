package watch

import (
	"context"
	"maps"
	"runtime"
	"slices"

	"parking/lot"
	"parking/node/event"
)

// maxPast caps the events backfilled from the histories.
const maxPast = 10_000

// reservedPastIDs is the number of line IDs left free for the backfill, below the first checkpoint. It is more than enough.
const reservedPastIDs = 1 << 20

// loadPast backfills the log from the nodes' histories, up to the point where the live streams take over.
func (h *Hub) loadPast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pastTimeout)
	defer cancel()
	var past []*Event
	var since Millis
	if h.Past != nil {
		defer runtime.GC() // the histories could otherwise stay in memory for minutes
		histories, running := h.Past(ctx)
		var err error
		past, since, err = replayHistories(ctx, histories, running)
		if err != nil {
			h.Log.Info("the live page begins with the present, because there are too many changes", "err", err)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	past = slices.DeleteFunc(past, func(e *Event) bool {
		n := h.nodes[e.Node]
		wasStreamed := n != nil && n.heardSince > 0 && e.At > n.heardSince
		return wasStreamed || e.At > millis(h.opened)
	})
	if len(past) > 0 {
		present := h.merger.checkpoints[0].snapshot
		addPresentCuts(past, present)
		past = append(past, lifeEvents(present)...)
		past = describePast(h.From, past, since)
	}
	h.merger.setPast(past)
	h.hasPast = true
}

// A clusterState is the state of the cluster at some point in the past, built by applying events in time order.
type clusterState struct {
	nodes      map[string]*NodeState  // running nodes only
	owners     map[lot.GateID]string  // the last node to start each gate
	departures map[[2]string]string   // how a peer was seen to go, such as "larry failed", by {observer, peer}
	faults     map[FaultID]*pastFault // active faults
}

// describePast turns replayed events into a stream: a snapshot followed by up to maxPast events. The input may have gaps
// before the time since, so the snapshot is never earlier than that.
func describePast(from string, all []*Event, since Millis) []*Event {
	slices.SortStableFunc(all, compareTimes)
	c := clusterState{
		nodes:      make(map[string]*NodeState),
		owners:     make(map[lot.GateID]string),
		departures: make(map[[2]string]string),
		faults:     make(map[FaultID]*pastFault),
	}
	var past []*Event
	for i, e := range all {
		if len(past) == 0 && i >= len(all)-maxPast && e.At >= since {
			past = append(past, c.snapshot(from, e.At))
		}
		events := c.advance(e)
		if len(past) > 0 {
			past = append(past, events...)
		}
	}
	return past
}

func (c *clusterState) snapshot(from string, at Millis) *Event {
	e := &Event{
		Kind:   KindSnapshot,
		At:     at,
		From:   from,
		Nodes:  []NodeState{},
		Lots:   make(map[string][]LotChange),
		Faults: []FaultState{},
	}
	for _, name := range slices.Sorted(maps.Keys(c.nodes)) {
		n := *c.nodes[name]
		n.Since = at // no vehicles are listed
		e.Nodes = append(e.Nodes, n)
	}
	for _, f := range c.faults {
		e.Faults = append(e.Faults, f.FaultState)
	}
	return e
}

// advance applies e and returns the events to show: e itself if it is news, and one for each fault that it shrinks.
func (c *clusterState) advance(e *Event) []*Event {
	if e.Kind == kindHeal {
		return c.heal(e, e.shape.Targets)
	}
	wasDown := c.nodes[e.Node] == nil
	if isNew := c.apply(e); !isNew {
		return nil
	}
	events := []*Event{e}
	isBack := wasDown && e.Turn == TurnStarted
	if e.Kind == KindLife && (isBack || e.Turn == TurnLeft) {
		events = append(events, c.heal(e, []string{e.Node})...)
	}
	return events
}

// apply advances the state by e, and fills in the fields of e that no single history provides. It returns false if e
// is redundant, typically because several processes recorded it.
func (c *clusterState) apply(e *Event) (isNew bool) {
	n := c.nodes[e.Node]
	if n == nil && e.Kind == KindLife && e.Turn != TurnStarted {
		return false
	}
	if n == nil || e.Turn == TurnStarted {
		n = &NodeState{Name: e.Node, State: StateUp, Gates: []lot.GateID{}, Sees: []string{}}
		c.nodes[e.Node] = n
	}
	switch e.Kind {
	case KindLife:
		isOtherProcess := e.Life != "" && e.Life != n.Life
		switch state := stateAfter[e.Turn]; {
		case e.Turn == TurnStarted:
			n.Life = e.Life
			n.Started = e.At
		case state == n.State || isOtherProcess:
			return false
		case state == StateDead:
			delete(c.nodes, e.Node)
		default:
			n.State = state
		}
	case KindSnapshot:
		now := &e.Nodes[0]
		now.Gates = n.Gates
		now.Sees = n.Sees
		now.Started = n.Started
		*n = *now
	case KindChange, KindMerge:
		n.Content = e.Content
		n.Taken = *e.Taken
		n.Spaces = e.Spaces
	case KindMember:
		n.Sees = slices.DeleteFunc(slices.Clone(n.Sees), func(name string) bool { return name == e.Of })
		if e.Turn == string(event.Joined) {
			n.Sees = append(n.Sees, e.Of)
		} else {
			c.departures[[2]string{e.Node, e.Of}] = e.Of + " " + e.Turn
		}
	case KindGate:
		n.Gates = slices.DeleteFunc(slices.Clone(n.Gates), func(g lot.GateID) bool { return slices.Contains(e.Gates, g) })
		if *e.On {
			n.Gates = append(n.Gates, e.Gates...)
			if owner := c.owners[e.Gates[0]]; !slices.Contains(n.Sees, owner) {
				e.Why = c.departures[[2]string{e.Node, owner}]
			}
			for _, g := range e.Gates {
				c.owners[g] = e.Node
			}
		}
	case KindFault:
		return c.applyFault(e)
	}
	return true
}

// lifeEvents returns a transition for each node that snapshot shows as paused, unheard or dead.
func lifeEvents(snapshot *Event) (events []*Event) {
	turns := map[string]string{StatePaused: TurnPaused, StateUnheard: TurnSilent, StateDead: TurnDied}
	for _, n := range snapshot.Nodes {
		if turn := turns[n.State]; turn != "" {
			events = append(events, &Event{Kind: KindLife, At: snapshot.At, Node: n.Name, Turn: turn, Life: n.Life, Why: n.Why})
		}
	}
	return events
}

// setPast stores events as the backfill, with IDs that lead up to the first checkpoint's. Readers of the backfill skip
// that checkpoint, so m.early is merged in to give them the events that it covers.
func (m *merger) setPast(events []*Event) {
	early := m.early
	m.early = nil
	if len(events) == 0 || len(m.checkpoints) != 1 { // a second checkpoint means that the log has moved on
		return
	}
	events = append(events, early...)
	slices.SortStableFunc(events, compareTimes)
	first := m.checkpoints[0].id - uint64(len(events))
	for i, e := range events {
		m.past = append(m.past, Line{first + uint64(i), e.encode()})
	}
}

// linesWithPast is like linesAfter, but takes a new reader through the backfill first.
func (m *merger) linesWithPast(after uint64) []Line {
	if len(m.past) == 0 || m.has(after) {
		return m.linesAfter(after)
	}
	rest := m.past
	if first := m.past[0].ID; after >= first && after < m.checkpoints[0].id {
		rest = m.past[after-first+1:]
	}
	if len(rest) == 0 {
		return m.linesAfter(m.lastEarlyID)
	}
	return rest[:min(len(rest), maxLines)]
}
