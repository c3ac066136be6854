package inspect

import (
	"sync"

	"parking/lot"
	"parking/node/event"
)

const (
	// maxRuns is the capacity of the ring buffer.
	maxRuns = 1 << 14
	// maxLookback is how many recent runs add tries to extend, so that interleaved changes from several busy nodes still
	// compress well.
	maxLookback = 16
)

// arrivals is a run-length encoded log of how recent changes reached this replica.
type arrivals struct {
	mu    sync.Mutex
	runs  []run // ring buffer
	count int   // runs ever added, including overwritten ones
}

// A run is a range of consecutive changes with the same origin.
type run struct {
	origin
	first, last uint64 // sequence numbers, inclusive
}

// An origin records who made a change and how it arrived.
type origin struct {
	host      lot.Host
	via       event.Mechanism
	from      string // the sender
	overtaken bool   // already superseded on arrival
	isCopy    bool   // the run only counts direct pushes, even of changes that the replica already had
}

func (a *arrivals) addApplied(e event.Applied) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range e.Changes {
		c := &e.Changes[i]
		a.add(origin{host: c.Host, via: e.Via, from: e.From, overtaken: c.Overtaken}, c.Seq)
	}
}

// addPush records a direct push so that find can count copies. Package member does the counting for gossip.
func (a *arrivals) addPush(e event.Merged) {
	if e.Via != event.Fanout {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range e.Changes {
		dot := e.Changes[i].Dot
		a.add(origin{host: dot.Replica.Host(), via: e.Via, from: e.From, isCopy: true}, dot.Seq)
	}
}

// add extends a recent run or starts a new one. The caller must hold a.mu.
func (a *arrivals) add(o origin, seq uint64) {
	for i := a.count - 1; i >= max(0, a.count-maxLookback); i-- {
		if r := &a.runs[i%maxRuns]; r.last+1 == seq && r.origin == o {
			r.last = seq
			return
		}
	}
	if a.count < maxRuns {
		a.runs = append(a.runs, run{})
	}
	a.runs[a.count%maxRuns] = run{origin: o, first: seq, last: seq}
	a.count++
}

// find returns a change's origin, which is zero if unknown, and the number of direct pushes that carried it. hasWrapped
// reports whether the ring buffer has overwritten old arrivals, in which case both results may be incomplete.
func (a *arrivals) find(id lot.ChangeID) (found origin, copies int, hasWrapped bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range a.runs {
		switch r := &a.runs[i]; {
		case id.Seq < r.first || r.last < id.Seq || r.host != id.Host:
		case r.isCopy:
			copies++
		default:
			found = r.origin
		}
	}
	return found, copies, a.count > maxRuns
}
