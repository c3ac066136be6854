package crdt

import (
	"slices"

	"parking/lot/spans"
)

// A log keeps the latest mutations that the document has joined. So a peer that is slightly behind can get just the
// mutations that it lacks, instead of a whole state.
type log struct {
	cap   int        // the maximum number of mutations in the log
	size  int        // the number of mutations in the log
	next  int        // the slot of the next mutation; once the log is full, the next mutation replaces the oldest
	pages []*logPage // slot n is in page n/logPageSize
	index dotIndex   // for each dot in the log, the slot of its mutation, plus 1
}

const logPageSize = 64

// The log grows by pages, so that it never has to copy its mutations.
type logPage [logPageSize]Mutation

func (l *log) at(slot int) *Mutation { return &l.pages[slot/logPageSize][slot%logPageSize] }

// add adds m to the log. Callers must add each mutation only once.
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

// all yields the mutations in the log. The caller must not change them.
func (l *log) all(yield func(*Mutation) bool) {
	for slot := range l.size {
		if !yield(l.at(slot)) {
			return
		}
	}
}

// appendTo appends to out the mutations of a replica with the given sequence numbers. It returns false if the log lacks
// one of these mutations, or if out would have more than limit mutations.
func (l *log) appendTo(out []Mutation, rep Replica, seqs spans.Set, limit int) ([]Mutation, bool) {
	if uint64(len(out))+seqs.Size() > uint64(limit) {
		return out, false
	}
	out = slices.Grow(out, int(seqs.Size()))
	slot := 0
	for seq := range seqs.Each {
		// Consecutive mutations usually have consecutive slots, so look at the next slot before searching the index.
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
