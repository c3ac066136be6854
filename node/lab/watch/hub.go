package watch

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/node/core/wait"
	"parking/node/event"
	"parking/node/lab/history"
)

const (
	// reorderWindow is how long a hub holds each event back, so that it can sort the events of all nodes.
	reorderWindow = 150 * time.Millisecond
	// releaseInterval is the interval at which a hub looks for new nodes, and for events that it has held back long
	// enough.
	releaseInterval = 20 * time.Millisecond
	// idleTimeout is how long a hub keeps working after its last reader has gone. A browser that reloads the page comes
	// back within this time.
	idleTimeout = 10 * time.Second
	// firstSnapshotTimeout limits the time that the first reader waits until all nodes have answered.
	firstSnapshotTimeout = time.Second
	// pastTimeout limits the time that a reader waits for the events from before the hub began to follow the nodes.
	pastTimeout = 800 * time.Millisecond
)

// A Hub follows all nodes of a cluster and merges their events into one stream. It works only while it has readers.
type Hub struct {
	From    string          // the name of the process that serves the page
	Sources func() []Source // the nodes to follow; while the hub has readers, it calls Sources every releaseInterval
	// Changed returns a channel that closes when Sources may return other nodes. The hub then calls Sources at once.
	// Changed may be nil.
	Changed func() <-chan struct{}
	// Past returns the histories of the nodes, and the processes that still run. The hub calls it once when it begins to
	// follow the nodes. If Past is nil, the hub has no events from before.
	Past func(ctx context.Context) ([]history.History, map[lot.Host]bool)
	Log  *slog.Logger

	readerJoined   wait.Signal // sent when a reader joins
	detailsChanged wait.Signal // sent when hasDetails changes

	mu        sync.Mutex
	readers   int
	idleSince time.Time             // when the last reader left
	began     time.Time             // when the hub began to follow the nodes
	nodes     map[string]*NodeState // the name, the process and the state of each node; Life is "" if no process runs
	opened    time.Time             // when the first snapshot was complete
	hasPast   bool                  // the merger has the past
	awaited   map[string]bool       // the processes that have not sent the hub a snapshot yet, such as "larry/3f9ac201"
	slide     *Slide                // the latest slide; nil if this process plays no session
	merger    merger

	detailReaders int  // the readers that want details: see details.go
	hasDetails    bool // they do, or the slide has a subject
}

// Run follows the nodes whenever there are readers, until ctx ends.
func (h *Hub) Run(ctx context.Context) {
	for ctx.Err() == nil {
		joined := h.readerJoined.Next()
		if !h.closeIfIdle(time.Now()) {
			h.followAll(ctx)
			continue
		}
		wait.Until(ctx, joined)
	}
}

// closeIfIdle closes the stream if the hub has had no reader for a while, and reports whether it did so. The next
// reader then waits until the hub follows the nodes again, and gets none of the old events.
func (h *Hub) closeIfIdle(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.readers > 0 || now.Sub(h.idleSince) < idleTimeout {
		return false
	}
	h.merger.isOpen = false
	return true
}

// followAll follows all nodes until ctx ends or nobody wants the events any more.
func (h *Hub) followAll(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var followers sync.WaitGroup
	defer h.reset(time.Now()) // an idle hub keeps no events in memory
	defer followers.Wait()
	defer cancel()
	h.reset(time.Now())
	followed := make(map[lot.Host]bool)
	tick := time.NewTicker(releaseInterval)
	defer tick.Stop()
	for {
		var changed <-chan struct{}
		if h.Changed != nil {
			changed = h.Changed()
		}
		for _, s := range h.Sources() {
			if !followed[s.Host] {
				followed[s.Host] = true
				h.awaitSnapshot(s.Host)
				followers.Go(func() { h.follow(ctx, s) })
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case now := <-tick.C:
			if h.closeIfIdle(now) {
				return
			}
			justOpened := h.releaseEvents(now)
			if justOpened {
				followers.Go(func() { h.loadPast(ctx) })
			}
		}
	}
}

// reset forgets all events.
func (h *Hub) reset(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.began = now
	h.nodes = make(map[string]*NodeState)
	h.awaited = make(map[string]bool)
	h.hasPast = false
	// A browser that reconnects sends the number of its last event, which may come from an earlier process at the same
	// address. So this process must use higher numbers. The time in microseconds is high enough, because no process
	// sends a million events per second. The lines of the past get the numbers just before the first start.
	h.merger = newMerger(max(h.merger.lastID, uint64(now.UnixMicro())) + reservedPastIDs)
}

// awaitSnapshot records that the hub needs a snapshot of a process. The first snapshot for the readers waits until the
// process has sent its own. If the process does not answer in time, the readers see its node as unheard.
func (h *Hub) awaitSnapshot(host lot.Host) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.nodes[host.Node] == nil {
		h.nodes[host.Node] = &NodeState{Name: host.Node, State: StateUnheard, Gates: []lot.GateID{}, Sees: []string{}}
	}
	h.awaited[lifeID(host)] = true
}

// isAwaited reports whether the hub still needs a snapshot of a process.
func (h *Hub) isAwaited(host lot.Host) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.awaited[lifeID(host)]
}

// releaseEvents gives the readers the events that the hub has held back long enough. The readers get nothing until all
// nodes have answered, or until firstSnapshotTimeout has passed. Then they get the first snapshot, and the events after
// it. releaseEvents reports whether the first snapshot has just been completed.
func (h *Hub) releaseEvents(now time.Time) (justOpened bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.merger.isOpen:
		h.merger.release(millis(now.Add(-reorderWindow)))
		if h.merger.sizeSinceCheckpoint > maxLogSize/2 {
			h.merger.addCheckpoint(h.describeNodes())
			for _, n := range h.nodes {
				if n.Life != "" {
					h.awaited[n.Life] = true
				}
			}
		}
	case len(h.awaited) == 0 || len(h.merger.held) > maxHeld || now.Sub(h.began) > firstSnapshotTimeout:
		h.merger.open(h.describeNodes(), millis(now))
		h.opened = now
		return true
	}
	return false
}

// describeNodes returns a snapshot with the names, the processes and the states of the nodes. The nodes' own snapshots
// add the rest later.
func (h *Hub) describeNodes() *Event {
	e := &Event{
		Kind:   KindSnapshot,
		From:   h.From,
		Nodes:  []NodeState{},
		Lots:   make(map[string][]LotChange),
		Faults: []FaultState{},
		Slide:  h.slide,
	}
	for _, name := range slices.Sorted(maps.Keys(h.nodes)) {
		e.Nodes = append(e.Nodes, *h.nodes[name])
	}
	return e
}

// Join adds a reader. The caller must call leave when the reader has gone.
func (h *Hub) Join() (leave func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.readers++
	h.readerJoined.Send()
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.readers--
		h.idleSince = time.Now()
	}
}

// Read returns the next lines after the line with the given number, at most maxLines. It blocks until there is at least
// one. If the hub does not have that line any more, the result begins with a snapshot. The caller must call Join first.
func (h *Hub) Read(ctx context.Context, after uint64) ([]Line, error) {
	return h.read(ctx, func() []Line { return h.merger.linesAfter(after) })
}

// ReadWithPast is like Read, but the result does not begin with the present state. It begins with the state at an
// earlier moment and the events since then, as far as the nodes have recorded them.
// A partial snapshot of each node then brings the reader up to date.
func (h *Hub) ReadWithPast(ctx context.Context, after uint64) ([]Line, error) {
	return h.read(ctx, func() []Line {
		if !h.hasPast && !h.merger.has(after) && time.Since(h.opened) < pastTimeout {
			return nil
		}
		return h.merger.linesWithPast(after)
	})
}

// read blocks until next returns lines, and returns them.
func (h *Hub) read(ctx context.Context, next func() []Line) ([]Line, error) {
	for {
		h.mu.Lock()
		lines := next()
		h.mu.Unlock()
		if len(lines) > 0 {
			return lines, nil
		}
		if !wait.For(ctx, releaseInterval) {
			return nil, ctx.Err()
		}
	}
}

// addEvents gives the merger the events that a process has sent.
func (h *Hub) addEvents(host lot.Host, events []*Event, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if n := h.nodes[host.Node]; n.State == StateUnheard && n.Life == lifeID(host) {
		h.holdLifeEvent(&Event{Kind: KindLife, At: millis(now), Node: host.Node, Turn: TurnHeard, Life: n.Life})
	}
	if !h.hasDetails {
		events = dropDetails(events)
	}
	for _, e := range events {
		if h.nodes[e.Node] == nil || !slices.Contains(knownKinds, e.Kind) {
			continue // this hub does not know the kind of the event, or the node
		}
		e.At = min(e.At, millis(now)) // the clock of the other host can be slightly ahead
		switch e.Kind {
		case KindSnapshot:
			delete(h.awaited, lifeID(host))
			h.updateProcess(&e.Nodes[0], e.At)
			if !h.merger.isOpen {
				h.nodes[e.Node].heardSince = e.At
			}
		case KindLife:
			h.holdLifeEvent(e)
			continue
		case KindMember:
			if e.Turn == string(event.Left) && h.nodes[e.Of] != nil {
				h.nodes[e.Of].isLeaving = true
			}
		}
		h.merger.hold(e)
	}
}

// updateProcess records which process of a node runs. If this is a new process, updateProcess adds an event for the end
// of the former process, unless the hub has noticed the end already. It also adds an event for the start of the new
// process, unless the process started before the hub began to follow the nodes.
func (h *Hub) updateProcess(n *NodeState, at Millis) {
	known := h.nodes[n.Name]
	if known.Life == n.Life {
		return
	}
	known.isLeaving = false
	started := min(n.Started, at)
	if known.Life != "" {
		h.holdLifeEvent(&Event{Kind: KindLife, At: started, Node: n.Name, Turn: TurnDied, Life: known.Life})
	}
	if n.Started > millis(h.began) {
		h.holdLifeEvent(&Event{Kind: KindLife, At: started, Node: n.Name, Turn: TurnStarted, Life: n.Life, Spaces: n.Spaces})
	}
	known.Life = n.Life
	known.Started = n.Started
	known.State = StateUp
	known.Why = ""
}

// addLife adds an event that no node has reported, but the hub itself has noticed, such as the death of a process.
func (h *Hub) addLife(host lot.Host, turn, why string, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.awaited, lifeID(host))
	known := h.nodes[host.Node]
	if known.Life != "" && known.Life != lifeID(host) {
		return // a later process of this node runs already
	}
	alreadyReported := known.State == StateUnheard && known.Why == why
	switch {
	case turn == TurnDied && known.isLeaving:
		turn = TurnLeft
	case turn == TurnSilent && (known.State == StatePaused || alreadyReported):
		return // the readers know why the node does not answer
	}
	h.holdLifeEvent(&Event{Kind: KindLife, At: millis(at), Node: host.Node, Turn: turn, Life: lifeID(host), Why: why})
}

// stateAfter maps the values of Turn to the state of the node after the event. It lacks TurnLeaving, which does not
// change the state.
var stateAfter = map[string]string{
	TurnStarted: StateUp,
	TurnResumed: StateUp,
	TurnHeard:   StateUp,
	TurnPaused:  StatePaused,
	TurnSilent:  StateUnheard,
	TurnDied:    StateDead,
	TurnLeft:    StateDead,
}

// holdLifeEvent records the state of a node after an event of the kind KindLife, and gives the event to the merger.
// Before the first snapshot, it only records the state, because this snapshot will contain it.
func (h *Hub) holdLifeEvent(e *Event) {
	n := h.nodes[e.Node]
	switch state := stateAfter[e.Turn]; state {
	case "":
		n.isLeaving = true
	case StateDead:
		n.State = state
		n.Why = ""
		n.Life = ""
	default:
		n.State = state
		n.Why = e.Why
	}
	if h.merger.isOpen {
		h.merger.hold(e)
	}
}
