package replica

import (
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"parking/gates"
	"parking/lot"
	"parking/lot/crdt"
	"parking/node/testkit"
)

// simWorld simulates CRDT replication and gate placement on one goroutine, without real nodes. Replicas have short logs and
// skewed clocks, and can crash. The network can be partitioned, abort transfers, and lose, duplicate or reorder packets.
//
// A run is a series of episodes, each with fresh replicas that must converge at its end. The seed determines every
// step, which TestKernelSimulationReplays checks by hashing them.
type simWorld struct {
	rng     *rand.Rand
	steps   uint64
	hash    uint64
	trace   [64]simStep // the latest steps, in a ring buffer
	episode int

	config    episodeConfig
	now       int64 // milliseconds since 1970
	model     *simModel
	replicas  []*simReplica
	blocked   [][]bool // blocked[from][to] means that traffic in that direction is cut
	packets   []simPacket
	transfers []*simTransfer
	scratch   []int32

	opCounts [simOpCount]uint64
}

type episodeConfig struct {
	replicas, log, plates, steps int
	exits                        int    // percentage of movements that are exits
	loss, dup, breaks            uint32 // per mille: packets lost, packets duplicated, transfers aborted
	order                        int    // which packet arrives next: 0 any, 1 the newest, 2 one of the newest eight
	weights                      [simOpCount]uint32
	totalWeight                  uint32
}

// A simReplica is one simulated node. Its document must match what the model predicts from the mutations it has seen.
type simReplica struct {
	index      int
	self       lot.Host
	now        func() time.Time
	doc        *crdt.Document
	seen       seenSet
	restarts   int
	lastStamp  crdt.Stamp
	skewMillis int64
	down       bool
	joined     bool // has pulled from the cluster, or bootstrapped its own lot
	view       []gates.Member
	runs       []bool // runs[g] is true if this node runs gate g
}

// simPacket is a mutation in flight.
type simPacket struct {
	from, to int32
	id       int32
}

// simStep is an entry in the trace that is printed on failure.
type simStep struct {
	op      simOp
	replica int32
	detail  int32
	step    uint64
}

// errViolation distinguishes the panic of a failed check from a panic in the code under test.
var errViolation = errors.New("kernel simulation")

func (w *simWorld) fail(format string, args ...any) {
	panic(fmt.Errorf("%w: %s", errViolation, fmt.Sprintf(format, args...)))
}

func newSimWorld(seed uint64) *simWorld {
	return &simWorld{model: &simModel{}, rng: rand.New(rand.NewPCG(seed, 0x6b65726e656c))}
}

// simulate runs the given number of steps, plus as many as the last episode needs to converge.
func (w *simWorld) simulate(steps uint64) (err error) {
	defer func() {
		switch p := recover(); e := p.(type) {
		case nil:
		case error:
			if !errors.Is(e, errViolation) {
				e = fmt.Errorf("%w\n%s", e, debug.Stack())
			}
			err = fmt.Errorf("world %d, step %d: %w\nthe steps before:\n%s", w.episode, w.steps, e, w.recentSteps())
		default:
			panic(p)
		}
	}()
	for w.steps < steps {
		w.startEpisode()
		for end := min(steps, w.steps+uint64(w.config.steps)); w.steps < end; {
			w.step()
		}
		w.endEpisode()
		w.episode++
	}
	return nil
}

// record counts a step and adds it to the trace and the running hash.
func (w *simWorld) record(op simOp, r *simReplica, detail int32) {
	w.trace[w.steps%uint64(len(w.trace))] = simStep{op, int32(r.index), detail, w.steps}
	w.steps++
	w.opCounts[op]++
	d := r.doc.Digest()
	h := w.hash ^ uint64(op)<<56 ^ uint64(r.index)<<48 ^ uint64(uint32(detail))
	for _, half := range [][]byte{d[:8], d[8:]} {
		h = (h ^ binary.BigEndian.Uint64(half)) * 0x9e3779b97f4a7c15
		h ^= h >> 32
	}
	w.hash = h
}

func (w *simWorld) recentSteps() string {
	var b strings.Builder
	for i := range uint64(len(w.trace)) {
		if e := w.trace[(w.steps+i)%uint64(len(w.trace))]; e.step+uint64(len(w.trace)) >= w.steps && w.steps > 0 {
			fmt.Fprintf(&b, "%d %v at %d: %d\n", e.step, e.op, e.replica, e.detail)
		}
	}
	return b.String()
}

// chance returns true with probability perMille/1000.
func (w *simWorld) chance(perMille uint32) bool { return w.rng.Uint32N(1000) < perMille }

func oneOf[T any](w *simWorld, all ...T) T { return all[w.rng.IntN(len(all))] }

func (w *simWorld) startEpisode() {
	l := episodeConfig{
		replicas: 3 + w.rng.IntN(5),
		log:      oneOf(w, 4, 16, 64, 256, 1024),
		plates:   oneOf(w, 2, 20, 100, 500),
		steps:    10000 + w.rng.IntN(50000),
		exits:    oneOf(w, 20, 45, 60),
		loss:     oneOf[uint32](w, 0, 20, 150),
		dup:      oneOf[uint32](w, 300, 600, 850),
		breaks:   oneOf[uint32](w, 0, 100, 400),
		order:    w.rng.IntN(3),
		weights:  simOpWeights,
	}
	if l.plates == 2 { // use fewer steps, since two plates build up long histories that are slow to check
		l.steps /= 8
	}
	if w.chance(12) { // occasionally use so many plates that a full state takes many chunks
		l.plates, l.steps, l.exits, l.log = len(simPlates), 25000, 5, 8
		l.weights[opMutate] *= 4
	}
	for op := range l.weights { // vary the mix of operations between episodes
		l.weights[op] *= oneOf[uint32](w, 1, 2, 2, 2, 6)
		l.totalWeight += l.weights[op]
	}
	w.config = l
	w.now = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	w.model = newSimModel(w.model)
	w.packets, w.transfers, w.replicas = w.packets[:0], nil, nil
	w.blocked = make([][]bool, l.replicas)
	for i := range l.replicas {
		w.blocked[i] = make([]bool, l.replicas)
		w.replicas = append(w.replicas, &simReplica{index: i, restarts: -1})
		w.restart(w.replicas[i])
	}
	for _, r := range w.replicas {
		w.updateView(r)
	}
	w.startAlone(w.replicas[0])
}

// restart gives r a new incarnation with an empty document.
func (w *simWorld) restart(r *simReplica) {
	name := string(rune('a'+r.index)) + "arry"
	incarnation := w.rng.Uint64()
	*r = simReplica{index: r.index, restarts: r.restarts + 1, skewMillis: r.skewMillis, runs: make([]bool, maxSimGates+1)}
	r.self = lot.Host{Node: name, Incarnation: incarnation}
	r.now = func() time.Time { return time.UnixMilli(w.now + r.skewMillis) }
	r.doc = crdt.New(crdt.NewReplica(name, incarnation), w.config.log)
}

var (
	simSeed  = flag.Uint64("sim.seed", 0, "seed of the kernel simulation (0: three fixed ones and one from testkit.Seed)")
	simSteps = flag.Uint64("sim.steps", 0, "steps of the kernel simulation (0: a few seconds)")
)

func TestKernelSimulation(t *testing.T) {
	seeds, steps := []uint64{1, 2, 3, 3 + testkit.Seed(t)}, uint64(500_000)
	if *simSeed != 0 {
		seeds = []uint64{*simSeed}
	}
	switch {
	case *simSteps != 0:
		steps = *simSteps
	case !testkit.Long || testkit.Race:
		steps /= 5
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulateKernel(t, seed, steps) })
	}
}

func simulateKernel(t *testing.T, seed, steps uint64) (hash uint64) {
	t.Helper()
	w := newSimWorld(seed)
	defer debug.SetGCPercent(debug.SetGCPercent(3000)) // fewer collections speed up the simulation
	began := time.Now()
	err := w.simulate(steps)
	took := time.Since(began)
	t.Logf("seed %d: %d steps in %d worlds, hash %016x, %.2f million steps/s", seed, w.steps, w.episode, w.hash, float64(w.steps)/took.Seconds()/1e6)
	var did strings.Builder
	for op, n := range w.opCounts {
		fmt.Fprintf(&did, "%d %v, ", n, simOp(op))
	}
	t.Log(did.String())
	if err != nil {
		t.Fatalf("%v\nrepeat it with: go test ./node/core/replica -run KernelSimulation -sim.seed=%d -sim.steps=%d", err, seed, steps)
	}
	return w.hash
}

// A seed must always produce the same run, despite Go's random map iteration order.
func TestKernelSimulationReplays(t *testing.T) {
	seed := testkit.SeedFrom(t, *simSeed)
	const steps = 50_000
	if a, b := simulateKernel(t, seed, steps), simulateKernel(t, seed, steps); a != b {
		t.Errorf("seed %d gives the hashes %016x and %016x", seed, a, b)
	}
}
