package replica

import (
	"slices"

	"parking/lot/crdt"
)

// receive merges the mutation with the given ID into r's document and checks the outcome against the model.
func (w *simWorld) receive(r *simReplica, id int32, op simOp) {
	w.join(r, id, w.model.mutations[id].Mutation, op)
}

func (w *simWorld) join(r *simReplica, id int32, m crdt.Mutation, op simOp) {
	want := crdt.Joined
	switch {
	case r.seen.has(id):
		want = crdt.Known
	case w.model.isSuperseded(r.seen, id):
		want = crdt.Overtaken
	}
	if err := r.doc.Check(&m); err != nil {
		w.fail("%v refuses %v: %v", r.doc.Self(), m.Dot, err)
	}
	if got := r.doc.Join(m); got != want {
		w.fail("%v joined %v with outcome %d, not %d", r.doc.Self(), m.Dot, got, want)
	}
	r.seen.add(id)
	w.record(op, r, id)
}

// deliver delivers a packet, sometimes leaving a duplicate in flight. If the receiver is down or cut off, the packet is
// dropped or delayed.
func (w *simWorld) deliver() {
	i, ok := w.pickPacket()
	if !ok {
		return
	}
	p := w.packets[i]
	to := w.replicas[p.to]
	if w.blocked[p.from][p.to] || to.down {
		if w.chance(500) {
			w.removePacket(i)
		}
		return
	}
	if !w.chance(w.config.dup) {
		w.removePacket(i)
	}
	w.receive(to, p.id, opDeliver)
}

func (w *simWorld) losePacket() {
	if i, ok := w.pickPacket(); ok {
		to := w.replicas[w.packets[i].to]
		w.removePacket(i)
		w.record(opLose, to, 0)
	}
}

func (w *simWorld) pickPacket() (i int, ok bool) {
	n := len(w.packets)
	switch {
	case n == 0:
		return 0, false
	case w.config.order == 0 || n > 2000:
		return w.rng.IntN(n), true
	case w.config.order == 1:
		return n - 1, true
	}
	return n - 1 - w.rng.IntN(min(n, 8)), true
}

func (w *simWorld) removePacket(i int) {
	last := len(w.packets) - 1
	w.packets[i] = w.packets[last]
	w.packets = w.packets[:last]
}

// sendEvent encodes a run of r's own mutations as one message and delivers it to a random replica.
func (w *simWorld) sendEvent(r *simReplica) {
	to := w.replicas[w.rng.IntN(len(w.replicas))]
	own := w.model.ids[r.doc.Self()]
	if to.down || to == r || w.blocked[r.index][to.index] || len(own) == 0 {
		return
	}
	from := w.rng.IntN(len(own))
	own = own[from:min(len(own), from+1+w.rng.IntN(8))]
	ms := make([]crdt.Mutation, 0, len(own))
	for _, id := range own {
		ms = append(ms, w.model.mutations[id].Mutation)
	}
	got, err := crdt.Decode(crdt.Encode(ms))
	if err != nil || len(got) != len(ms) {
		w.fail("%d mutations were encoded, but %d decoded: %v", len(ms), len(got), err)
	}
	for i, m := range got {
		w.checkDecoded(&m, own[i])
		w.join(to, own[i], m, opEvent)
	}
}

// checkDecoded checks that m matches the original mutation with the given ID. The encoding may omit the plate of an
// exit that supersedes an entry.
func (w *simWorld) checkDecoded(m *crdt.Mutation, id int32) {
	was := &w.model.mutations[id]
	if m.Dot != was.Dot || m.Kind != was.Kind || m.Stamp != was.Stamp || m.Gate != was.Gate || m.Wall != was.Wall ||
		m.Key != was.Key || string(m.Value) != string(was.Value) || !slices.Equal(m.Supersedes, was.Supersedes) ||
		m.Plate != was.Plate && (m.Kind != crdt.Exit || len(m.Supersedes) == 0) {
		w.fail("%+v was decoded as %+v", was.Mutation, *m)
	}
}

// forge checks that r rejects a mutation that claims to come from r, but that r never made.
func (w *simWorld) forge(r *simReplica) {
	made := uint64(len(w.model.ids[r.doc.Self()]))
	m := crdt.Mutation{
		Dot: crdt.Dot{Replica: r.doc.Self(), Seq: made + 1 + w.rng.Uint64N(3)}, Kind: crdt.Entry, Plate: w.plate(), Gate: 1,
	}
	if r.doc.Check(&m) == nil {
		w.fail("%v accepts the forged %v, but has made only %d mutations", r.doc.Self(), m.Dot, made)
	}
	w.record(opForge, r, 0)
}
