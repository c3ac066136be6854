package watch

import (
	"context"
	"maps"
	"runtime"
	"slices"

	"parking/lot"
	"parking/node/event"
	"parking/node/lab/history"
)

// maxPast is the largest number of events from the time before a hub began to follow the nodes.
const maxPast = 10_000

// A hub reserves reservedPastIDs line numbers for the past. These are more than the past can need.
const reservedPastIDs = 1 << 20

// loadPast adds the events from before the hub began to follow the nodes.
func (h *Hub) loadPast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pastTimeout)
	defer cancel()
	var past []*Event
	var since Millis
	if h.Past != nil {
		defer runtime.GC() // otherwise the memory for the histories could stay in use for minutes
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
		past = append(past, lifeEvents(h.merger.checkpoints[0].snapshot)...)
		past = describePast(h.From, past, since)
	}
	h.merger.setPast(past)
	h.hasPast = true
}

// A clusterState is the state of the cluster at some time in the past. It begins empty, and apply updates it event by event.
type clusterState struct {
	nodes      map[string]*NodeState   // the running nodes
	owners     map[lot.GateID]string   // the node that started each gate last
	departures map[[2]string]string    // how the second node has ended, as the first one has recorded it: "larry failed"
	faults     map[FaultID]*FaultState // the faults in force
}

// describePast returns a snapshot of an earlier moment, and the events after it. all has the events of the histories.
// The moment is since or later, because earlier events may be missing.
func describePast(from string, all []*Event, since Millis) []*Event {
	slices.SortStableFunc(all, compareTimes)
	c := clusterState{
		nodes:      make(map[string]*NodeState),
		owners:     make(map[lot.GateID]string),
		departures: make(map[[2]string]string),
		faults:     make(map[FaultID]*FaultState),
	}
	var past []*Event
	for i, e := range all {
		if len(past) == 0 && i >= len(all)-maxPast && e.At >= since {
			past = append(past, c.snapshot(from, e.At))
		}
		isNew := c.apply(e)
		if isNew && len(past) > 0 {
			past = append(past, e)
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
		n.Since = at // the snapshot lists no vehicles
		e.Nodes = append(e.Nodes, n)
	}
	for _, f := range c.faults {
		e.Faults = append(e.Faults, *f)
	}
	return e
}

// apply updates the moment, and adds to the event what the history of one process does not say. It returns false if the
// event is not new, because several processes have recorded it.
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

// applyFault finds out which links a fault cuts. If the fault stops a process, the event becomes one about its node.
func (c *clusterState) applyFault(e *Event) (isNew bool) {
	f := c.faults[e.ID]
	wasActive := f != nil
	if *e.On == wasActive {
		return false
	}
	if f == nil {
		f = c.newFault(e.ID, e.What)
		c.faults[e.ID] = f
	} else {
		delete(c.faults, e.ID)
	}
	if f.Pauses == "" {
		e.What = f.What
		e.Cut = f.Cut
		return true
	}
	n := c.nodes[f.Pauses]
	if n == nil {
		return false // the process has died during the pause
	}
	turn := TurnResumed
	if *e.On {
		turn = TurnPaused
	}
	n.State = stateAfter[turn]
	*e = Event{Kind: KindLife, At: e.At, Node: n.Name, Turn: turn}
	return true
}

func (c *clusterState) newFault(id FaultID, what string) *FaultState {
	parsed := history.ReadFault(what)
	state := &FaultState{ID: id, What: what, Cut: []string{}}
	if parsed.Name == "pause" {
		state.Pauses = parsed.Target
		return state
	}
	for from := range c.nodes {
		for to := range c.nodes {
			if !parsed.IsCut || !parsed.Separates(from, to) {
				continue
			}
			if !parsed.IsOneWay || parsed.Sides[0] == from {
				state.Cut = append(state.Cut, from+">"+to)
			}
		}
	}
	slices.Sort(state.Cut)
	return state
}

// lifeEvents returns an event for each node of a snapshot that does not run, or that the hub does not hear.
func lifeEvents(snapshot *Event) (events []*Event) {
	turns := map[string]string{StatePaused: TurnPaused, StateUnheard: TurnSilent, StateDead: TurnDied}
	for _, n := range snapshot.Nodes {
		if turn := turns[n.State]; turn != "" {
			events = append(events, &Event{Kind: KindLife, At: snapshot.At, Node: n.Name, Turn: turn, Life: n.Life, Why: n.Why})
		}
	}
	return events
}

// setPast stores what happened before the log began. It adds the events that the first snapshot of the log contains.
func (m *merger) setPast(events []*Event) {
	early := m.early
	m.early = nil
	if len(events) == 0 || len(m.checkpoints) != 1 { // so much has happened meanwhile that the log has another start
		return
	}
	events = append(events, early...)
	slices.SortStableFunc(events, compareTimes)
	first := m.checkpoints[0].id - uint64(len(events))
	for i, e := range events {
		m.past = append(m.past, Line{first + uint64(i), e.encode()})
	}
}

// linesWithPast is like linesAfter, but a new reader begins with the past. The numbers of these lines end before the
// number of the first start.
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
