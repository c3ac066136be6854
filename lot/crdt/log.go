package crdt

import (
	"slices"

	"parking/lot/spans"
)

// A log is a ring buffer of the most recently joined mutations. It lets a peer that is only slightly behind catch up
// with a delta instead of a full state. Mutations learned through a full state are not logged.
type log struct {
	cap   int
	size  int
	next  int        // slot to write next, which holds the oldest mutation once the log is full
	pages []*logPage // slot n is in page n/logPageSize
	index dotIndex   // maps each logged dot to its slot + 1
}

const logPageSize = 64

// The log grows a page at a time, so that it never has to copy mutations.
type logPage [logPageSize]Mutation

func (l *log) at(slot int) *Mutation { return &l.pages[slot/logPageSize][slot%logPageSize] }

// add appends m, evicting the oldest mutation if the log is full. m must not already be in the log.
func (l *log) add(m *Mutation) {
	if l.next/logPageSize == len(l.pages) {
		l.pages = append(l.pages, new(logPage))
	}
	l.size = min(l.size+1, l.cap)
	slot := l.at(l.next)
	oldest := slot.Dot
	*slot = *m
	l.index.add(m.Dot, uint32(l.next)+1)
	if oldest != (Dot{}) {
		l.index.remove(oldest)
	}
	l.next = (l.next + 1) % l.cap
}

// all yields the logged mutations in slot order. The caller must not modify them.
func (l *log) all(yield func(*Mutation) bool) {
	for slot := range l.size {
		if !yield(l.at(slot)) {
			return
		}
	}
}

// appendTo appends rep's mutations with the given sequence numbers to out. It returns false if any of them is not in
// the log, or if out would grow beyond limit.
func (l *log) appendTo(out []Mutation, rep Replica, seqs spans.Set, limit int) ([]Mutation, bool) {
	if uint64(len(out))+seqs.Size() > uint64(limit) {
		return out, false
	}
	out = slices.Grow(out, int(seqs.Size()))
	slot := 0
	for seq := range seqs.Each {
		// A replica's consecutive mutations are usually adjacent, so try the next slot before consulting the index.
		slot++
		if slot >= l.size || l.at(slot).Dot != (Dot{rep, seq}) {
			n := l.index.find(Dot{rep, seq})
			if n == 0 {
				return out, false
			}
			slot = int(n) - 1
		}
		out = append(out, *l.at(slot))
	}
	return out, true
}
