package verdict

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"

	"parking/lot"
	"parking/node/lab/history"
)

// orderTimeout bounds the linearizability search for one plate, which is slow only with many indeterminate operations.
const orderTimeout = 10 * time.Second

// A plateRequest is an entry or exit operation together with its result.
type plateRequest struct {
	out    bool
	result lot.Code // empty on success
}

// plateModel is the sequential specification for one plate. Its state is whether the vehicle is in the lot.
var plateModel = porcupine.Model{
	Init: func() any { return false },
	Step: func(state, input, _ any) (isPossible bool, next any) {
		isIn := state.(bool)
		r := input.(plateRequest)
		switch r.result {
		case "":
			return isIn == r.out, !r.out
		case lot.Present:
			return isIn, isIn
		default: // lot.Absent or lot.Full; checkRefusals verifies that the lot was full
			return !isIn, isIn
		}
	},
}

// checkOrder checks that each plate's operations are linearizable (Herlihy and Wing 1990) and that no read was stale.
// Only Raft promises this.
func (s *session) checkOrder() Check {
	c := Check{Name: "order", Word: wordOne}
	if s.missing != "" {
		s.noteIncomplete(&c, 0)
		return c
	}
	requests, answers, isRemote := s.requestsByPlate()
	for _, plate := range slices.Sorted(maps.Keys(requests)) {
		result := porcupine.CheckOperationsTimeout(plateModel, requests[plate], orderTimeout)
		switch {
		case result == porcupine.Illegal && isRemote[plate]:
			c.add(Inconclusive, s.plateEvents(plate),
				"the answers about %s contradict each other, unless the computers' clocks differ", plate)
		case result == porcupine.Illegal:
			c.add(Broken, s.plateEvents(plate), "the answers about %s contradict each other", plate)
		case result == porcupine.Unknown:
			c.add(Inconclusive, nil, "the search for an order of the %d answers about %s took too long", len(requests[plate]), plate)
		}
	}
	s.checkReads(&c)
	switch c.Worst() {
	case Broken:
		c.Word = "none"
		c.Text = c.summary()
	case Inconclusive:
		c.Word = "open"
		c.Text = c.summary()
	default:
		c.Text = "one order of all requests explains " + pluralizeAll(answers, "answer") + ", and respects real time"
	}
	return c
}

// checkReads checks that each read reflects every write acknowledged before it began. That takes a shared clock, so only
// nodes on this machine are considered.
//
// A killed process's last read may go unchecked, because [history.Log] buffers it.
func (s *session) checkReads(c *Check) {
	type ack struct {
		at     int64         // Unix microseconds
		latest *changeRecord // the change furthest along the log that was acknowledged by then
	}
	var acks []ack
	for p, r := range s.answers() {
		if !s.Local[p.Host] || r.Code != "" {
			continue
		}
		if c := s.answeredChange(r); c != nil {
			acks = append(acks, ack{r.Real.UnixMicro(), c})
		}
	}
	slices.SortStableFunc(acks, func(a, b ack) int { return cmp.Compare(a.at, b.at) })
	for i := 1; i < len(acks); i++ {
		if before := acks[i-1].latest; before.stamp > acks[i].latest.stamp {
			acks[i].latest = before
		}
	}
	for p, r := range s.answers() {
		if !s.Local[p.Host] || !r.IsRead() {
			continue
		}
		began := r.Received.UnixMicro()
		i := sort.Search(len(acks), func(i int) bool { return acks[i].at >= began })
		if i == 0 || acks[i-1].latest.stamp <= r.Stamp {
			continue
		}
		missing := acks[i-1].latest.event()
		c.add(Broken, []HistoryEvent{missing, {r.Real, p.Node, "answered a read"}},
			"%s answered a read at %s from an old copy, which lacked an earlier change by %s: %s",
			p.Node, formatTime(r.Real), missing.Node, missing.Text)
	}
}

// stampLoadedEntries infers a log position for loaded entries that have no stamp: just before the first change that any
// process made after seeing the entry. Their order among themselves doesn't matter.
func (s *session) stampLoadedEntries() {
	for i := range s.changes {
		entry := &s.changes[i]
		if entry.stamp != 0 || !entry.process.isSavedAuthor() {
			continue
		}
		entry.stamp = math.MaxUint64 - 1
		for _, p := range s.withHistory {
			arrival := p.arrival(entry.process, entry.seq)
			next := sort.Search(len(p.changes), func(i int) bool { return p.changes[i].index > arrival })
			if next < len(p.changes) {
				entry.stamp = min(entry.stamp, p.changes[next].stamp-1)
			}
		}
	}
}

// alignTimesWithLog moves changes later until time order matches log (stamp) order. The two can differ because a change
// is timed when its author applies it, and the author may be lagging.
func (s *session) alignTimesWithLog() {
	all := make([]*changeRecord, len(s.changes))
	for i := range all {
		all[i] = &s.changes[i]
	}
	slices.SortFunc(all, func(a, b *changeRecord) int { return cmp.Compare(a.stamp, b.stamp) })
	latest := int64(0)
	for _, c := range all {
		latest = max(latest+1, c.micros) // strictly increasing, since a tie would lose the order
		c.micros = latest
	}
}

// requestsByPlate builds one Porcupine history per plate. answers counts the operations, excluding loaded entries.
// isRemote marks the plates with an operation that was timed by another machine's clock.
func (s *session) requestsByPlate() (all map[lot.Plate][]porcupine.Operation, answers int, isRemote map[lot.Plate]bool) {
	all = make(map[lot.Plate][]porcupine.Operation)
	isRemote = make(map[lot.Plate]bool)
	add := func(p lot.Plate, r plateRequest, from, to int64) {
		all[p] = append(all[p], porcupine.Operation{ClientId: len(all[p]), Input: r, Call: from, Return: to})
		answers++
	}
	isAnswered := make(map[*changeRecord]bool)
	for p, r := range s.answers() {
		if !s.Local[p.Host] {
			isRemote[r.Plate] = true
		}
		from, to := r.Received.UnixMicro(), r.Real.UnixMicro()
		switch r.Code {
		case "":
			if c := s.answeredChange(r); c != nil && c.setting == nil && !isAnswered[c] {
				isAnswered[c] = true
				add(c.plate, plateRequest{out: c.kind == history.Exited}, from, to)
			}
		case lot.Present, lot.Absent, lot.Full:
			add(r.Plate, plateRequest{result: r.Code}, from, to)
		}
	}
	for _, c := range slices.Concat(s.groups...) {
		if c.setting == nil && !isAnswered[c] { // took effect without an ack, so it may linearize anywhere
			add(c.plate, plateRequest{out: c.kind == history.Exited}, 0, math.MaxInt64)
		}
		if c.process.isSavedAuthor() {
			answers--
		}
	}
	return all, answers, isRemote
}

func (s *session) plateEvents(p lot.Plate) (events []HistoryEvent) {
	if i := s.findGroup(p); i >= 0 {
		for _, c := range s.groups[i] {
			events = append(events, c.event())
		}
	}
	return events
}
