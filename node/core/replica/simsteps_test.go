package replica

import (
	"slices"
	"strconv"

	"parking/lot"
	"parking/lot/crdt"
)

type simOp uint8

const (
	opMutate  simOp = iota // a replica records an entry, an exit, a passage through a gate, or a setting
	opChain                // several mutations of one plate, each superseding the previous one
	opDeliver              // one packet arrives
	opEvent                // several mutations arrive in one message
	opLose
	opPull  // a transfer starts
	opChunk // a part of a transfer arrives
	opBreak // a transfer is aborted
	opForge // a replica must reject a mutation that has its own ID but that it never made
	opPlan
	opMove
	opView
	opCut
	opHeal
	opCrash
	opRestart
	opClock
	simOpCount
)

var simOpNames = [simOpCount]string{
	"mutate", "chain", "deliver", "event", "lose", "pull", "chunk", "break", "forge", "plan", "move", "view", "cut",
	"heal", "crash", "restart", "clock",
}

func (op simOp) String() string { return simOpNames[op] }

var simOpWeights = [simOpCount]uint32{
	opMutate: 110, opChain: 5, opDeliver: 1000, opEvent: 25, opLose: 15, opPull: 2, opChunk: 16, opForge: 2,
	opPlan: 6, opMove: 3, opView: 6, opCut: 1, opHeal: 1, opCrash: 1, opRestart: 3, opClock: 1,
}

const maxSimGates = 6

// step performs a random operation, chosen by weight, or does nothing if that one isn't currently possible.
func (w *simWorld) step() {
	x := w.rng.Uint32N(w.config.totalWeight)
	op := simOp(0)
	for ; x >= w.config.weights[op]; op++ {
		x -= w.config.weights[op]
	}
	w.now += int64(w.rng.Uint32N(16) / 15 * 3)
	r := w.replicas[w.rng.IntN(len(w.replicas))]
	if r.down && op != opRestart && op != opCut && op != opHeal && op != opDeliver && op != opChunk && op != opLose {
		return
	}
	switch op {
	case opMutate:
		w.mutate(r)
	case opChain:
		w.makeChain(r)
	case opDeliver:
		w.deliver()
	case opEvent:
		w.sendEvent(r)
	case opLose:
		w.losePacket()
	case opPull:
		w.startTransfer(r, w.replicas[w.rng.IntN(len(w.replicas))])
	case opChunk:
		if n := len(w.transfers); n > 0 {
			w.continueTransfer(w.rng.IntN(n), w.chance(w.config.breaks))
		}
	case opForge:
		w.forge(r)
	case opPlan:
		w.applyPlan(r)
	case opMove:
		w.move(r, w.replicas[w.rng.IntN(len(w.replicas))])
	case opView:
		w.updateView(r)
		w.record(opView, r, 0)
	case opCut:
		w.partition(r)
	case opHeal:
		w.heal()
		w.record(opHeal, r, 0)
	case opCrash:
		w.crash(r)
	case opRestart:
		if r.down {
			w.restart(r)
			w.updateView(r)
			w.record(opRestart, r, int32(r.restarts))
		}
	case opClock:
		r.skewMillis = w.rng.Int64N(1_000_000) - 500_000
		w.record(opClock, r, 0)
	}
}

func (w *simWorld) mutate(r *simReplica) {
	switch x := w.rng.Uint32N(100); {
	case x < 3:
		w.writeSetting(r, keyGates, 1+w.rng.IntN(maxSimGates), x == 0)
	case x < 6:
		w.writeSetting(r, keySpaces, 1+w.rng.IntN(100), x == 3)
	case x < 12:
		g := lot.GateID(1 + w.rng.IntN(maxSimGates))
		w.addMutation(r, countPassage(r.doc, r.now(), g, x < 9))
	default:
		w.enterOrExit(r, w.plate(), w.rng.IntN(100) < w.config.exits)
	}
}

func (w *simWorld) plate() lot.Plate { return simPlates[w.rng.IntN(w.config.plates)] }

var simPlates = func() (all []lot.Plate) {
	for n := range 20_000 {
		p := "P" + strconv.Itoa(n)
		if n%5 == 0 {
			p = "ÄÖ ÜÄÖÜÄÖÜ " + strconv.Itoa(n) // over 16 bytes, so the CRDT can't store it inline
		}
		all = append(all, lot.Plate(p))
	}
	return all
}()

func (w *simWorld) enterOrExit(r *simReplica, p lot.Plate, out bool) int32 {
	g := lot.GateID(1 + w.rng.IntN(maxSimGates))
	if out {
		return w.addMutation(r, r.doc.Exit(r.now(), p, g-1))
	}
	return w.addMutation(r, r.doc.Enter(r.now(), p, g))
}

func (w *simWorld) writeSetting(r *simReplica, key string, v int, isInitial bool) {
	w.addMutation(r, setSetting(r.doc, r.now(), key, v, isInitial))
}

// addMutation checks r's new mutation, adds it to the model and sends it to the other replicas. It returns the mutation's ID.
func (w *simWorld) addMutation(r *simReplica, m crdt.Mutation) int32 {
	k := w.model
	key := k.key(&m)
	w.scratch = k.live(r.seen, key, w.scratch[:0])
	live := w.scratch
	if want := (crdt.Dot{Replica: r.doc.Self(), Seq: uint64(len(k.ids[r.doc.Self()])) + 1}); m.Dot != want {
		w.fail("%v made the dot %v, want %v", r.doc.Self(), m.Dot, want)
	}
	if len(m.Supersedes) != len(live) {
		w.fail("%v of %v supersedes %v, not %d values", m.Dot, k.keys[key], m.Supersedes, len(live))
	}
	for _, id := range live {
		was := &k.mutations[id]
		if !slices.Contains(m.Supersedes, was.Dot) {
			w.fail("%v of %v supersedes %v, without %v", m.Dot, k.keys[key], m.Supersedes, was.Dot)
		}
		if m.Stamp <= was.Stamp {
			w.fail("%v is stamped %d, not after %d of %v, which it supersedes", m.Dot, m.Stamp, was.Stamp, was.Dot)
		}
	}
	if m.Stamp <= r.lastStamp {
		w.fail("%v is stamped %d, not after %d", m.Dot, m.Stamp, r.lastStamp)
	}
	r.lastStamp = m.Stamp
	id := k.add(m, key, live)
	r.seen.add(id)
	w.record(opMutate, r, id)
	for _, to := range w.replicas {
		if to == r {
			continue
		}
		if !w.chance(w.config.loss) {
			w.packets = append(w.packets, simPacket{int32(r.index), int32(to.index), id})
		}
	}
	return id
}

// makeChain makes a series of mutations to one plate. Usually a random replica receives each mutation and makes the
// next. Finally, one replica receives the whole series in reverse order.
func (w *simWorld) makeChain(r *simReplica) {
	p := w.plate()
	var ids []int32
	for range 2 + w.rng.IntN(5) {
		id := w.enterOrExit(r, p, w.chance(300))
		ids = append(ids, id)
		if to := w.replicas[w.rng.IntN(len(w.replicas))]; !to.down && w.chance(700) {
			w.receive(to, id, opChain)
			r = to
		}
	}
	if to := w.replicas[w.rng.IntN(len(w.replicas))]; !to.down {
		for _, id := range slices.Backward(ids) {
			w.receive(to, id, opChain)
		}
	}
}
