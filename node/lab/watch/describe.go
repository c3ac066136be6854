package watch

import (
	"cmp"
	"maps"
	"slices"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/peer"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/lab/fault"
	"parking/node/lab/verdict"
	"parking/node/member"
)

var changeNames = map[lot.ChangeKind]string{
	lot.Entered:        "entry",
	lot.Exited:         "exit",
	lot.SettingChanged: "set",
	lot.Claimed:        "claim",
	lot.Counted:        "count",
}

// describe finalizes b's events for sending and returns them in time order.
func (t *Tracer) describe(b *batch) []*Event {
	events := slices.AppendSeq(b.events, maps.Values(b.latest))
	if b.isAggregated() {
		steps := []string{KindChange, KindMerge, KindLost, KindCopy}
		events = slices.DeleteFunc(events, func(e *Event) bool { return slices.Contains(steps, e.Kind) })
		for kind, totals := range b.totals {
			events = append(events, totals.describe(kind))
		}
	}
	for _, e := range events {
		e.Node = cmp.Or(e.Node, t.Self.Node)
		if e.complete != nil {
			e.complete(e)
			e.complete = nil
		}
	}
	slices.SortStableFunc(events, compareTimes)
	return mergeGateEvents(events)
}

// stepEvents converts one step to a change or merge event. A local change is followed by one KindLost event per peer that
// an injected fault keeps it from reaching.
func (t *Tracer) stepEvents(a *event.Applied, kind string) []*Event {
	e := &Event{Kind: kind, Taken: &a.Spaces.Taken, Spaces: a.Spaces.Total}
	e.Digest = shortDigest(a.Digest)
	e.Content = contentID(a.Vehicles, a.Spaces.Total)
	var dots []string
	for i := range a.Changes {
		c := describeChange(&a.Changes[i])
		dots = append(dots, c.Dot)
		e.Made = append(e.Made, c)
	}
	if kind == KindMerge {
		e.Lane = string(a.Via)
		e.From = a.From
		e.Sent = millis(a.Asked)
		e.Dots = dots
		if a.Via == event.Gossip && t.Relay != nil && len(a.Mutations) > 0 {
			dot := a.Mutations[0].Dot
			e.complete = func(e *Event) { e.Via = t.Relay(dot) }
		}
		return []*Event{e}
	}
	e.By = string(a.Via)
	events := []*Event{e}
	if t.Group != nil {
		return events // the Raft leader retransmits, so a fault only delays changes
	}
	for to, id := range blockedReceivers(t.Self.Node, t.Links.Faults()) {
		events = append(events, &Event{Kind: KindLost, To: to, Dots: dots, Fault: id})
	}
	return events
}

func gossipEvent(c member.Copy) *Event {
	ms, _ := crdt.Decode(c.Payload) // not all gossip carries mutations
	if len(ms) == 0 {
		return nil
	}
	return &Event{
		Kind:     KindCopy,
		Lane:     string(event.Gossip),
		Dots:     dotsOf(ms),
		complete: func(e *Event) { e.From = c.From() },
	}
}

func fanoutEvent(m event.Merged) *Event {
	if m.Via != event.Fanout || len(m.Changes) > maxChanges {
		return nil
	}
	return &Event{Kind: KindCopy, Lane: string(m.Via), From: m.From, Dots: dotsOf(m.Changes)}
}

func dotsOf(ms []crdt.Mutation) (dots []string) {
	for _, m := range ms {
		dots = append(dots, DotID(lot.ChangeID{Host: m.Dot.Replica.Host(), Seq: m.Dot.Seq}))
	}
	return dots
}

func describeChange(c *lot.Change) LotChange {
	made := LotChange{
		Dot:        DotID(c.ChangeID),
		What:       changeNames[c.Kind],
		Plate:      c.Plate,
		Gate:       c.Gate,
		Key:        c.Setting.Name,
		Value:      c.Setting.Value,
		Overtaken:  c.Overtaken,
		Supersedes: []string{},
	}
	if c.Plate != "" {
		made.At = millis(c.At)
	}
	for _, id := range c.Supersedes {
		made.Supersedes = append(made.Supersedes, DotID(id))
	}
	return made
}

// blockedReceivers returns the peers that the named node can't push to, each with the first fault responsible.
//
// The tracer doesn't know which peers gossip picked, so the page shows a loss on every blocked link, used or not.
func blockedReceivers(from string, faults []fault.Fault) map[string]FaultID {
	nodes := make(map[string]FaultID)
	for _, f := range faults {
		for l, effect := range f.Links {
			_, known := nodes[l.To]
			if known || l.From != from {
				continue
			}
			if effect.Stops() || effect.DropPushes {
				nodes[l.To] = faultID(f.ID)
			}
		}
	}
	return nodes
}

func (t *Tracer) gateEvent(g event.Gate) *Event {
	if g.Transition == event.Crashed {
		return nil // the supervisor restarts it immediately
	}
	e := &Event{Kind: KindGate, Gates: []lot.GateID{g.Gate}, On: new(g.Transition == event.Started)}
	// The winning claim records why the gate runs here. Bus listeners must not block, but Layout is lock-free.
	if claims := t.Ledger.Layout().Claims[g.Gate]; *e.On && len(claims) > 0 {
		e.Why = slices.MaxFunc(claims, lot.Claim.Compare).Reason
	}
	return e
}

func (t *Tracer) refusalEvent(r event.Refusal) *Event {
	if r.Code == lot.Unreachable && r.For == t.Self.Node {
		return nil // would duplicate failedCommandEvent
	}
	return &Event{Kind: KindRefused, Plate: r.Plate, Gate: r.Gate, Why: string(r.Code), For: r.For}
}

// failedCommandEvent reports an entry or exit that failed with Unreachable or Unknown. The ledger emits an
// [event.Refusal] for every other failure.
func failedCommandEvent(c event.Command) *Event {
	isUnavailable := c.Code == lot.Unreachable || c.Code == lot.Unknown
	if c.Plate == "" || !isUnavailable {
		return nil
	}
	return &Event{Kind: KindRefused, Plate: c.Plate, Gate: c.Gate, Why: string(c.Code)}
}

func typedEvent(typed news.Typed) *Event {
	return &Event{
		Kind:   KindCommand,
		Sent:   millis(typed.Began),
		Line:   peer.ClipLine(typed.Line),
		OK:     new(!typed.Failed),
		Answer: typed.Answer,
	}
}

func verdictEvent(r verdict.Report) *Event {
	e := &Event{Kind: KindVerdict, Outcome: r.Outcome, Began: millis(r.Began)}
	for _, c := range r.Checks {
		e.Checks = append(e.Checks, Check{Name: c.Name, Word: c.Word, Level: c.Worst(), Text: c.Text})
	}
	return e
}

func (t *Tracer) leavingEvent(event.Leaving) *Event {
	return &Event{Kind: KindLife, Turn: TurnLeaving, Life: lifeID(t.Self)}
}

// mergeGateEvents coalesces consecutive gate events with the same On and Why.
func mergeGateEvents(events []*Event) (joined []*Event) {
	for _, e := range events {
		if e.Kind == KindGate && len(joined) > 0 {
			last := joined[len(joined)-1]
			if last.Kind == KindGate && *last.On == *e.On && last.Why == e.Why {
				last.Gates = append(last.Gates, e.Gates...)
				continue
			}
		}
		joined = append(joined, e)
	}
	return joined
}
