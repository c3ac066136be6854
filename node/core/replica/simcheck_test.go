package replica

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
)

func (w *simWorld) checkReplica(r *simReplica) {
	k, d := w.model, r.doc
	taken, registers := 0, 0
	for key, name := range k.keys {
		if name.register {
			if w.checkRegister(r, int32(key), name.name) {
				registers++
			}
			continue
		}
		want, in := k.vehicle(r.seen, int32(key))
		got, is := d.Vehicle(lot.Plate(name.name))
		same := func(a, b lot.Entry) bool { return a.Gate == b.Gate && a.Node == b.Node && a.Since.Equal(b.Since) }
		if in != is || is != d.In(lot.Plate(name.name)) || got.Plate != want.Plate ||
			in && !same(got.Entry, want.Entry) || !slices.EqualFunc(got.Conflicts, want.Conflicts, same) {
			w.fail("%v has %+v, %v, not %+v, %v", d.Self(), got, is, want, in)
		}
		if in {
			taken++
		}
	}
	w.checkSetting(r, keyGates)
	w.checkSetting(r, keySpaces)
	if d.Taken() != taken || len(d.Keys()) != registers {
		w.fail("%v has %d vehicles and %d registers, not %d and %d", d.Self(), d.Taken(), len(d.Keys()), taken, registers)
	}
	for id := range k.mutations {
		if dot := k.mutations[id].Dot; d.Has(dot) != r.seen.has(int32(id)) {
			w.fail("%v has seen %v: %v", d.Self(), dot, d.Has(dot))
		}
	}
}

// checkRegister compares a register's values with the model and reports whether it has any.
func (w *simWorld) checkRegister(r *simReplica, key int32, name string) bool {
	want, got := w.model.ranked(r.seen, key), r.doc.Siblings(name)
	same := func(s crdt.Sibling, id int32) bool {
		m := &w.model.mutations[id]
		return s.Dot == m.Dot && s.Stamp == m.Stamp && string(s.Value) == string(m.Value)
	}
	if !slices.EqualFunc(got, want, same) {
		w.fail("%v has %d values of %s, not %d or not in that order", r.doc.Self(), len(got), name, len(want))
	}
	return len(want) > 0
}

// checkJoinOrder checks that replaying r's mutations in random order gives the same digest.
func (w *simWorld) checkJoinOrder(r *simReplica) {
	d := crdt.New(crdt.NewReplica("x", 1), 1)
	for _, i := range w.rng.Perm(len(w.model.mutations)) {
		if r.seen.has(int32(i)) {
			d.Join(w.model.mutations[i].Mutation)
		}
	}
	if d.Digest() != r.doc.Digest() {
		w.fail("%v has digest %v, but a replica with the same mutations in another order has %v", r.doc.Self(), r.doc.Digest(), d.Digest())
	}
}

// checkSetting checks a setting's effective value: the latest one set by a user or, failing that, the earliest initial value.
func (w *simWorld) checkSetting(r *simReplica, key string) {
	want, isInitial := 0, true
	for _, id := range w.model.ranked(r.seen, w.model.keyNumber(modelKey{true, key})) {
		var v wire.Setting
		if err := proto.Unmarshal(w.model.mutations[id].Value, &v); err != nil {
			w.fail("a setting: %v", err)
		}
		if isInitial {
			want, isInitial = int(v.GetValue()), v.GetFounding()
		}
	}
	if got := setting(r.doc, key); got != want {
		w.fail("%v has %d for %s, not %d", r.doc.Self(), got, key, want)
	}
}
