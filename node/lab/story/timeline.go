package story

import (
	"iter"
	"slices"
	"time"

	"parking/lot"
	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
)

// readTimeline merges the histories into one timeline, corrected for clock skew. It returns the processes in start order.
func readTimeline(histories []history.History, running map[lot.Host]bool) (all []*process, timeline []*record, err error) {
	byHost := make(map[lot.Host]*process)
	changes := make(changeIndex)
	shapes := shape.NewIndex(histories)
	for _, h := range histories {
		if h.LoadedBy != (lot.Host{}) {
			continue
		}
		p := &process{Host: h.Host, ledgerKind: h.Ledger}
		p.add(history.Record{Kind: history.Began, Real: h.From})
		p.addAll(h, changes, shapes)
		if p.end == nil && !running[h.Host] {
			p.end = &record{Record: history.Record{Kind: history.Ended, Real: h.LastSeen}, by: p}
		}
		byHost[h.Host] = p
		all = append(all, p)
	}
	for _, h := range histories {
		if p := byHost[h.LoadedBy]; p != nil { // a script has no saved lot to load, so it types the entries
			p.addAll(h, changes, shapes)
		}
	}
	for _, p := range all {
		if p.end != nil {
			p.records = append(p.records, p.end)
		}
		if err := changes.attributeChanges(p); err != nil {
			return nil, nil, err
		}
	}
	changes.alignClocks(all)
	slices.SortStableFunc(all, func(a, b *process) int { return byTime(a.records[0], b.records[0]) })
	for _, p := range all {
		changes.backdateToFirstApply(p)
		timeline = append(timeline, p.records...)
	}
	slices.SortStableFunc(timeline, byTime)
	for _, p := range all {
		p.adjustEndTime(timeline)
	}
	slices.SortStableFunc(timeline, byTime)
	if err := numberChanges(timeline); err != nil {
		return nil, nil, err
	}
	for _, p := range all {
		changes.noteArrivals(p)
	}
	return all, timeline, nil
}

func byTime(a, b *record) int { return a.Real.Compare(b.Real) }

// A changeIndex maps each change to its record in its author's history.
type changeIndex map[lot.ChangeID]*record

// referencedBy yields the changes that a Saw or Answered record refers to, with nil for any that aren't indexed.
func (m changeIndex) referencedBy(r *record) iter.Seq[*record] {
	return func(yield func(*record) bool) {
		madeChanges := r.Kind == history.Answered && r.First != 0
		if r.Kind != history.Saw && !madeChanges {
			return
		}
		for seq := r.First; seq <= r.Last; seq++ {
			if !yield(m[lot.ChangeID{Host: r.Host, Seq: seq}]) {
				return
			}
		}
	}
}

// attributeChanges links each command typed at p to its changes, which another node's gate may have made. It fails if
// p refers to a change that is in no history.
func (m changeIndex) attributeChanges(p *process) error {
	for _, r := range p.records {
		for c := range m.referencedBy(r) {
			if c == nil {
				return errMissing(r.Host.Node)
			}
			if r.Kind == history.Answered {
				c.by = p
				c.isAnswered = true
				c.Text = r.Text
				c.Code = r.Code
				c.Need = r.Need
				c.Received = r.Received
			}
		}
	}
	return nil
}

// alignClocks shifts each process's timestamps forward to restore causality: if a change seems to arrive before it was
// made, the receiver's clock is behind by at least the difference. Under Raft, another replica may apply a change
// before its author does, so the bound is the time of the command instead.
func (m changeIndex) alignClocks(all []*process) {
	for range all { // shifting one process can force others to shift in the next pass
		for _, p := range all {
			late := time.Duration(0)
			for _, r := range p.records {
				if r.Kind != history.Saw {
					continue
				}
				c := m[lot.ChangeID{Host: r.Host, Seq: r.First}]
				if p.usesRaft() {
					late = max(late, c.Received.Sub(r.Real))
				} else {
					late = max(late, c.Real.Sub(r.Real))
				}
			}
			for _, r := range p.records {
				r.Real = r.Real.Add(late)
				r.Received = r.Received.Add(late)
			}
		}
	}
}

// backdateToFirstApply moves each Raft change back to when p applied it, if that was earlier. Doing so for every process
// puts the changes in log order.
func (m changeIndex) backdateToFirstApply(p *process) {
	for _, r := range p.records {
		for c := range m.referencedBy(r) {
			if p.usesRaft() && r.Real.Before(c.Real) && r.Real.After(c.Received) {
				c.Real = r.Real
			}
		}
	}
}

// adjustEndTime moves p's exit after its last command. A process that died while paused was last seen before the pause,
// so its exit moves to when another node noticed.
func (p *process) adjustEndTime(timeline []*record) {
	if p.end == nil {
		return
	}
	crashed := p.end.Text == ""
	last := p.end.Real
	for _, r := range timeline {
		switch {
		case r.Real.Before(p.end.Real):
		case r.Kind == history.Began && r.by != p && r.by.Node == p.Node:
			p.end.Real = last
			return
		case r.by == p && (r.isTypedChange() || r.isFailure()):
			last = r.Real.Add(time.Nanosecond)
		case crashed && r.pauses(p.Node) && r.Kind == history.FaultBegan:
			last = r.Real.Add(time.Nanosecond)
		case crashed && r.pauses(p.Node):
			last = r.Real.Add(-time.Nanosecond)
		}
	}
	p.end.Real = last
}

// numberChanges assigns each command its index, and enforces maxCommands.
func numberChanges(timeline []*record) error {
	count := 0
	for _, r := range timeline {
		if r.isTypedChange() || r.isFailure() {
			r.index = count
			count++
		}
	}
	if count > maxCommands {
		return errTooLong
	}
	return nil
}

// noteArrivals fills in the saw sets of p and its changes.
func (m changeIndex) noteArrivals(p *process) {
	for _, r := range p.records {
		if r.isTypedChange() {
			r.saw = p.saw
			p.saw.add(r)
		}
		for c := range m.referencedBy(r) {
			if r.Kind == history.Saw && c.isTypedChange() {
				p.saw.add(c)
			}
		}
	}
}
