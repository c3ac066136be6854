package clustertest

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"

	"parking/lot"
	"parking/node/event"
)

// There are more plates than spaces, so that the lot is often full.
const raftPlates, raftSpaces = 12, 7

// use sends random requests to random nodes, one after the other.
func (s *raftSim) use(id int, ends time.Time) {
	r := rand.New(rand.NewPCG(s.seed, uint64(1000+id)))
	for ; time.Now().Before(ends); time.Sleep(time.Duration(r.Int64N(int64(200 * time.Millisecond)))) {
		up := s.running()
		if len(up) == 0 {
			continue
		}
		n, plate, gate := up[r.IntN(len(up))], r.IntN(raftPlates), lot.GateID(1+r.IntN(4))
		kind := r.IntN(5)
		if kind == 4 {
			s.read(id, n, plate)
			continue
		}
		s.move(id, n, plate, gate, kind%2 == 1, kind > 1)
	}
}

// move lets a vehicle in or out, through a gate or by a command of a user who has seen it. It returns the answer.
func (s *raftSim) move(id int, n *testNode, plate int, gate lot.GateID, out, byGate bool) (answer string) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	p, end := raftPlate(plate), s.history.begin(id, plate, out)
	var err error
	switch {
	case byGate && out:
		err = n.Exit(ctx, gate, p)
	case byGate:
		err = n.Enter(ctx, gate, p)
	case out:
		_, err = n.TrackExit(ctx, p, 0)
	default:
		_, err = n.TrackEntry(ctx, p, gate)
	}
	answer = string(lot.CodeOf(err))
	switch {
	case err == nil:
		answer = "ok"
	case strings.HasPrefix(err.Error(), "not ready"), strings.HasSuffix(err.Error(), "before it was ready"):
		answer = string(lot.Unreachable) // the node has not joined the others, so it sent nothing
	}
	if s.isDead(n) {
		answer = string(lot.Unknown) // nobody hears the answer of a dead process
	}
	end(answer)
	s.count(answer)
	s.logf("%s: %s out=%v byGate=%v gate=%d: %s %v", n.Name(), p, out, byGate, gate, answer, err)
	return answer
}

// read asks whether a vehicle is in the lot.
func (s *raftSim) read(id int, n *testNode, plate int) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	end := s.history.begin(id, plate, false)
	answer := "no read"
	if n.CatchUp(ctx) == nil && !s.isDead(n) {
		answer = "not in"
		if _, isIn := n.Vehicle(raftPlate(plate)); isIn {
			answer = "in"
		}
	}
	end(answer)
	s.count(answer)
	s.logf("%s: read %s: %s", n.Name(), raftPlate(plate), answer)
}

func raftPlate(n int) lot.Plate { return lot.Plate(fmt.Sprint("CAR ", n)) }

// answers has the requests of all users with their answers. Instead of times, the requests have numbers in the order of
// events, because several events can happen at the same virtual time.
type answers struct {
	clock atomic.Int64
	mu    sync.Mutex
	all   []porcupine.Operation
}

// begin records the beginning of a request. The caller calls end with the answer.
func (h *answers) begin(user, plate int, out bool) (end func(answer string)) {
	o := porcupine.Operation{ClientId: user, Call: h.clock.Add(1)}
	return func(answer string) {
		switch answer {
		case string(lot.Unreachable), "no read":
			return // nothing has changed, and nobody has learned anything
		case string(lot.Unknown):
			o.Return = math.MaxInt64 // the group may carry out the request at any time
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
	plate  int
	out    bool
	answer string
}

// raftModel says which answers are possible while a vehicle is in the lot or not.
var raftModel = porcupine.Model{
	Init: func() any { return false },
	Step: func(state, input, _ any) (isPossible bool, next any) {
		isIn, r := state.(bool), input.(raftRequest)
		switch r.answer {
		case "ok":
			return isIn == r.out, !r.out
		case string(lot.Unknown): // if the group never carries out the request, porcupine can put it after all others
			return true, !r.out
		case "in", string(lot.Present):
			return isIn, isIn
		case "not in", string(lot.Absent), string(lot.Full):
			return !isIn, isIn
		}
		return false, isIn
	},
}

// check returns the plates whose answers contradict each other.
func (h *answers) check() (wrong []string) {
	byPlate := make(map[int][]porcupine.Operation)
	for _, o := range h.all {
		p := o.Input.(raftRequest).plate
		byPlate[p] = append(byPlate[p], o)
	}
	for _, p := range slices.Sorted(maps.Keys(byPlate)) {
		if result := porcupine.CheckOperationsTimeout(raftModel, byPlate[p], 20*time.Second); result != porcupine.Ok {
			wrong = append(wrong, fmt.Sprintf("the %d answers about %s fit no order: %v", len(byPlate[p]), raftPlate(p), result))
		}
	}
	return wrong
}

// replays checks each step of each replica. All of them must make the same changes in the same order.
type replays struct {
	mu      sync.Mutex
	digests map[lot.ChangeID][16]byte // after each change, the digest of the first replica that made it
	wrong   []string
}

func newReplays() *replays { return &replays{digests: make(map[lot.ChangeID][16]byte)} }

func (r *replays) observe(n *testNode) {
	owners := make(map[lot.GateID]lot.Host) // the process with the latest claim; none after a snapshot
	n.Events().Applied.Attach(func(a event.Applied) {
		r.mu.Lock()
		defer r.mu.Unlock()
		fail := func(format string, args ...any) {
			r.wrong = append(r.wrong, n.Name()+": "+fmt.Sprintf(format, args...))
		}
		if a.Whole {
			clear(owners)
			return
		}
		if first, isKnown := r.digests[a.Changes[0].ChangeID]; isKnown && first != a.Digest {
			fail("another replica differs after %v", a.Changes[0])
		}
		r.digests[a.Changes[0].ChangeID] = a.Digest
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
	})
}
