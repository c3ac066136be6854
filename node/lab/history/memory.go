package history

import (
	"maps"
	"slices"
	"sync"

	"parking/lot"
)

// Memory is an in-memory [Archive] for nodes that share an OS process, as in a simulation or a browser tab. The zero
// value is ready to use.
type Memory struct {
	mu     sync.Mutex
	logs   map[lot.Host][]*memorySegment // the last two segments of each log
	killed map[lot.Host][]string
}

type memorySegment struct {
	archive  *Memory
	bytes    []byte
	isClosed bool // guarded by archive.mu
}

// Room implements [Segment].
func (s *memorySegment) Room(n int) error {
	if n > len(s.bytes) {
		growth := min(max(n, 1<<12), SegmentSize-len(s.bytes))
		s.bytes = slices.Concat(s.bytes, make([]byte, growth))
	}
	return nil
}

// Bytes implements [Segment].
func (s *memorySegment) Bytes() []byte { return s.bytes }

// Close implements [Segment].
func (s *memorySegment) Close() error {
	s.archive.mu.Lock()
	defer s.archive.mu.Unlock()
	s.isClosed = true
	return nil
}

// Begin implements [Archive].
func (m *Memory) Begin(host lot.Host, _ uint64) (Segment, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.logs == nil {
		m.logs = make(map[lot.Host][]*memorySegment)
		m.killed = make(map[lot.Host][]string)
	}
	s := &memorySegment{archive: m}
	all := append(m.logs[host], s)
	m.logs[host] = all[max(0, len(all)-2):]
	return s, nil
}

// Stored implements [Archive]. Running nodes are listed without segments, since reading would race with their writes.
func (m *Memory) Stored() (out []Stored, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, host := range slices.SortedStableFunc(maps.Keys(m.logs), lot.Host.Compare) {
		segments, isKilled := m.killed[host]
		alive := !isKilled && slices.ContainsFunc(m.logs[host], func(s *memorySegment) bool { return !s.isClosed })
		if !alive && !isKilled {
			for _, s := range m.logs[host] {
				segments = append(segments, string(s.bytes))
			}
		}
		out = append(out, Stored{Host: host, Alive: alive, Segments: func() []string { return segments }})
	}
	return out, nil
}

// MarkKilled freezes host's log at segments, a snapshot taken when the node was killed. A simulated kill leaves
// goroutines running for a while, and their records must not count. Nil segments are ignored.
func (m *Memory) MarkKilled(host lot.Host, segments []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if segments != nil {
		m.killed[host] = segments
	}
}
