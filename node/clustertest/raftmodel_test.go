package clustertest

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"parking/lot"
	"parking/node/event"
)

// There are more plates than spaces, so that the lot is often full.
const raftPlates, raftSpaces = 12, 8

// raftHistory has the requests of all users with their answers. Instead of times, the requests have numbers in the order of
// events, because several events can happen at the same virtual time.
type raftHistory struct {
	clock atomic.Int64
	mu    sync.Mutex
	all   []porcupine.Operation
}

// begin records the beginning of a request. The caller calls end with the answer.
func (h *raftHistory) begin(plate lot.Plate, out bool) (end func(answer lot.Code)) {
	o := porcupine.Operation{Call: h.clock.Add(1)}
	return func(answer lot.Code) {
		switch answer {
		case lot.Unreachable:
			return // nothing has changed, and nobody has learned anything
		case lot.Unknown:
			o.Return = o.Call // from then on, the group may carry out the request at any time
		default:
			o.Return = h.clock.Add(1)
		}
		o.Input = raftRequest{plate, out, answer}
		h.mu.Lock()
		defer h.mu.Unlock()
		h.all = append(h.all, o)
	}
}

type raftRequest struct {
	plate  lot.Plate
	out    bool
	answer lot.Code
}

// A vehicleState also counts the unknown requests that the group may still carry out. The model uses one only when an
// answer needs it. If porcupine placed each of them, its search would be exponential.
type vehicleState struct {
	isIn           bool
	entries, exits int
}

// raftModel says which answers about one vehicle are possible.
var raftModel = porcupine.Model{
	Init: func() any { return vehicleState{} },
	Step: func(state, input, _ any) (isPossible bool, next any) {
		v := state.(vehicleState)
		r := input.(raftRequest)
		isAccepted := r.answer == ""
		wasIn := r.answer == lot.Present || (isAccepted && r.out)
		switch {
		case r.answer == lot.Unknown && r.out:
			v.exits++
			return true, v
		case r.answer == lot.Unknown:
			v.entries++
			return true, v
		case !slices.Contains([]lot.Code{"", lot.Present, lot.Absent, lot.Full}, r.answer):
			return false, v
		case wasIn && !v.isIn:
			v.entries--
		case !wasIn && v.isIn:
			v.exits--
		}
		v.isIn = wasIn
		if isAccepted {
			v.isIn = !r.out
		}
		return v.entries >= 0 && v.exits >= 0, v
	},
}

// check returns the plates whose answers contradict each other.
func (h *raftHistory) check() (violations []string) {
	byPlate := make(map[lot.Plate][]porcupine.Operation)
	for _, o := range h.all {
		p := o.Input.(raftRequest).plate
		byPlate[p] = append(byPlate[p], o)
	}
	for _, p := range slices.Sorted(maps.Keys(byPlate)) {
		result := porcupine.CheckOperationsTimeout(raftModel, byPlate[p], 20*time.Second)
		if result != porcupine.Ok {
			violations = append(violations, fmt.Sprintf("the %d answers about %s fit no order: %v", len(byPlate[p]), p, result))
		}
	}
	return violations
}

// applyChecker checks each step of each replica. All of them must make the same changes in the same order.
type applyChecker struct {
	mu         sync.Mutex
	digests    map[lot.ChangeID][16]byte // after each change, the digest of the first replica that made it
	violations []string
}

func (r *applyChecker) errors() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.violations
}

// check checks one step of a replica, and reports whether it opens another lot. owners belongs to that replica, and has
// the process with the latest claim to each gate since the last snapshot.
func (r *applyChecker) check(name string, owners map[lot.GateID]lot.Host, a event.Applied) (opensAnother bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fail := func(format string, args ...any) {
		r.violations = append(r.violations, name+": "+fmt.Sprintf(format, args...))
	}
	if a.Whole {
		clear(owners)
		return false
	}
	id := a.Changes[0].ChangeID
	if first, isKnown := r.digests[id]; isKnown && first != a.Digest {
		fail("another replica differs after %v", a.Changes[0])
	} else if !isKnown && len(r.digests) > 0 && a.Spaces.Taken == 0 {
		opensAnother = slices.ContainsFunc(a.Changes, func(c lot.Change) bool { return c.Setting.Initial })
	}
	r.digests[id] = a.Digest
	if a.Spaces.Taken > a.Spaces.Total {
		fail("%d vehicles in %d spaces after %v", a.Spaces.Taken, a.Spaces.Total, a.Changes[0])
	}
	isByGate := slices.ContainsFunc(a.Changes, func(c lot.Change) bool { return c.Kind == lot.Counted })
	for _, c := range a.Changes {
		switch owner, isKnown := owners[c.Gate]; {
		case c.Kind == lot.Claimed:
			owners[c.Gate] = c.Host
		case isByGate && c.Gate != 0 && isKnown && owner != c.Host:
			fail("gate %d has moved to %s, but %s still changed the lot: %v", c.Gate, owner.Node, c.Host.Node, c)
		}
	}
	return opensAnother
}
