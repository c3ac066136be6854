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
	"parking/node/lab/internal/shape"
	"parking/node/member"
)

// maxReplayed bounds a replay's memory. It limits changes times replicas, since every replica may hold every change.
const maxReplayed = 1 << 19

var errManyChanges = errors.New("the histories have too many changes")

// stepTime is the window for grouping consecutive records into one step, such as the changes in one message or gates
// that started together.
const stepTime = 2 * time.Millisecond

// A replay re-executes histories on scratch replicas, so that its events can include each node's resulting state, as a
// [Tracer]'s do.
type replay struct {
	processes map[lot.Host]*replayedProcess
	since     Millis   // earlier changes are applied but not reported
	events    []*Event // unsorted
}

// A replayedProcess is a cursor into one history, and the state built from it so far.
type replayedProcess struct {
	Tracer                                    // holds the scratch replica
	next        func() (history.Record, bool) // iterates over the history
	record      history.Record                // lookahead; Kind is 0 at the end
	now         time.Time                     // the replica's clock: the time of the last record consumed
	made        []crdt.Mutation               // the process's own mutations; made[i] has sequence number i+1
	madeAt      []Millis                      // parallel to made
	at          Millis                        // timestamp for new events; never decreases
	shapes      shape.Index                   // shared by all processes
	heals       shape.HealReader
	vehicles    crdt.Digest
	spaces      lot.Spaces
	skippedAt   Millis // time of the last change skipped because of replay.since; 0 once flushed
	end         string // TurnLeft after a graceful leave
	isRaft      bool
	isSynthetic bool // not a real process, but the author of a loaded lot's entries
	isStepping  bool // keeps changesFor from re-entering step
}

// replayHistories converts histories into unsorted events. Processes not in running are taken to have exited. With
// long histories, changes before since are omitted.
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
	shapes := shape.NewIndex(histories)
	for _, h := range histories {
		next, stop := iter.Pull2(h.Records.All())
		defer stop()
		p := &replayedProcess{
			isRaft:      h.Ledger != replica.DefaultLedger,
			isSynthetic: h.LoadedBy != lot.Host{},
			at:          millis(h.From),
			shapes:      shapes,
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
			if a.Via.IsLocal() {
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

// replayCutoff returns the earliest time after which no history has more than maxPast records.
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

// state returns a snapshot of p without vehicles, gates or membership.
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

// takeStep consumes the next run of similar records written within stepTime.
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

// step replays p's next group of records.
func (r *replay) step(p *replayedProcess) {
	p.isStepping = true
	defer func() { p.isStepping = false }()
	records := p.takeStep()
	first := records[0]
	if first.Kind.IsChange() && first.First != uint64(len(p.made)+1) {
		return // there is a gap in the history
	}
	switch first.Kind {
	case history.Saw:
		var arrived []crdt.Mutation
		for _, record := range records {
			if len(arrived) < maxReplayed { // only a corrupt history, with duplicate arrivals, exceeds this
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
			// The record shows that a mutation was made, but the ledger would ignore an initial value for a setting that
			// already has one.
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

// replayChange applies a recorded change to d. A history.Other record has no payload, so it becomes an exit with no
// plate: a no-op that keeps the sequence numbers aligned.
func replayChange(d *crdt.Document, r *history.Record) crdt.Mutation {
	if r.Kind == history.Entered {
		return d.Enter(r.Real, r.Plate, r.Gate)
	}
	return d.Exit(r.Real, r.Plate, r.Gate)
}

// changesFor returns the mutations that a history.Saw record refers to, first replaying their author far enough to
// produce them. Any that are missing from the author's history are left out.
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
	p.at = max(p.at, author.madeAt[last-1]) // an arrival can't precede the change, even if p's clock is behind
	return author.made[arrival.First-1 : last]
}

// addStep emits an event for an update to p's replica. It lists only entries, exits and settings changed by users.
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
	if a.Via.IsLocal() {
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

// flushSkipped emits one snapshot in place of the changes skipped before r.since.
func (r *replay) flushSkipped(p *replayedProcess) {
	if p.skippedAt > 0 {
		e := p.state()
		e.At = p.skippedAt
		p.skippedAt = 0
		r.add(p, e)
	}
}

// describeRecord converts a record that doesn't affect the replica. It returns nil if the page has no use for it.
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
		if s := p.shapes.Find(r.First, r.Text); s.Kind != shape.Stall {
			return &Event{Kind: KindFault, ID: faultID(r.First), On: new(r.Kind == history.FaultBegan), What: r.Text, shape: &s}
		}
	case history.Member:
		if heal, ok := p.heals.Next(r); ok && len(heal.Targets) > 0 {
			return &Event{Kind: kindHeal, shape: &heal}
		}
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
