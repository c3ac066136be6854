package verdict

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"parking/node/lab/history"
)

// change returns the process's change with this sequence number, or nil if the histories lack the change.
func (p *process) change(seq uint64) *changeRecord {
	if p == nil || len(p.changes) == 0 {
		return nil
	}
	first := p.changes[0].seq
	if seq < first || seq-first >= uint64(len(p.changes)) {
		return nil
	}
	return &p.changes[seq-first]
}

// arrival returns the place in this process's history at which a change by the process origin arrived. If the
// change never arrived, arrival returns neverSeen.
func (p *process) arrival(origin *process, seq uint64) int32 {
	all := p.arrivals[origin]
	i := sort.Search(len(all), func(i int) bool { return all[i].First > seq }) - 1
	if i < 0 || all[i].Last < seq {
		return neverSeen
	}
	return all[i].index
}

// seenAt returns the place in this process's history at which the process made a change, or first saw the change.
// If the process did neither, seenAt returns neverSeen.
func (p *process) seenAt(c *changeRecord) int32 {
	if p == c.process {
		return c.index
	}
	return p.arrival(c.process, c.seq)
}

// happenedAfter reports whether a process made the change c after it had seen the earlier change.
func (c *changeRecord) happenedAfter(earlier *changeRecord) bool {
	return c != earlier && c.process.seenAt(earlier) < c.index
}

// removers returns the changes that removed an entry from the lot. There are several if nodes removed the
// entry at the same time.
//
// A change removes the entries of its plate that its process has seen. So a process removes an entry with
// its first change of the plate after the entry arrived, unless it already knows that another process has
// removed the entry. A concurrent exit does not remove an entry: add wins (Shapiro et al. 2011, section 3.3.5).
//
// In a replicated log no changes are concurrent, so the next change of the plate removes the entry. Stamps show which
// change this is. Histories may not show it, because the process that requested the change can die before it sees the
// entry.
func (s *session) removers(entry *changeRecord) (out []*changeRecord) {
	for all := s.groups[entry.groupIndex]; len(all) > 0; {
		process := all[0].process
		end := sort.Search(len(all), func(i int) bool { return all[i].process.id > process.id })
		arrival := process.seenAt(entry)
		isLater := func(i int) bool { return all[i].index > arrival }
		if !s.isCRDT() {
			isLater = func(i int) bool { return all[i].stamp > entry.stamp }
		}
		if i := sort.Search(end, isLater); i < end {
			out = append(out, all[i])
		}
		all = all[end:]
	}
	if len(out) < 2 {
		return out
	}
	// Causes come before their effects in this order, because they have lower stamps.
	slices.SortFunc(out, func(a, b *changeRecord) int { return cmp.Compare(a.stamp, b.stamp) })
	if !s.isCRDT() {
		return out[:1]
	}
	first := out[:0]
	for _, c := range out {
		if !slices.ContainsFunc(first, c.happenedAfter) {
			first = append(first, c)
		}
	}
	return first
}

// remover returns a change that removed an entry, or nil. It ignores changes for which include returns
// false.
func (s *session) remover(entry *changeRecord, include func(*changeRecord) bool) *changeRecord {
	for _, c := range s.removers(entry) {
		if include(c) {
			return c
		}
	}
	return nil
}

// event describes a change for users.
func (c *changeRecord) event() HistoryEvent {
	text := "a change of its own"
	switch c.kind {
	case history.Entered:
		text = string(c.plate) + " came in"
	case history.Exited:
		text = string(c.plate) + " went out"
	case history.Set:
		text = "set " + c.setting.Name
	}
	return HistoryEvent{c.at(), c.process.Node, text}
}

// settingValue returns the value of a setting after concurrent changes, or 0 if there are none. The latest change by a
// user wins. If no user has changed the setting, the earliest initial value wins. Initial values come from the
// configuration of a node.
func settingValue(changes []*changeRecord) int {
	if len(changes) == 0 {
		return 0
	}
	winner := slices.MaxFunc(changes, func(a, b *changeRecord) int {
		switch {
		case a.setting.Initial && b.setting.Initial:
			return b.compareRank(a)
		case a.setting.Initial:
			return -1
		case b.setting.Initial:
			return 1
		}
		return a.compareRank(b)
	})
	return winner.setting.Value
}

// compareRank orders concurrent changes as the ledger does: by stamp, then by replica.
func (c *changeRecord) compareRank(o *changeRecord) int {
	return cmp.Or(cmp.Compare(c.stamp, o.stamp), c.process.Compare(o.process.Host), cmp.Compare(c.seq, o.seq))
}

// computeSetting returns the value of a setting. It ignores changes for which include returns false.
func (s *session) computeSetting(name string, include func(*changeRecord) bool) int {
	var remaining []*changeRecord
	if i := s.findGroup(settingPlate(name)); i >= 0 {
		for _, c := range s.groups[i] {
			if include(c) && s.remover(c, include) == nil {
				remaining = append(remaining, c)
			}
		}
	}
	return settingValue(remaining)
}

// A step is the moment at which an entry or a value of a setting begins to count, or ceases to count because the
// cluster has replaced or lost it. A session has about as many steps as changes, so this type must stay small.
type step struct {
	at     int64 // in microseconds since 1970
	change *changeRecord
	delta  int8 // 1 if the change begins to count, -1 if it ceases to count
}

// apply returns the changes that count after the step. counting has the changes that count before it.
func (st step) apply(live []*changeRecord) []*changeRecord {
	if st.delta > 0 {
		return append(live, st.change)
	}
	return slices.DeleteFunc(live, func(c *changeRecord) bool { return c == st.change })
}

// steps returns the steps of all entries and settings for which include returns true, in order of time. Each entry and
// each value counts until another change removes it, or until the last process that has it dies.
func (s *session) steps(include func(*changeRecord) bool) []step {
	steps := make([]step, 0, len(s.changes))
	for i := range s.changes {
		c := &s.changes[i]
		if c.kind == history.Exited || c.kind == history.Other || !include(c) {
			continue
		}
		end := s.lostAt(c)
		isLost := end < math.MaxInt64
		for _, x := range s.removers(c) {
			if isLost || !s.isCRDT() || s.lostAt(x) == math.MaxInt64 { // in a log, later entries rely on a lost exit, too
				end = min(end, x.micros)
			}
		}
		steps = append(steps, step{at: c.micros, change: c, delta: 1})
		if end < math.MaxInt64 {
			steps = append(steps, step{at: max(end, c.micros), change: c, delta: -1})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int {
		// If several steps have the same time, those with a delta of -1 come last. So a vehicle that leaves and returns at
		// once never counts as absent.
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(b.delta, a.delta))
	})
	return steps
}

// lostAt returns the time at which the last process with a change died, in microseconds since 1970. It returns
// math.MaxInt64 if a live process has the change, or may have it because the verdict could not reach every node.
func (s *session) lostAt(c *changeRecord) (at int64) {
	if len(s.unreached) > 0 || c.process.state != nil || s.isSeenByAny(c) {
		return math.MaxInt64
	}
	for _, p := range s.withHistory {
		if p.seenAt(c) != neverSeen {
			at = max(at, p.history.LastSeen.UnixMicro())
		}
	}
	return at
}
