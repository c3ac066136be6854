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
		if past, since, err = replayHistories(ctx, histories, running); err != nil {
			h.Log.Info("the live page begins with the present, because there are too many changes", "err", err)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	past = slices.DeleteFunc(past, func(e *Event) bool {
		n := h.nodes[e.Node]
		return e.At > millis(h.opened) || n != nil && n.heardSince > 0 && e.At > n.heardSince
	})
	if len(past) > 0 {
		past = describePast(h.From, append(past, lifeEvents(h.merger.checkpoints[0].snapshot)...), since)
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
	m := clusterState{make(map[string]*NodeState), make(map[lot.GateID]string), make(map[[2]string]string), make(map[FaultID]*FaultState)}
	var past []*Event
	for i, e := range all {
		if len(past) == 0 && i >= len(all)-maxPast && e.At >= since {
			past = append(past, m.snapshot(from, e.At))
		}
		if m.apply(e) && len(past) > 0 {
			past = append(past, e)
		}
	}
	return past
}

func (m *clusterState) snapshot(from string, at Millis) *Event {
	e := &Event{Kind: KindSnapshot, At: at, From: from, Nodes: []NodeState{}, Lots: make(map[string][]LotChange), Faults: []FaultState{}}
	for _, name := range slices.Sorted(maps.Keys(m.nodes)) {
		n := *m.nodes[name]
		n.Since = at // the snapshot lists no vehicles
		e.Nodes = append(e.Nodes, n)
	}
	for _, f := range m.faults {
		e.Faults = append(e.Faults, *f)
	}
	return e
}

// apply updates the moment, and adds to the event what the history of one process does not say. It returns false if the
// event is not new, because several processes have recorded it.
func (m *clusterState) apply(e *Event) (isNew bool) {
	n := m.nodes[e.Node]
	if n == nil && e.Kind == KindLife && e.Turn != TurnStarted {
		return false
	}
	if n == nil || e.Turn == TurnStarted {
		n = &NodeState{Name: e.Node, State: StateUp, Gates: []lot.GateID{}, Sees: []string{}}
		m.nodes[e.Node] = n
	}
	switch e.Kind {
	case KindLife:
		switch state := stateAfter[e.Turn]; {
		case e.Turn == TurnStarted:
			n.Life, n.Started = e.Life, e.At
		case state == n.State || e.Life != "" && e.Life != n.Life:
			return false
		case state == StateDead:
			delete(m.nodes, e.Node)
		default:
			n.State = state
		}
	case KindSnapshot:
		now := &e.Nodes[0]
		now.Gates, now.Sees, now.Started = n.Gates, n.Sees, n.Started
		*n = *now
	case KindChange, KindMerge:
		n.Content, n.Taken, n.Spaces = e.Content, *e.Taken, e.Spaces
	case KindMember:
		n.Sees = slices.DeleteFunc(slices.Clone(n.Sees), func(name string) bool { return name == e.Of })
		if e.Turn == string(event.Joined) {
			n.Sees = append(n.Sees, e.Of)
		} else {
			m.departures[[2]string{e.Node, e.Of}] = e.Of + " " + e.Turn
		}
	case KindGate:
		n.Gates = slices.DeleteFunc(slices.Clone(n.Gates), func(g lot.GateID) bool { return slices.Contains(e.Gates, g) })
		if *e.On {
			n.Gates = append(n.Gates, e.Gates...)
			if owner := m.owners[e.Gates[0]]; !slices.Contains(n.Sees, owner) {
				e.Why = m.departures[[2]string{e.Node, owner}]
			}
			for _, g := range e.Gates {
				m.owners[g] = e.Node
			}
		}
	case KindFault:
		return m.applyFault(e)
	}
	return true
}

// applyFault finds out which links a fault cuts. If the fault stops a process, the event becomes one about its node.
func (m *clusterState) applyFault(e *Event) (isNew bool) {
	f := m.faults[e.ID]
	if *e.On == (f != nil) {
		return false
	}
	if f == nil {
		f = m.newFault(e.ID, e.What)
		m.faults[e.ID] = f
	} else {
		delete(m.faults, e.ID)
	}
	if f.Pauses == "" {
		e.What, e.Cut = f.What, f.Cut
		return true
	}
	n := m.nodes[f.Pauses]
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

func (m *clusterState) newFault(id FaultID, what string) *FaultState {
	read, state := history.ReadFault(what), &FaultState{ID: id, What: what, Cut: []string{}}
	if read.Name == "pause" {
		state.Pauses = read.Target
		return state
	}
	for from := range m.nodes {
		for to := range m.nodes {
			if read.IsCut && read.Separates(from, to) && (!read.IsOneWay || read.Sides[0] == from) {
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
