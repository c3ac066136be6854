package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/phrase"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/member"
)

// maxReplayed limits the memory for the ledgers of a replay. It is the number of their entries, if no vehicle leaves.
const maxReplayed = 1 << 19

var errManyChanges = errors.New("the histories have too many changes")

// stepTime is the longest time between the first and the last record of one step. A step has the changes of one message,
// or the gates that a process starts together.
const stepTime = 2 * time.Millisecond

// A replay repeats on ledgers of its own what the histories of several processes record. So its events say what each
// node had in its lot, as the events of a Tracer do.
type replay struct {
	processes map[lot.Host]*replayedProcess
	since     Millis   // the replay returns no changes from before this time
	events    []*Event // not sorted
}

// A replayedProcess process has the state that its history has reached in a replay.
type replayedProcess struct {
	Tracer                                    // describes what happens to the ledger
	next        func() (history.Record, bool) // removes the next record from the history, and returns it
	record      history.Record                // the next record; its Kind is 0 after the last one
	now         time.Time                     // when the latest record was written
	made        []crdt.Mutation               // all changes that the process has made so far
	madeAt      []Millis                      // when it made them
	at          Millis                        // the time of the latest event
	vehicles    crdt.Digest                   // a hash of the vehicles in the lot
	spaces      lot.Spaces
	skippedAt   Millis // the time of the latest change, if this was before replay.since
	end         string // TurnLeft if the process has recorded that it left
	isRaft      bool   // the process has a replicated log
	isSynthetic bool   // this is not a process, but the made-up author of entries from a saved lot
	isStepping  bool   // the method step is running
}

// replayHistories returns what the histories record, as events. running has the processes that still run. If the
// histories have many records, events are missing before the time since.
func replayHistories(
	ctx context.Context, histories []history.History, running map[lot.Host]bool,
) (events []*Event, since Millis, err error) {
	changes := 0
	for i := range histories {
		changes += histories[i].Records.Changes()
	}
	if changes*len(histories) > maxReplayed {
		return nil, 0, fmt.Errorf("%w: %d", errManyChanges, changes)
	}
	r := replay{processes: make(map[lot.Host]*replayedProcess), since: replayCutoff(histories)}
	for _, h := range histories {
		next, stop := iter.Pull2(h.Records.All())
		defer stop()
		p := &replayedProcess{
			isRaft:      h.Ledger != replica.DefaultLedger,
			isSynthetic: h.LoadedBy != lot.Host{},
			at:          millis(h.From),
		}
		p.next = func() (history.Record, bool) {
			if _, record, ok := next(); ok {
				return *record, true
			}
			return history.Record{}, false
		}
		p.record, _ = p.next()
		bus := new(event.Bus)
		p.Tracer = Tracer{
			Self:   h.Host,
			Bus:    bus,
			Links:  new(fault.Table),
			Ledger: replica.New(h.Host, 1, func() time.Time { return p.now }, bus),
		}
		bus.Applied.Attach(func(a event.Applied) {
			r.addStep(p, a)
			if a.Way.IsLocal() {
				p.made = append(p.made, a.Mutations...)
				for range a.Mutations {
					p.madeAt = append(p.madeAt, p.at)
				}
			}
		})
		r.processes[h.Host] = p
		if h.Missing == 0 {
			r.add(p, &Event{Kind: KindLife, Turn: TurnStarted, Life: lifeID(h.Host)})
		} else {
			r.add(p, p.state())
		}
	}
	for _, h := range histories {
		p := r.processes[h.Host]
		for p.record.Kind != 0 && ctx.Err() == nil {
			r.step(p)
		}
		r.flushSkipped(p)
		if !running[h.Host] {
			p.at = max(p.at, millis(h.LastSeen))
			r.add(p, &Event{Kind: KindLife, Turn: cmp.Or(p.end, TurnDied), Life: lifeID(h.Host)})
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, 0, err
	}
	return r.events, r.since, nil
}

// replayCutoff returns a time after which at least the latest maxPast records were written.
func replayCutoff(histories []history.History) (since Millis) {
	for _, h := range histories {
		rest := h.Records.Len() - maxPast
		for i, record := range h.Records.All() {
			if i >= rest {
				break
			}
			since = max(since, millis(record.Real))
		}
	}
	return since
}

func (r *replay) add(p *replayedProcess, events ...*Event) {
	for _, e := range events {
		if e != nil && !p.isSynthetic {
			e.At = cmp.Or(e.At, p.at)
			e.Node = cmp.Or(e.Node, p.Self.Node)
			r.events = append(r.events, e)
		}
	}
}

// state returns a snapshot of the process. It lacks the gates and the other members.
func (p *replayedProcess) state() *Event {
	return &Event{Kind: KindSnapshot, From: p.Self.Node, Part: true, Nodes: []NodeState{{
		Name:    p.Self.Node,
		Life:    lifeID(p.Self),
		State:   StateUp,
		Content: contentID(p.vehicles, p.spaces.Total),
		Spaces:  p.spaces.Total,
		Taken:   p.spaces.Taken,
	}}}
}

// takeStep removes the records of the next step from the history.
func (p *replayedProcess) takeStep() (records []history.Record) {
	first := p.record
	for {
		records = append(records, p.record)
		p.now = p.record.Real
		p.at = max(p.at, millis(p.record.Real))
		p.record, _ = p.next()
		bothMovements := isMovement(p.record.Kind) && isMovement(first.Kind)
		isSameKind := p.record.Kind == first.Kind || bothMovements
		if !isSameKind || p.record.Real.Sub(first.Real) > stepTime {
			return records
		}
	}
}

func isMovement(k history.Kind) bool { return k.IsChange() && k != history.Set }

// step repeats the next step of a process.
func (r *replay) step(p *replayedProcess) {
	p.isStepping = true
	defer func() { p.isStepping = false }()
	records := p.takeStep()
	first := records[0]
	if first.Kind.IsChange() && first.First != uint64(len(p.made)+1) {
		return // the history lacks earlier changes
	}
	switch first.Kind {
	case history.Saw:
		var arrived []crdt.Mutation
		for _, record := range records {
			if len(arrived) < maxReplayed { // a valid history does not have more, because it has each change once
				arrived = append(arrived, r.changesFor(p, record)...)
			}
		}
		_ = p.Ledger.Merge(arrived, replica.Delivery{})
	case history.Entered, history.Exited, history.Other:
		p.Ledger.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
			for _, record := range records {
				ms = append(ms, replayChange(d, &record))
			}
			return ms
		})
	case history.Set:
		for _, record := range records {
			// A ledger ignores an initial value if it has a value already. But this process has recorded one.
			value, _ := p.Ledger.Setting(record.Setting.Name)
			record.Setting.Initial = record.Setting.Initial && value == 0
			_, _ = p.Ledger.Record(context.Background(), lot.Request{Settings: []lot.Setting{record.Setting}})
		}
	case history.Ended:
		if first.Text == phrase.Left {
			p.end = TurnLeft
		}
	default:
		var events []*Event
		for _, record := range records {
			if e := p.describeRecord(&record); e != nil {
				events = append(events, e)
			}
		}
		r.add(p, mergeGateEvents(events)...)
	}
}

// replayChange repeats the change that a record describes. The histories do not say what the changes of the kind Other
// did. Each of them becomes an exit without a plate, which changes nothing.
func replayChange(d *crdt.Document, r *history.Record) crdt.Mutation {
	if r.Kind == history.Entered {
		return d.Enter(r.Real, r.Plate, r.Gate)
	}
	return d.Exit(r.Real, r.Plate, r.Gate)
}

// changesFor returns the changes that have arrived at p, as far as the history of their author has them. The author
// first repeats them, if it has not done so yet.
func (r *replay) changesFor(p *replayedProcess, arrival history.Record) []crdt.Mutation {
	author := r.processes[arrival.Host]
	if author == nil {
		return nil
	}
	for author.record.Kind != 0 && !author.isStepping && uint64(len(author.made)) < arrival.Last {
		r.step(author)
	}
	last := min(arrival.Last, uint64(len(author.made)))
	if arrival.First == 0 || arrival.First > last {
		return nil
	}
	p.at = max(p.at, author.madeAt[last-1]) // the clock of p can be behind
	return author.made[arrival.First-1 : last]
}

// addStep adds an event about the vehicles and the settings that a process has changed, or has got from others.
func (r *replay) addStep(p *replayedProcess, a event.Applied) {
	if p.at < r.since {
		p.vehicles = a.Vehicles
		p.spaces = a.Spaces
		p.skippedAt = p.at
		return
	}
	r.flushSkipped(p)
	isNew := p.vehicles != a.Vehicles || p.spaces != a.Spaces
	p.vehicles = a.Vehicles
	p.spaces = a.Spaces
	a.Changes = slices.DeleteFunc(slices.Clone(a.Changes), func(c lot.Change) bool {
		isUserSetting := c.Kind == lot.SettingChanged && !c.Setting.Initial
		return c.Plate == "" && !isUserSetting
	})
	kind := KindMerge
	if a.Way.IsLocal() {
		kind = KindChange
	}
	var e *Event
	switch {
	case len(a.Changes) > maxListed:
		totals := newTotals()
		totals.add(&a, p.at)
		e = totals.describe(kind)
	case len(a.Changes) > 0:
		e = p.stepEvents(&a, kind)[0]
	case isNew:
		e = p.state()
	}
	if e != nil {
		e.By = ""     // histories don't record whose user made a change
		e.Digest = "" // it covers the gate claims, which histories omit
	}
	r.add(p, e)
}

// flushSkipped adds an event with the state after the latest change before r.since.
func (r *replay) flushSkipped(p *replayedProcess) {
	if p.skippedAt > 0 {
		e := p.state()
		e.At = p.skippedAt
		p.skippedAt = 0
		r.add(p, e)
	}
}

// describeRecord returns an event about a record of any other kind, or nil if the page does not show it.
func (p *replayedProcess) describeRecord(r *history.Record) *Event {
	switch r.Kind {
	case history.Refused:
		return p.refusalEvent(event.Refusal{Plate: r.Plate, Gate: r.Gate, Code: r.Code})
	case history.Answered:
		if p.isRaft {
			return failedCommandEvent(event.Command{Plate: r.Plate, Gate: r.Gate, Code: r.Code})
		}
	case history.GateStarted, history.GateStopped:
		transition := event.Stopped
		if r.Kind == history.GateStarted {
			transition = event.Started
		}
		if lot.CheckGate(r.Gate, lot.MaxGates) == nil {
			return p.gateEvent(event.Gate{Gate: r.Gate, Transition: transition})
		}
	case history.FaultBegan, history.FaultEnded:
		if !strings.HasSuffix(r.Text, history.Stalled) {
			return &Event{Kind: KindFault, ID: faultID(r.First), On: new(r.Kind == history.FaultBegan), What: r.Text}
		}
	case history.Member:
		status, reason, _ := strings.Cut(r.Text, " (")
		turns := map[string]event.Transition{
			string(member.Alive):  event.Joined,
			string(member.Failed): event.Lost,
			string(member.Left):   event.Left,
		}
		if turn := turns[status]; turn != "" {
			return &Event{Kind: KindMember, Of: r.Host.Node, Turn: string(turn), Why: strings.TrimSuffix(reason, ")")}
		}
	}
	return nil
}
