package verdict

import (
	"fmt"
	"slices"
	"time"

	"parking/node/lab/history"
)

// lastWithSameDisk returns the latest process to use p's data directory, possibly p itself. It returns nil if p had none
// or a successor found it empty.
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

// mayBeOnDisk reports whether a change that no reachable node has could still come back from a data directory.
func (s *session) mayBeOnDisk(author *process, seq uint64) bool {
	return !s.HasMajority && slices.ContainsFunc(s.withHistory, func(p *process) bool {
		if p != author && p.arrival(author, seq) == neverSeen {
			return false
		}
		last := s.lastWithSameDisk(p)
		if last == nil {
			return false
		}
		return last.state == nil || !s.isCRDT() // a restarted Raft node may need a quorum to apply the rest of its log
	})
}

// Under CRDT, a power cut can lose the writes since the last fsync: normally a second's worth, but more if fsync hangs.
const (
	unsyncedTime    = time.Second
	maxUnsyncedTime = unsyncedTime + time.Minute // a node exits if fsync hangs longer
)

// mayHaveLostPower reports whether p exited without leaving and its machine rebooted before the node's next start.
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

// judgeLossOnDisk classifies an acknowledged CRDT write that author's successor failed to recover from disk. Only a power
// cut before the next fsync excuses that.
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

// hasOutlivedHistory reports whether a local node recovered its data but a predecessor's history is gone. Remote nodes
// don't count, since their old histories may still exist on their own machines.
func (s *session) hasOutlivedHistory() bool {
	return slices.ContainsFunc(s.processes, func(p *process) bool {
		isSuccessor := func(o *process) bool { return o.Node == p.Node && o.data == history.RecoveredData && s.Local[o.Host] }
		isHistoryGone := p.history == nil && p.isMentioned && p.hasExited()
		return isHistoryGone && slices.ContainsFunc(s.withHistory, isSuccessor)
	})
}

// quorumLossPeriods returns the periods when enough nodes were down that Raft may have had no quorum. Histories don't
// identify voters, so it assumes that every dead node was one. A newcomer can't restore the quorum just by starting,
// because admitting it takes a quorum.
func (s *session) quorumLossPeriods(transitions []transition) (all []period) {
	if s.isCRDT() {
		return nil
	}
	live, most := 0, 0
	var since time.Time
	var waiting []time.Time // admission times of newcomers not yet in the group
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

// admissionOf returns when a newcomer that started without a quorum first had one, or end if it never did. It returns
// zero for any other process, including a restarted node.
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
