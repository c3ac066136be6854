package inspect

import (
	"sync"

	"parking/lot"
	"parking/node/event"
)

const (
	// maxRuns is the number of runs that a replica remembers. A run is a row of consecutive changes by one process.
	maxRuns = 1 << 14
	// maxLookback is the number of latest runs to which new changes can be added. So if the changes of several busy
	// nodes arrive by turns, they take only a few runs.
	maxLookback = 16
)

// arrivals remembers how the latest changes came into this replica.
type arrivals struct {
	mu    sync.Mutex
	runs  []run // a ring buffer
	count int   // the number of runs so far
}

// A run is a row of consecutive changes by one process that came into this replica in the same way.
type run struct {
	origin
	first, last uint64 // the numbers of the changes
}

// An origin says which process made the changes of a run, and how they came into this replica.
type origin struct {
	host      lot.Host
	way       event.Way
	from      string // the node that sent the changes
	overtaken bool   // other changes, which arrived earlier, had superseded these changes
	isCopy    bool   // the run only counts messages with these changes, even if the replica already had the changes
}

func (a *arrivals) addApplied(e event.Applied) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range e.Changes {
		c := &e.Changes[i]
		a.add(origin{host: c.Host, way: e.Way, from: e.From, overtaken: c.Overtaken}, c.Seq)
	}
}

// addPush records the changes in a message that another node has pushed directly. Messages that come by gossip are not
// recorded here, because package member counts them.
func (a *arrivals) addPush(e event.Merged) {
	if e.Way != event.Fanout {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range e.Changes {
		dot := e.Changes[i].Dot
		a.add(origin{host: dot.Replica.Host(), way: e.Way, from: e.From, isCopy: true}, dot.Seq)
	}
}

// add adds a change to one of the latest runs, or begins a new run. The caller must hold a.mu.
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

// find returns the origin of a change, and the number of messages in which other nodes have sent the change directly.
// hasWrapped reports whether the ring buffer has overwritten older runs.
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
