package clustertest

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/lot/crdt"
)

func sameDots(a, b []crdt.Dot) bool {
	return len(a) == len(b) && every(a, func(d crdt.Dot) bool { return slices.Contains(b, d) })
}

// A crdtModel is the oracle for the CRDT ledger. It holds the last state on which all nodes agreed (the checkpoint) and
// the requests made since. It relies only on what a user could observe.
type crdtModel struct {
	mu            sync.Mutex
	requests      []*request
	agreedLot     map[lot.Plate][]crdt.Dot // live entries at the checkpoint
	lost          map[crdt.Dot]bool        // entries of agreedLot that no surviving node has
	agreedVersion crdt.Version             // version vector at the checkpoint
	shortLogs     bool                     // see world.shortLogs
	startedApart  atomic.Bool              // a node may have started without agreedLot in this phase
	lostExits     bool                     // part of the checkpoint is lost, so Serf may replay an old entry without its exit
	departed      map[crdt.Dot]bool        // entries removed in earlier phases

	spaces, gates []int // allowed values: the one at the checkpoint, and any set since
	violations    []string
}

func newCRDTModel() *crdtModel {
	return &crdtModel{
		agreedLot: make(map[lot.Plate][]crdt.Dot),
		lost:      make(map[crdt.Dot]bool),
		departed:  make(map[crdt.Dot]bool),
		spaces:    []int{100},
		gates:     []int{4},
	}
}

func (m *crdtModel) failf(format string, args ...any) {
	m.violations = append(m.violations, fmt.Sprintf(format, args...))
}

func (m *crdtModel) addRequest(x *request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.requests = append(m.requests, x)
}

// checkAnswer checks x's response against its node's replica. The caller must hold m.mu.
func (m *crdtModel) checkAnswer(x *request) {
	if !x.answered {
		return
	}
	if x.err == nil {
		m.checkSuccess(x)
	} else {
		m.checkFailure(x)
	}
}

// checkSuccess checks that x's change is visible on its own node, and sets x.dots to the changes that x may have made.
func (m *crdtModel) checkSuccess(x *request) {
	kind := crdt.Entry
	if x.out {
		kind = crdt.Exit
	}
	knew := make(map[crdt.Dot]bool)
	for _, t := range x.before {
		knew[t.Dot] = t.Told
	}
	for _, t := range x.after {
		isNew := t.Told && !knew[t.Dot]
		mayBeOurs := x.byGate || t.Dot.Replica.Node() == x.node.Name()
		if t.Kind == kind && isNew && mayBeOurs {
			x.dots = append(x.dots, t.Dot)
		}
	}
	// An exit record refers to an entry, not a plate. If a remote gate recorded the exit and this node doesn't have the
	// entry, looking up the plate (x.after) won't find the exit.
	isGateExit := x.out && x.byGate
	hadEntry := x.exclusive && len(liveDots(x.before)) > 0
	mustShow := !isGateExit || hadEntry
	// With shortLogs, an exit may already have been trimmed from the log. So may an entry, if the vehicle left while
	// the request was still waiting for a gate, acknowledgements or a slow disk.
	hasWaited := x.byGate || x.acks > 0 || x.end.After(x.begin)
	mayBeRemoved := hasWaited && m.concurrentExit(x)
	mayBeTrimmed := m.shortLogs && (x.out || mayBeRemoved)
	if len(x.dots) == 0 && mustShow && !mayBeTrimmed {
		m.failf("accepted, but missing on its own node: %v", x)
	}
	if x.out && !x.byGate {
		for _, d := range liveDots(x.before) {
			if slices.Contains(liveDots(x.after), d) {
				m.failf("exit accepted, but %v is still in the lot of that node: %v", d, x)
			}
		}
	}
}

// checkFailure checks that the reason given for an error could have been true.
func (m *crdtModel) checkFailure(x *request) {
	wasIn, isIn := len(liveDots(x.before)) > 0, len(liveDots(x.after)) > 0
	// The before and after snapshots can disprove a refusal only if this node made the decision, and the vehicle can't
	// have come and gone between them.
	isConclusive := !x.byGate && (x.begin.Equal(x.end) || x.exclusive)
	switch code := lot.CodeOf(x.err); {
	case code == lot.Present && !x.out && x.exclusive && !m.otherEntry(x):
		m.failf("refused as present, but no user ever entered it: %v", x)
	case code == lot.Present && isConclusive && !wasIn && !isIn:
		m.failf("refused as present, but it was not in the lot of that node: %v", x)
	case code == lot.Absent && isConclusive && wasIn && isIn:
		m.failf("refused as absent, but it was in the lot of that node: %v", x)
	case code == lot.Absent && x.byGate && x.exclusive && m.inEveryLot(x):
		m.failf("refused as absent, but it was in the lot of every node: %v", x)
	case code == lot.Range && int(x.gate) <= min(x.gateCounts[0], x.gateCounts[1]):
		m.failf("refused because of its gate, but the lot had %v gates: %v", x.gateCounts, x)
	case code == lot.Full && (!x.byGate || x.out || !x.wasFull):
		m.failf("refused as full, but the lot was full on no node: %v", x)
	case code == lot.Unknown && x.acks > 0: // written, but not acknowledged by enough nodes
	case x.node.isEnding.Load() && (code == lot.Unreachable || code == lot.Unknown): // the node left mid-request
	case code != lot.Present && code != lot.Absent && code != lot.Range && !x.byGate:
		m.failf("refused for a reason that its node could not have: %v", x)
	}
}

// checkAcks checks that x's change reached its own node and at least x.acks others. The caller must hold m.mu.
func (m *crdtModel) checkAcks(x *request, had int) {
	mayBeOthers := m.shortLogs && !x.exclusive // if x's change was trimmed, x.dots may belong to a later request
	if len(x.dots) > 0 && had <= x.acks && !mayBeOthers {
		m.failf("accepted, but only %d nodes have it: %v", had, x)
	}
}

// otherEntry reports whether a request other than x may have parked the same vehicle.
func (m *crdtModel) otherEntry(x *request) bool {
	if len(m.agreedLot[x.plate]) > 0 {
		return true
	}
	return slices.ContainsFunc(m.requests, func(o *request) bool { return o != x && o.plate == x.plate && !o.out })
}

func (m *crdtModel) concurrentExit(x *request) bool {
	return slices.ContainsFunc(m.requests, func(o *request) bool {
		overlaps := o.end.IsZero() || !o.end.Before(x.begin)
		return o.plate == x.plate && o.out && overlaps
	})
}

// inEveryLot reports whether x's vehicle must be parked on every replica: it was in the checkpoint, and only x can have
// removed it.
func (m *crdtModel) inEveryLot(x *request) bool {
	entries := m.agreedLot[x.plate]
	if m.startedApart.Load() || len(entries) == 0 || m.lost[entries[0]] {
		return false
	}
	return !slices.ContainsFunc(m.requests, func(o *request) bool { return o != x && o.plate == x.plate && o.out })
}

// recordLosses marks as lost the changes that only the dead node n had, so that checkAgreed doesn't require them.
func (m *crdtModel) recordLosses(n *testNode, survivors []*testNode) {
	m.mu.Lock()
	defer m.mu.Unlock()
	versions := make([]crdt.Version, len(survivors))
	for i, o := range survivors {
		versions[i] = o.Version()
	}
	had := n.Version()
	isLost := func(d crdt.Dot) bool {
		return had.Contains(d) && !slices.ContainsFunc(versions, func(v crdt.Version) bool { return v.Contains(d) })
	}
	agreedSurvives := slices.ContainsFunc(versions, func(v crdt.Version) bool { return v.Covers(m.agreedVersion) })
	if !agreedSurvives { // the settings may revert to their defaults
		m.spaces = append(m.spaces, 100)
		m.gates = append(m.gates, 4)
		m.lostExits = true
	}
	for _, x := range m.requests {
		if slices.ContainsFunc(x.dots, isLost) || m.shortLogs && slices.ContainsFunc(x.trimmedDots(), isLost) {
			x.lost = true
		}
	}
	for _, dots := range m.agreedLot {
		for _, d := range dots {
			if isLost(d) {
				m.lost[d] = true
			}
		}
	}
}

// checkAgreed checks the state that the nodes have converged on, and makes it the new checkpoint. It returns all
// violations found since the previous checkpoint.
func (m *crdtModel) checkAgreed(now map[lot.Plate][]crdt.Dot, seen crdt.Version, spaces lot.Spaces, gates int) (violations []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	byPlate := make(map[lot.Plate][]*request)
	for _, x := range m.requests {
		byPlate[x.plate] = append(byPlate[x.plate], x)
	}
	in := make(map[crdt.Dot]bool)
	for _, dots := range now {
		for _, d := range dots {
			in[d] = true
		}
	}
	history := func(p lot.Plate) (s string) {
		for _, x := range byPlate[p] {
			s += "\n    " + x.String()
		}
		return s + fmt.Sprintf("\n    in the lot before: %v, now: %v", m.agreedLot[p], now[p])
	}
	checkKept := func(p lot.Plate, d crdt.Dot, asked time.Time) {
		if !in[d] && !slices.ContainsFunc(byPlate[p], func(x *request) bool { return x.couldRemove(d, asked) }) {
			m.failf("the entry %v of %s was lost:%s", d, p, history(p))
		}
	}
	// An entry must persist until an exit removes it, and must then stay removed.
	for p, dots := range m.agreedLot {
		for _, d := range dots {
			if !m.lost[d] {
				checkKept(p, d, time.Time{})
			}
		}
	}
	for _, x := range m.requests {
		switch {
		case !x.accepted() || x.lost:
		case !x.out && len(x.dots) == 1:
			checkKept(x.plate, x.dots[0], x.begin)
		case x.out:
			for _, d := range liveDots(x.before) {
				wasRemoved := !x.byGate || !slices.Contains(liveDots(x.after), d)
				if in[d] && wasRemoved {
					m.failf("the entry %v is in the lot again after its exit: %v%s", d, x, history(x.plate))
				}
			}
		}
	}
	// Every entry in the lot must come from a request.
	for p, dots := range now {
		for _, d := range dots {
			if m.lostExits && m.agreedVersion.Contains(d) {
				continue
			}
			if m.departed[d] {
				m.failf("the entry %v of %s left the lot in an earlier phase:%s", d, p, history(p))
			}
			couldHaveEntered := func(x *request) bool {
				if x.out || x.refused() {
					return false
				}
				return len(x.dots) == 0 || slices.Contains(x.dots, d)
			}
			if !slices.Contains(m.agreedLot[p], d) && !slices.ContainsFunc(byPlate[p], couldHaveEntered) {
				m.failf("no user entered %v of %s:%s", d, p, history(p))
			}
		}
	}
	if spaces.Taken != len(now) {
		m.failf("%d spaces are taken, but %d vehicles are in the lot", spaces.Taken, len(now))
	}
	if !slices.Contains(m.spaces, spaces.Total) || !slices.Contains(m.gates, gates) {
		m.failf("%d spaces and %d gates, want one of %v and %v", spaces.Total, gates, m.spaces, m.gates)
	}
	// Advance the checkpoint.
	for _, dots := range m.agreedLot {
		for _, d := range dots {
			if !in[d] && !m.lost[d] {
				m.departed[d] = true
			}
		}
	}
	for _, x := range m.requests {
		for _, d := range x.dots {
			if !x.out && !in[d] && !x.lost {
				m.departed[d] = true
			}
		}
	}
	// Keep requests with an unknown outcome. They may still take effect, even a minute later on a link with 50% loss.
	m.requests = slices.DeleteFunc(m.requests, func(x *request) bool { return x.accepted() || x.refused() })
	m.agreedLot = now
	m.agreedVersion = seen
	m.lost = make(map[crdt.Dot]bool)
	m.lostExits = false
	m.spaces = []int{spaces.Total}
	m.gates = []int{gates}
	violations = m.violations
	m.violations = nil
	return violations
}

// addSetting allows v as the number of spaces or gates.
func (m *crdtModel) addSetting(spaces bool, v int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if spaces {
		m.spaces = append(m.spaces, v)
	} else {
		m.gates = append(m.gates, v)
	}
}
