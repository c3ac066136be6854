package verdict

import (
	"fmt"
	"slices"
	"time"

	"parking/node/lab/history"
)

// lastWithSameDisk returns the latest process that has used the same directory of --data as p. This may be p itself. It
// returns nil if p had no such directory, or if a later process of the node has found its directory empty.
func (s *session) lastWithSameDisk(p *process) *process {
	if p == nil || p.data == "" {
		return nil
	}
	last := p
	for _, o := range s.withHistory {
		if o.Node != p.Node || !o.history.From.After(p.history.From) {
			continue
		}
		if o.data == history.CreatedData {
			return nil
		}
		if o.data == history.RecoveredData && o.history.From.After(last.history.From) {
			last = o
		}
	}
	return last
}

// A power cut may take the changes that "crdt" has not synced: those of the last second, or more while a sync hangs.
const (
	unsyncedTime    = time.Second
	maxUnsyncedTime = unsyncedTime + time.Minute // then the node ends
)

// mayHaveLostPower reports whether p has ended without leaving, and its computer has booted before the next process of
// the node began.
func (s *session) mayHaveLostPower(p *process) bool {
	var next *process
	for _, o := range s.withHistory {
		if o.Node != p.Node || !o.history.From.After(p.history.From) {
			continue
		}
		if next == nil || o.history.From.Before(next.history.From) {
			next = o
		}
	}
	if p.hasLeft || next == nil {
		return false
	}
	return p.boot != "" && next.boot != "" && p.boot != next.boot
}

// judgeLossOnDisk judges a change that maker has acknowledged at the given time under "crdt", and that a later process
// has not found on its disk.
func (s *session) judgeLossOnDisk(author *process, acknowledged time.Time) (level Level, why string) {
	switch age := author.history.LastSeen.Sub(acknowledged); {
	case !s.mayHaveLostPower(author) || age > maxUnsyncedTime:
		return Broken, fmt.Sprintf(", but %s has not found the change on its disk", author.Node)
	case age > unsyncedTime:
		return Inconclusive, fmt.Sprintf(", but the computer of %s went down %s later, and a slow sync may have lost the change",
			author.Node, formatDuration(age))
	}
	return Allowed, fmt.Sprintf(", but the computer of %s went down before the next sync", author.Node)
}

// hasOutlivedHistory reports whether a lot on this computer's disk has changes of an ended process whose history is gone.
// Another computer may still have its histories.
func (s *session) hasOutlivedHistory() bool {
	return slices.ContainsFunc(s.processes, func(p *process) bool {
		isSuccessor := func(o *process) bool { return o.Node == p.Node && o.data == history.RecoveredData && s.Local[o.Host] }
		isHistoryGone := p.history == nil && p.isMentioned && p.hasExited()
		return isHistoryGone && slices.ContainsFunc(s.withHistory, isSuccessor)
	})
}

// quorumLossPeriods returns the periods in which so many nodes were dead that a replicated log may have lacked a majority
// of its voters. The histories do not say which nodes vote, so quorumLossPeriods assumes that all dead nodes do.
// A newcomer can't end such a period just by starting, because only a majority can admit it.
func (s *session) quorumLossPeriods(transitions []transition) (all []period) {
	if s.isCRDT() {
		return nil
	}
	live, most := 0, 0
	var since time.Time
	var waiting []time.Time // when each waiting newcomer is admitted
	for _, t := range slices.Concat(transitions, []transition{{at: s.Now}}) {
		if !since.IsZero() {
			all = append(all, period{from: since, to: t.at})
		}
		if !since.IsZero() && live > 0 {
			waiting = append(waiting, t.admitted)
		}
		waiting = slices.DeleteFunc(waiting, func(at time.Time) bool { return !at.After(t.at) })
		live += t.nodeDelta
		inGroup := live - len(waiting)
		most = max(most, inGroup)
		since = time.Time{}
		voters := min(most, 3)
		if most >= 5 {
			voters = 5
		}
		down := most - inGroup
		if 2*down >= voters {
			since = t.at
		}
	}
	return mergePeriods(all)
}

// admissionOf returns when a newcomer that started without a majority first had one, or end if it never did. It returns
// zero for any other process, including one whose name has run before.
func (s *session) admissionOf(p *process, end time.Time) (at time.Time) {
	isPredecessor := func(o *process) bool { return o.Node == p.Node && o.history.From.Before(p.history.From) }
	if s.isCRDT() || p.data == history.RecoveredData || slices.ContainsFunc(s.withHistory, isPredecessor) {
		return at
	}
	for _, r := range p.history.Records.All() {
		switch {
		case r.Kind != history.Member:
		case r.Text == history.Hindered:
			at = end
		case r.Text == history.Unhindered:
			return earliest(at, r.Real)
		}
	}
	return at
}
