package story

import (
	"iter"
	"slices"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

// readTimeline returns the processes in the order of their starts, and all their records in the order of their times.
func readTimeline(histories []history.History, running map[lot.Host]bool) (all []*process, timeline []*record, err error) {
	byHost := make(map[lot.Host]*process)
	changes := make(changeIndex)
	for _, h := range histories {
		if h.LoadedBy != (lot.Host{}) {
			continue
		}
		p := &process{Host: h.Host, ledgerKind: h.Ledger}
		p.add(history.Record{Kind: history.Began, Real: h.From})
		p.addAll(h, changes)
		if p.end == nil && !running[h.Host] {
			p.end = &record{Record: history.Record{Kind: history.Ended, Real: h.LastSeen}, by: p}
		}
		byHost[h.Host] = p
		all = append(all, p)
	}
	for _, h := range histories {
		if p := byHost[h.LoadedBy]; p != nil { // a script cannot load these entries, so it types them
			p.addAll(h, changes)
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

// changeIndex has the record of each change, from the history of the process that made it.
type changeIndex map[lot.ChangeID]*record

// referencedBy yields the changes that an arrival or an answer names. It yields nil for a change that no history has.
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

// attributeChanges connects the changes that the user of p has caused with their commands. It returns an error if p knows
// of a change that is missing in all histories.
func (m changeIndex) attributeChanges(p *process) error {
	for _, r := range p.records {
		for c := range m.referencedBy(r) {
			if c == nil {
				return errMissing(r.Host.Node)
			}
			if r.Kind == history.Answered {
				c.by = p
				c.Text = r.Text
				c.Code = r.Code
				c.Need = r.Need
				c.Received = r.Received
			}
		}
	}
	return nil
}

// alignClocks corrects the times of processes whose clocks are behind. A change cannot arrive at a process before
// another process makes it. If the records say that it did, the receiver's clock is behind by at least the difference
// of the two times. With a replicated log, a change can arrive before its maker records it, but not before its command.
func (m changeIndex) alignClocks(all []*process) {
	for range all { // the correction of one process can make others necessary in the next round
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

// backdateToFirstApply brings the changes of a replicated log into the order of the log: each counts from the moment at which
// the first replica has carried it out.
func (m changeIndex) backdateToFirstApply(p *process) {
	for _, r := range p.records {
		for c := range m.referencedBy(r) {
			if p.usesRaft() && r.Real.Before(c.Real) && r.Real.After(c.Received) {
				c.Real = r.Real
			}
		}
	}
}

// adjustEndTime puts the end of a process behind its last command. A paused process shows no sign of life, so its death counts
// from the moment at which another node has noticed it.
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

// numberChanges numbers the changes of users. It returns an error if the users have typed too many commands.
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

// noteArrivals notes which changes had reached p at each of its own changes, and at the end.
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
