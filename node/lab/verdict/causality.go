package verdict

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"parking/node/lab/history"
)

// change returns p's change seq, or nil if it isn't recorded or p is nil.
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

// arrival returns the index in p's history at which origin's change seq arrived, or neverSeen.
func (p *process) arrival(origin *process, seq uint64) int32 {
	all := p.arrivals[origin]
	i := sort.Search(len(all), func(i int) bool { return all[i].First > seq }) - 1
	if i < 0 || all[i].Last < seq {
		return neverSeen
	}
	return all[i].index
}

// seenAt returns the index in p's history at which p made or received c, or neverSeen.
func (p *process) seenAt(c *changeRecord) int32 {
	if p == c.process {
		return c.index
	}
	return p.arrival(c.process, c.seq)
}

// happenedAfter reports whether c's author had seen earlier when it made c. Unlike Lamport's relation, this isn't
// transitive: only what reached the author counts.
func (c *changeRecord) happenedAfter(earlier *changeRecord) bool {
	return c != earlier && c.process.seenAt(earlier) < c.index
}

// removers returns the changes that superseded an entry or a setting's value. Several results are concurrent.
//
// Under CRDT, the lot is an observed-remove set. A process removes the entry with its first change to that plate after
// seeing the entry, unless it has already seen another removal. A concurrent exit has no effect: add wins (Shapiro et
// al. 2011, section 3.3.5).
//
// Under Raft, the remover is simply the plate's next change in stamp order. Arrivals can't be used there, because a
// proposer may die before it sees the entry that its proposal removes.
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
	// Stamp order is consistent with causality, so one pass can drop the candidates that saw an earlier removal.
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

// remover returns the first of entry's removers that satisfies include, or nil.
func (s *session) remover(entry *changeRecord, include func(*changeRecord) bool) *changeRecord {
	for _, c := range s.removers(entry) {
		if include(c) {
			return c
		}
	}
	return nil
}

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

// settingValue resolves concurrent writes to a setting, or returns 0 if there are none. Among users' writes, the last
// writer wins. Initial values, which come from a node's configuration, lose to those, and among them the first wins.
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

// compareRank breaks ties between concurrent changes as the ledger does.
func (c *changeRecord) compareRank(o *changeRecord) int {
	return cmp.Or(cmp.Compare(c.stamp, o.stamp), c.process.Compare(o.process.Host), cmp.Compare(c.seq, o.seq))
}

// computeSetting returns a setting's value on a replica that has seen exactly the changes that satisfy include.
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

// A step is the start or end of the lifetime of an entry or a setting's value. Keep it small: there are about as many
// steps as changes.
type step struct {
	at     int64 // Unix microseconds
	change *changeRecord
	delta  int8 // +1 at the start, -1 at the end
}

// apply updates the set of live changes in place and returns it.
func (st step) apply(live []*changeRecord) []*changeRecord {
	if st.delta > 0 {
		return append(live, st.change)
	}
	return slices.DeleteFunc(live, func(c *changeRecord) bool { return c == st.change })
}

// steps returns the timeline of the entries and settings that satisfy include. Each is live until it is superseded or
// its last holder dies. Under CRDT, a removal that was itself lost doesn't count against an entry that outlived it.
func (s *session) steps(include func(*changeRecord) bool) []step {
	steps := make([]step, 0, len(s.changes))
	for i := range s.changes {
		c := &s.changes[i]
		if c.kind == history.Exited || c.kind == history.Other || !include(c) {
			continue
		}
		lostAt := s.lostAt(c)
		end := lostAt
		for _, x := range s.removers(c) {
			if !s.isCRDT() || s.lostAt(x) >= lostAt { // under Raft, later entries rely even on a lost exit
				end = min(end, x.micros)
			}
		}
		steps = append(steps, step{at: c.micros, change: c, delta: 1})
		if end < math.MaxInt64 {
			steps = append(steps, step{at: max(end, c.micros), change: c, delta: -1})
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int {
		// On a tie, starts come first, so that a vehicle that leaves and re-enters at once never counts as absent.
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(b.delta, a.delta))
	})
	return steps
}

// lostAt returns when c's last holder died, in Unix microseconds. It returns math.MaxInt64 if c survives, or might
// survive on an unreachable node.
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
