package replica

import (
	"slices"

	"parking/lot/crdt"
	"parking/lot/wire"
)

// A simTransfer is a pull in progress, which delivers either a delta or a full state in parts.
type simTransfer struct {
	to, from                 *simReplica
	toRestarts, fromRestarts int

	deltas  [][]byte
	missing seenSet // mutations that have not arrived yet

	state         *crdt.State
	chunks        []*wire.StateChunk // the encoded state; if nil, it is encoded afresh for each part
	seen          seenSet            // mutations in the state
	stager        crdt.Stager
	partsReceived int
}

func (w *simWorld) startTransfer(to, from *simReplica) {
	if to == from || from.down || w.blocked[from.index][to.index] || w.blocked[to.index][from.index] || len(w.transfers) > 20 {
		return
	}
	if t := w.newTransfer(to, from, w.chance(200)); t != nil {
		w.transfers = append(w.transfers, t)
	}
}

// newTransfer prepares to send the mutations that the receiver is missing. If ownOnly is set, it sends only those that
// the sender made itself. It returns nil if the replicas are equal, or if ownOnly is set and some of those mutations
// have dropped out of the sender's log.
func (w *simWorld) newTransfer(to, from *simReplica, ownOnly bool) *simTransfer {
	same := to.seen.equal(from.seen)
	if (to.doc.Digest() == from.doc.Digest()) != same {
		w.fail("the digests are %v of %v and %v of %v, but whether both have the same mutations is %v",
			to.doc.Digest(), to.doc.Self(), from.doc.Digest(), from.doc.Self(), same)
	}
	w.record(opPull, to, int32(from.index))
	if same {
		to.joined = to.joined || from.joined
		return nil
	}
	version := to.doc.Version()
	if w.chance(100) {
		v, err := crdt.DecodeVersion(crdt.EncodeVersion(version))
		if err != nil {
			w.fail("a version: %v", err)
		}
		version = v
	}
	t := &simTransfer{to: to, from: from, toRestarts: to.restarts, fromRestarts: from.restarts, missing: from.seen.without(to.seen)}
	if covers := from.doc.Covers(version); covers != to.seen.subsetOf(from.seen) {
		w.fail("%v covers %v: %v", from.doc.Self(), to.doc.Self(), covers)
	}
	var delta []crdt.Mutation
	if ownOnly {
		var isComplete bool
		if delta, isComplete = from.doc.Own(version); !isComplete {
			return nil
		}
		of := make(seenSet, len(t.missing))
		for _, id := range w.model.ids[from.doc.Self()] {
			if t.missing.has(id) {
				of.add(id)
			}
		}
		t.missing = of
	} else {
		delta, t.state = from.doc.Since(version)
	}
	if t.state != nil {
		t.seen = slices.Clone(from.seen)
		if !w.chance(200) {
			t.chunks = slices.Collect(t.state.Chunks)
		}
		return t
	}
	lacks := slices.Clone(t.missing)
	for i := range delta {
		id, ok := w.model.id(delta[i].Dot)
		if !ok || !lacks.has(id) {
			w.fail("%v sends to %v %v, which the receiver has", from.doc.Self(), to.doc.Self(), delta[i].Dot)
		}
		lacks.remove(id)
	}
	if !lacks.empty() {
		w.fail("%v does not send to %v all missing mutations", from.doc.Self(), to.doc.Self())
	}
	t.deltas = crdt.Pack(64+w.rng.IntN(300), delta)
	return t
}

// continueTransfer delivers the next part of transfer i, or aborts it.
func (w *simWorld) continueTransfer(i int, broken bool) {
	t := w.transfers[i]
	broken = broken || t.to.restarts != t.toRestarts || t.from.restarts != t.fromRestarts || t.to.down || t.from.down
	if !broken && (w.blocked[t.from.index][t.to.index] || w.blocked[t.to.index][t.from.index]) {
		if w.chance(900) { // a partition usually stalls the transfer instead of aborting it
			return
		}
		broken = true
	}
	if broken || w.receivePart(t) {
		last := len(w.transfers) - 1
		w.transfers[i] = w.transfers[last]
		w.transfers = w.transfers[:last]
		if broken {
			w.record(opBreak, t.to, int32(t.from.index))
		}
	}
}

func (w *simWorld) receivePart(t *simTransfer) (done bool) {
	if t.state == nil {
		return w.receiveDelta(t)
	}
	chunk, last := t.next()
	before := t.to.doc.Digest()
	if err := t.stager.Add(chunk); err != nil {
		w.fail("part %d of a state of %v: %v", t.partsReceived, t.from.doc.Self(), err)
	}
	if t.to.doc.Digest() != before {
		w.fail("an incomplete state changed %v", t.to.doc.Self())
	}
	t.partsReceived++
	if last {
		w.joinState(t)
	}
	w.record(opChunk, t.to, int32(t.partsReceived))
	return last
}

// next returns the state's next chunk and reports whether it is the last.
func (t *simTransfer) next() (c *wire.StateChunk, last bool) {
	if t.chunks != nil {
		return t.chunks[t.partsReceived], t.partsReceived == len(t.chunks)-1
	}
	n := 0
	for part := range t.state.Chunks {
		switch n {
		case t.partsReceived:
			c = part
		case t.partsReceived + 1:
			return c, false
		}
		n++
	}
	return c, true
}

func (w *simWorld) joinState(t *simTransfer) {
	s := t.stager.State()
	if err := t.to.doc.CheckState(s); err != nil {
		w.fail("%v refuses a state of %v: %v", t.to.doc.Self(), t.from.doc.Self(), err)
	}
	was := t.to.seen
	merge := t.to.doc.JoinState(s)
	t.to.seen = slices.Clone(was)
	t.to.seen.union(t.seen)
	t.to.joined = true
	if t.to.seen.equal(was) && merge.Changed() {
		w.fail("a state changed %+v at %v, which had all its mutations", merge, t.to.doc.Self())
	}
	if w.chance(50) {
		w.checkReplica(t.to)
	}
}

// receiveDelta is receivePart for a transfer of deltas.
func (w *simWorld) receiveDelta(t *simTransfer) (last bool) {
	if t.partsReceived < len(t.deltas) {
		ms, err := crdt.Decode(t.deltas[t.partsReceived])
		if err != nil {
			w.fail("part %d of a delta of %v: %v", t.partsReceived, t.from.doc.Self(), err)
		}
		for i := range ms {
			id, ok := w.model.id(ms[i].Dot)
			if !ok || !t.missing.has(id) {
				w.fail("%v arrived from %v, which did not send it", ms[i].Dot, t.from.doc.Self())
			}
			t.missing.remove(id)
			w.checkDecoded(&ms[i], id)
			w.join(t.to, id, ms[i], opChunk)
		}
		t.partsReceived++
	}
	if t.partsReceived < len(t.deltas) {
		return false
	}
	if !t.missing.empty() {
		w.fail("not all mutations that %v sent have arrived", t.from.doc.Self())
	}
	t.to.joined = t.to.joined || t.from.joined
	return true
}

// pullNow runs a whole pull in one go. It returns false if the transfer is interrupted.
func (w *simWorld) pullNow(to, from *simReplica) bool {
	t := w.newTransfer(to, from, false)
	for t != nil && !w.receivePart(t) {
		if w.chance(w.config.breaks / 4) {
			w.record(opBreak, to, int32(from.index))
			return false
		}
	}
	return true
}
