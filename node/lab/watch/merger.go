package watch

import (
	"cmp"
	"maps"
	"slices"

	"parking/node/event"
)

const (
	// maxLogSize is the log's approximate size limit in bytes, enough for about 10,000 events.
	maxLogSize = 4 << 20
	// maxHeld caps the reorder buffer.
	maxHeld = 10_000
	// maxFaults caps the table used to deduplicate fault reports.
	maxFaults = 1000
	// maxLines caps the log lines returned by one read.
	maxLines = 500
)

// A merger combines the nodes' events into one bounded, time-ordered log. Events wait in a reorder buffer until the
// watermark passes them. The [Hub] supplies the time and does the locking.
type merger struct {
	deliver func(*Event) // if non-nil, receives events immediately, bypassing the buffer and the log

	held                []*Event // the reorder buffer
	watermark           Millis   // events up to this time have been released
	isOpen              bool     // the log is ready for readers
	past                []Line   // backfill preceding the first checkpoint, and dropped with it
	early               []*Event // events from before the log opened, with their original times, for setPast
	lastEarlyID         uint64   // lastID when the log opened
	log                 []Line
	lastID              uint64            // lines and checkpoints share one sequence
	sizeSinceCheckpoint int               // in bytes
	checkpoints         []*checkpoint     // at most two; the log starts at the first
	made                map[string]Millis // when recent changes were made, by dot
	lost                map[string]bool   // pushes blocked by a fault, keyed by "dot>receiver"
	faults              map[FaultID]int   // number of links that each fault still affects, or faultIsOver
}

const faultIsOver = -1

// A Line is an encoded [Event] and its position in the log.
type Line struct {
	ID   uint64 // strictly increasing, even across restarts
	JSON []byte
}

// A checkpoint is a snapshot of the cluster from which a new reader can start.
//
// The snapshot is fuzzy: nodes contribute their parts at different times, so it may already reflect some of the lines
// that follow it. That is safe because events are idempotent.
type checkpoint struct {
	id       uint64
	snapshot *Event
}

// newMerger returns an empty merger whose IDs start after last.
func newMerger(last uint64) merger {
	return merger{
		lastID: last,
		made:   make(map[string]Millis),
		lost:   make(map[string]bool),
		faults: make(map[FaultID]int),
	}
}

func compareTimes(a, b *Event) int { return cmp.Compare(a.At, b.At) }

// hold adds e to the reorder buffer. On overflow, the older half is released early.
func (m *merger) hold(e *Event) {
	if m.deliver != nil {
		e.At = max(e.At, m.watermark)
		isNew := m.annotate(e)
		if isNew {
			m.watermark = e.At
			m.deliver(e)
		}
		return
	}
	m.held = append(m.held, e)
	if m.isOpen && len(m.held) > maxHeld {
		slices.SortStableFunc(m.held, compareTimes)
		m.release(m.held[maxHeld/2].At)
	}
}

// open starts the log. Buffered node snapshots are folded into the first checkpoint, and other events follow it.
func (m *merger) open(nodes *Event, now Millis) {
	m.watermark = now
	m.addCheckpoint(nodes)
	m.release(now)
	m.isOpen = true
	m.lastEarlyID = m.lastID
}

// addCheckpoint appends a checkpoint and trims the log to the previous one. nodes is only a skeleton, which
// fillCheckpoint completes as each node's next snapshot arrives.
func (m *merger) addCheckpoint(nodes *Event) {
	m.lastID++
	nodes.At = m.watermark
	if len(m.checkpoints) == 2 {
		m.checkpoints = m.checkpoints[1:]
		m.past = nil
	}
	m.checkpoints = append(m.checkpoints, &checkpoint{id: m.lastID, snapshot: nodes})
	m.log = slices.DeleteFunc(m.log, func(l Line) bool { return l.ID < m.checkpoints[0].id })
	m.sizeSinceCheckpoint = 0
}

// release advances the watermark to until and moves the events that it passes into the log. Stragglers are restamped
// with the old watermark so that time never goes backwards.
func (m *merger) release(until Millis) {
	slices.SortStableFunc(m.held, compareTimes)
	count := 0
	for ; count < len(m.held) && m.held[count].At <= until; count++ {
		e := m.held[count]
		at := e.At
		e.At = max(e.At, m.watermark)
		isNew := m.annotate(e)
		inCheckpoint := m.fillCheckpoint(e)
		if !isNew {
			continue
		}
		if !m.isOpen {
			early := *e
			early.At = at
			m.early = append(m.early, &early)
		}
		if inCheckpoint && !m.isOpen {
			continue
		}
		m.lastID++
		line := Line{m.lastID, e.encode()}
		m.log = append(m.log, line)
		if !inCheckpoint { // otherwise one checkpoint's large snapshots could trigger the next
			m.sizeSinceCheckpoint += len(line.JSON)
		}
	}
	m.held = slices.Delete(m.held, 0, count)
	m.watermark = max(m.watermark, until)
}

// annotate correlates e with other nodes' events. It estimates a merge's send time, and returns false for a duplicate
// fault report.
func (m *merger) annotate(e *Event) (isNew bool) {
	if len(m.made)+len(m.lost) > maxHeld {
		clear(m.made) // the page just won't draw arrows for the changes now in flight
		clear(m.lost)
	}
	switch e.Kind {
	case KindChange:
		for _, c := range e.Made {
			m.made[c.Dot] = e.At
		}
	case KindLost:
		for _, dot := range e.Dots {
			m.lost[dot+">"+e.To] = true
		}
	case KindMerge:
		// Authors push a change as soon as they make it. But if a fault blocked that push, what arrived was one of
		// Serf's retransmissions, whose send time is unknown.
		if e.Sent == 0 && len(e.Made) > 0 && e.Lane != string(event.Log) {
			dot := e.Made[0].Dot
			if !m.lost[dot+">"+e.Node] {
				e.Sent = m.made[dot]
			}
		}
		e.Sent = min(e.Sent, e.At) // the sender's clock may be slightly ahead
	case KindSnapshot:
		e.Faults = slices.DeleteFunc(e.Faults, func(f FaultState) bool {
			return m.faults[f.ID] == faultIsOver // the sender hasn't heard yet
		})
		for _, f := range e.Faults {
			m.recordFault(f.ID, countLinks(f.Cut, f.Effects))
		}
	case KindFault:
		if !*e.On {
			return m.recordFault(e.ID, faultIsOver)
		}
		return m.recordFault(e.ID, countLinks(e.Cut, e.Effects))
	}
	return true
}

// recordFault deduplicates the nodes' reports of a fault. Faults only ever shrink, so a repeat report is new only if it
// affects fewer links or ends the fault.
func (m *merger) recordFault(id FaultID, links int) (isNew bool) {
	if known, ok := m.faults[id]; ok && links >= known {
		return false
	}
	if len(m.faults) >= maxFaults {
		clear(m.faults)
	}
	m.faults[id] = links
	return true
}

// fillCheckpoint merges e into the latest checkpoint if it is a snapshot that the checkpoint is still missing, and
// reports whether it did.
func (m *merger) fillCheckpoint(e *Event) bool {
	s := m.checkpoints[len(m.checkpoints)-1].snapshot
	i := slices.IndexFunc(s.Nodes, func(n NodeState) bool { return n.Name == e.Node && n.Digest == "" })
	if e.Kind != KindSnapshot || i < 0 {
		return false
	}
	state := s.Nodes[i].State
	s.Nodes[i] = e.Nodes[0]
	s.Nodes[i].State = state
	maps.Copy(s.Lots, e.Lots)
	for _, f := range e.Faults {
		if !slices.ContainsFunc(s.Faults, func(known FaultState) bool { return known.ID == f.ID }) {
			s.Faults = append(s.Faults, f)
		}
	}
	return true
}

// has reports whether a reader can resume from id without a snapshot.
func (m *merger) has(id uint64) bool { return m.isOpen && id >= m.checkpoints[0].id && id <= m.lastID }

// linesAfter is the non-blocking part of [Hub.Read].
func (m *merger) linesAfter(after uint64) (lines []Line) {
	if !m.isOpen {
		return nil
	}
	if s := m.checkpoints[0]; !m.has(after) {
		lines = []Line{{s.id, s.snapshot.encode()}}
		after = s.id
	}
	next, _ := slices.BinarySearchFunc(m.log, after+1, func(l Line, id uint64) int { return cmp.Compare(l.ID, id) })
	return append(lines, m.log[next:min(len(m.log), next+maxLines)]...)
}
