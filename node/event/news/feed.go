package news

import (
	"cmp"
	"sync"
	"time"

	"parking/lot"
	"parking/node/event"
)

// A Kind says what an Event describes.
type Kind uint8

// The kinds of events, and the fields of Event that each kind sets.
const (
	NodeJoined    Kind = iota + 1 // sets Node, and Count to the number of live nodes
	NodeLeft                      // sets Node, and Count to the number of live nodes
	NodeFailed                    // sets Node, Reason, and Count to the number of live nodes
	VehicleCame                   // sets Node, Plate, Parked and Gate
	VehicleLeft                   // sets Node, Plate and Parked, and Gate if the user named a gate
	GatesRun                      // sets Node, Gates, and either Reason or From
	GatesClosed                   // sets Gates and Reason
	GatesSplit                    // sets Gates
	GateCrashed                   // sets Gate and Reason
	SettingSet                    // sets Node, Reason to the name of the setting, and Count to its value
	StateJoined                   // sets Count and Gone to the numbers of added and removed vehicles
	LotOver                       // sets Count to the number of vehicles without a space
	Notice                        // sets Reason to the text
	FaultInjected                 // sets Node to the node whose user injected the fault, and Reason to the fault
	FaultHealed                   // sets Reason to the fault, and Node if a user of that node healed the fault
	LeaderElected                 // sets Node, and Count to the term
)

// An Event is something that happened in the cluster, in a form that is ready to show to users.
type Event struct {
	At     time.Time
	Kind   Kind
	Node   string
	Here   bool   // whether Node is this node
	Own    bool   // whether a local user caused it, and so has already seen the result
	From   string // the gates' previous owner, if Node wrongly believed that it had failed
	Yours  bool   // whether From is this node
	Plate  lot.Plate
	Parked bool // whether Plate is in this node's lot afterwards; under crdt, an entry survives a concurrent exit
	Gate   lot.GateID
	Gates  []lot.GateID
	Reason string
	Hint   string // what the user can do to avoid the event
	Count  int
	Gone   int
}

// A Feed converts the events on a node's bus to [Event] values and fans them out to its followers.
type Feed struct {
	bus       *event.Bus
	followers event.Topic[[]Event]
	done      chan struct{} // closed by Close

	mu       sync.Mutex
	inFlight map[lot.Plate]int // outstanding gate requests per plate
	scratch  []Event           // reused by publishApplied
}

// NewFeed returns a Feed that is subscribed to bus.
func NewFeed(bus *event.Bus) *Feed {
	f := &Feed{bus: bus, done: make(chan struct{}), inFlight: make(map[lot.Plate]int)}
	bus.Member.Attach(f.publishMember)
	bus.Applied.Attach(f.publishApplied)
	bus.Gate.Attach(f.publishGate)
	bus.Split.Attach(func(s event.Split) { f.Publish(Event{Kind: GatesSplit, Gates: s.Gates}) })
	bus.Notices.Attach(func(n event.Notice) { f.Publish(Event{Kind: Notice, Reason: n.Text}) })
	event.On[FaultChanged](bus).Attach(f.publishFault)
	event.On[LeaderChanged](bus).Attach(func(l LeaderChanged) {
		f.Publish(Event{Kind: LeaderElected, Node: l.Leader, Count: int(l.Term)})
	})
	return f
}

// Close ends the feed. Followers can still read the events already in their queues.
func (f *Feed) Close() { close(f.done) }

// Publish sends e to every follower. A zero e.At defaults to the current time.
func (f *Feed) Publish(e Event) {
	if e.At.IsZero() {
		e.At = time.Now()
	}
	f.followers.Emit([]Event{e})
}

func (f *Feed) publishMember(m event.MemberChanged) {
	e := Event{Node: m.Host.Node, Count: m.Alive}
	switch m.Transition {
	case event.Joined:
		e.Kind = NodeJoined
	case event.Left:
		e.Kind = NodeLeft
	case event.Lost:
		e.Kind = NodeFailed
		e.Reason = cmp.Or(m.Reason, "no answer")
	default:
		return
	}
	f.Publish(e)
}

func (f *Feed) publishGate(g event.Gate) {
	if g.Transition == event.Crashed {
		f.Publish(Event{Kind: GateCrashed, Gate: g.Gate, Node: f.bus.Self.Node, Here: true, Reason: g.Reason})
	}
}

func (f *Feed) publishFault(c FaultChanged) {
	if !f.bus.IsReady() || c.Replaced {
		return
	}
	e := Event{Kind: FaultInjected, Node: c.By, Reason: c.What, Hint: c.Hint, Own: c.By == f.bus.Self.Node}
	if c.Transition == Healed {
		e.Kind = FaultHealed
		if c.Part != "" {
			e.Reason = c.Part + " of " + e.Reason
		}
		if c.Reason != "" {
			e.Reason = c.Reason + ": " + e.Reason
		}
	}
	f.Publish(e)
}

// publishApplied runs with the replica locked, so it must be cheap.
func (f *Feed) publishApplied(a event.Applied) {
	if !f.bus.IsReady() || !f.followers.HasListeners() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	events := f.scratch[:0]
	if a.Added+a.Removed > 0 {
		events = append(events, Event{At: now, Kind: StateJoined, Count: a.Added, Gone: a.Removed})
	}
	for i := range a.Changes {
		events = f.appendChange(events, &a.Changes[i], a.Via, now)
	}
	if a.Over > 0 {
		events = append(events, Event{At: now, Kind: LotOver, Count: a.Over, Own: a.Via == event.Own})
	}
	f.scratch = events
	f.followers.Emit(events)
}

// appendChange appends the event for c, unless it is of no interest to users. The caller must hold f.mu.
func (f *Feed) appendChange(events []Event, c *lot.Change, via event.Mechanism, at time.Time) []Event {
	e := Event{At: at, Node: c.Host.Node, Here: c.Host == f.bus.Self, Plate: c.Plate, Parked: c.Parked, Gate: c.Gate}
	switch {
	case c.Overtaken:
		return events
	case c.Kind == lot.Entered:
		e.Kind = VehicleCame
	case c.Kind == lot.Exited && c.Plate != "":
		e.Kind = VehicleLeft
	case c.Kind == lot.SettingChanged && !c.Setting.Initial:
		e.Kind = SettingSet
		e.Reason = c.Setting.Name
		e.Count = c.Setting.Value
	default:
		return events
	}
	e.Own = f.isOwn(c.Plate, via)
	return append(events, e)
}

// isOwn reports whether this node's user caused a change to plate. The caller must hold f.mu.
func (f *Feed) isOwn(plate lot.Plate, via event.Mechanism) bool {
	switch via {
	case event.Own, event.Answer:
		return true
	case event.Served:
		return false
	}
	return plate != "" && f.inFlight[plate] > 0
}

// AwaitAnswer registers a local user's gate request for plate p. The caller must call answered once the gate replies.
// Gossip can deliver the change before the reply does, and this lets the feed still recognise it as the user's own.
func (f *Feed) AwaitAnswer(p lot.Plate) (answered func()) {
	add := func(n int) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.inFlight[p] += n
		if f.inFlight[p] == 0 {
			delete(f.inFlight, p)
		}
	}
	add(1)
	return func() { add(-1) }
}
