package watch

import (
	"cmp"
	"maps"
	"slices"

	"parking/node/event"
)

const (
	// maxLogSize limits the size of the log, in bytes. It has room for about 10,000 events.
	maxLogSize = 4 << 20
	// maxHeld limits the events that a hub holds back.
	maxHeld = 10_000
	// maxFaults limits the faults that a hub remembers, however many the nodes report.
	maxFaults = 1000
	// maxLines is the largest number of lines that a reader gets at once.
	maxLines = 500
)

// A merger sorts the events of all nodes into one log, and keeps the latest part of it. It has no clock and no lock.
type merger struct {
	deliver func(*Event) // gets each event at once, instead of the log; may be nil

	held                []*Event // these events wait until earlier events of other nodes have arrived
	watermark           Millis   // all events until this time have been released
	isOpen              bool     // the log has begun
	past                []Line   // what happened before the first start, as long as the log has this start
	early               []*Event // the events before the log was opened, with their real times; setPast needs them
	lastEarlyID         uint64   // the number of the last line about such an event
	log                 []Line
	lastID              uint64            // the number of the latest line or start
	sizeSinceCheckpoint int               // the size of the events after the latest start, in bytes
	checkpoints         []*checkpoint     // at most two; the first is the beginning of the log
	made                map[string]Millis // when the nodes made their latest changes, by dot
	lost                map[string]bool   // the changes whose first message a fault has stopped, by dot and receiver
	faults              map[FaultID]int   // the latest reported number of links that each fault cuts; faultIsOver after its end
}

const faultIsOver = -1

// A Line is an event in the log, as JSON for the page.
type Line struct {
	ID   uint64 // increases from line to line, even if the serving process restarts
	JSON []byte
}

// A checkpoint is a place in the log where a new reader can begin. The reader gets the snapshot, and then the lines after
// it.
//
// The nodes send their parts of the snapshot one after the other, while events go on. So the snapshot can already
// contain some of the events after it. This does no harm, because applying an event twice has the same result as
// applying it once.
type checkpoint struct {
	id       uint64
	snapshot *Event
}

// newMerger returns an empty merger. The numbers of its lines are higher than last.
func newMerger(last uint64) merger {
	return merger{
		lastID: last,
		made:   make(map[string]Millis),
		lost:   make(map[string]bool),
		faults: make(map[FaultID]int),
	}
}

func compareTimes(a, b *Event) int { return cmp.Compare(a.At, b.At) }

// hold keeps an event back until release reaches its time.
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

// open begins the log. Of the events that the merger has held back so far, the snapshots of the nodes become parts of
// the first snapshot, and the others follow it.
func (m *merger) open(nodes *Event, now Millis) {
	m.watermark = now
	m.addCheckpoint(nodes)
	m.release(now)
	m.isOpen = true
	m.lastEarlyID = m.lastID
}

// addCheckpoint adds a start at the end of the log, and removes the lines before the former start. At first, the snapshot of
// the new start has only the names, the processes and the states of the nodes. The next snapshot that each node sends
// completes it.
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

// release moves the oldest held events into the log. until is the time of the latest event that it may move. If an
// event comes so late that later events have already been released, release changes its time, so that the times in the
// log never decrease.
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
		if !inCheckpoint { // the snapshots for this start do not count, because large ones would soon cause the next start
			m.sizeSinceCheckpoint += len(line.JSON)
		}
	}
	m.held = slices.Delete(m.held, 0, count)
	m.watermark = max(m.watermark, until)
}

// annotate adds to an event what only the hub knows: when the author of a gossiped change sent the change. It
// returns false if the event repeats what another node has reported.
func (m *merger) annotate(e *Event) (isNew bool) {
	if len(m.made)+len(m.lost) > maxHeld {
		clear(m.made) // the page then shows no arrow for the changes that are on their way now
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
		// An author sends a change as soon as it makes the change. But Serf gossips a message several times. If a fault
		// stopped the first copy, the hub does not know when the author sent the copy that arrived.
		if e.Sent == 0 && len(e.Made) > 0 && e.Lane != string(event.Log) {
			dot := e.Made[0].Dot
			if !m.lost[dot+">"+e.Node] {
				e.Sent = m.made[dot]
			}
		}
		e.Sent = min(e.Sent, e.At) // the sender's clock can be slightly ahead
	case KindSnapshot:
		e.Faults = slices.DeleteFunc(e.Faults, func(f FaultState) bool {
			return m.faults[f.ID] == faultIsOver // the node that sent the snapshot will soon notice the end, too
		})
		for _, f := range e.Faults {
			m.recordFault(f.ID, len(f.Cut))
		}
	case KindFault:
		if !*e.On {
			return m.recordFault(e.ID, faultIsOver)
		}
		return m.recordFault(e.ID, len(e.Cut))
	}
	return true
}

// recordFault records how many links a fault cuts, as a node has reported, and returns whether this is new. Several
// nodes report the same fault. A fault never cuts more links than at its beginning, so a report is new only if the
// fault cuts fewer links than before, or has ended.
func (m *merger) recordFault(id FaultID, cut int) (isNew bool) {
	if known, ok := m.faults[id]; ok && cut >= known {
		return false
	}
	if len(m.faults) >= maxFaults {
		clear(m.faults)
	}
	m.faults[id] = cut
	return true
}

// fillCheckpoint adds the snapshot of a node to the latest start. It returns false if the event is not a snapshot, or if
// the start has a snapshot of this node already.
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

// has reports whether the log has the line with the given number, or begins after it.
func (m *merger) has(id uint64) bool { return m.isOpen && id >= m.checkpoints[0].id && id <= m.lastID }

// linesAfter returns the next lines after the line with the given number. If the log does not have this line any more,
// the result begins with a snapshot.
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
