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

// A raftHistory records operations for the linearizability check. It uses a logical clock, because several events can
// share one instant of virtual time.
type raftHistory struct {
	clock atomic.Int64
	mu    sync.Mutex
	all   []porcupine.Operation
}

// begin records a request's invocation. Call end with the response.
func (h *raftHistory) begin(plate lot.Plate, out bool) (end func(answer lot.Code)) {
	o := porcupine.Operation{Call: h.clock.Add(1)}
	return func(answer lot.Code) {
		switch answer {
		case lot.Unreachable:
			return // the request had no effect, and says nothing about the lot
		case lot.Unknown:
			o.Return = o.Call // may take effect at any later time; see vehicleState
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

// A vehicleState is raftModel's state. Its entries and exits count requests with unknown outcomes, which the model
// applies only when needed to explain a later response. Letting porcupine try each one at every point in the history
// would make its search exponential.
type vehicleState struct {
	isIn           bool
	entries, exits int
}

// raftModel is the sequential specification of one vehicle.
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

// An applyChecker checks state machine safety: all Raft replicas must apply the same changes in the same order.
type applyChecker struct {
	mu         sync.Mutex
	digests    map[lot.ChangeID][16]byte // digest after each change
	violations []string
}

func (r *applyChecker) errors() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.violations
}

// check verifies a batch that the named replica applied: digests must agree, the lot must not be over capacity, and a gate's
// changes must come from its owner. It also updates owners, and reports whether the batch bootstraps a second lot.
func (r *applyChecker) check(name string, owners map[lot.GateID]lot.Host, a event.Applied) (opensAnother bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fail := func(format string, args ...any) {
		r.violations = append(r.violations, name+": "+fmt.Sprintf(format, args...))
	}
	if a.IsFullState {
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
