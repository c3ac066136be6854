package replica

import (
	"cmp"
	"slices"

	"parking/lot"
	"parking/lot/crdt"
)

// simModel is a reference implementation of the CRDT. It holds every replica's mutations, so a replica's state is just
// the set of mutations that it has received (a seenSet). A value is live if that set contains its mutation but none
// that supersedes it.
type simModel struct {
	mutations  []modelMutation // indexed by ID
	ids        map[crdt.Replica][]int32
	keyNumbers map[modelKey]int32
	keys       []modelKey
	values     [][]int32 // for each key, the IDs of the mutations that added a value
}

type modelKey struct {
	register bool
	name     string
}

type modelMutation struct {
	crdt.Mutation
	key          int32
	supersededBy []int32
}

// seenSet is a bit set of mutation IDs.
type seenSet []uint64

func (s seenSet) has(id int32) bool {
	return int(id>>6) < len(s) && s[id>>6]&(1<<(id&63)) != 0
}

func (s *seenSet) add(id int32) {
	for int(id>>6) >= len(*s) {
		*s = append(*s, 0)
	}
	(*s)[id>>6] |= 1 << (id & 63)
}

func (s *seenSet) remove(id int32) { (*s)[id>>6] &^= 1 << (id & 63) }

func (s *seenSet) union(o seenSet) {
	for len(*s) < len(o) {
		*s = append(*s, 0)
	}
	for i, w := range o {
		(*s)[i] |= w
	}
}

func (s seenSet) without(o seenSet) seenSet {
	out := slices.Clone(s)
	for i := range min(len(s), len(o)) {
		out[i] &^= o[i]
	}
	return out
}

func (s seenSet) empty() bool {
	for _, w := range s {
		if w != 0 {
			return false
		}
	}
	return true
}

func (s seenSet) subsetOf(o seenSet) bool {
	for i, w := range s {
		if i < len(o) {
			w &^= o[i]
		}
		if w != 0 {
			return false
		}
	}
	return true
}

func (s seenSet) equal(o seenSet) bool { return s.subsetOf(o) && o.subsetOf(s) }

// newSimModel returns an empty model that reuses old's memory.
func newSimModel(old *simModel) *simModel {
	return &simModel{
		mutations: old.mutations[:0], ids: make(map[crdt.Replica][]int32), keyNumbers: make(map[modelKey]int32),
	}
}

// key returns the model's number for m's plate or register.
func (k *simModel) key(m *crdt.Mutation) int32 {
	if m.Kind == crdt.Register {
		return k.keyNumber(modelKey{true, m.Key})
	}
	return k.keyNumber(modelKey{false, string(m.Plate)})
}

func (k *simModel) keyNumber(name modelKey) int32 {
	n, ok := k.keyNumbers[name]
	if !ok {
		n = int32(len(k.keys))
		k.keyNumbers[name] = n
		k.keys, k.values = append(k.keys, name), append(k.values, nil)
	}
	return n
}

func (k *simModel) id(d crdt.Dot) (int32, bool) {
	all := k.ids[d.Replica]
	if d.Seq == 0 || d.Seq > uint64(len(all)) {
		return 0, false
	}
	return all[d.Seq-1], true
}

// add stores m, records that it supersedes the given live values, and returns m's ID.
func (k *simModel) add(m crdt.Mutation, key int32, live []int32) int32 {
	id := int32(len(k.mutations))
	k.mutations = append(k.mutations, modelMutation{Mutation: m, key: key})
	k.ids[m.Dot.Replica] = append(k.ids[m.Dot.Replica], id)
	for _, v := range live {
		k.mutations[v].supersededBy = append(k.mutations[v].supersededBy, id)
	}
	if m.Kind != crdt.Exit {
		k.values[key] = append(k.values[key], id)
	}
	return id
}

func (k *simModel) isSuperseded(seen seenSet, id int32) bool {
	for _, by := range k.mutations[id].supersededBy {
		if seen.has(by) {
			return true
		}
	}
	return false
}

// live appends to out the IDs of the live values of a plate or register, in any order.
func (k *simModel) live(seen seenSet, key int32, out []int32) []int32 {
	for _, id := range k.values[key] {
		if seen.has(id) && !k.isSuperseded(seen, id) {
			out = append(out, id)
		}
	}
	return out
}

// ranked returns the IDs of the live values of a plate or register, the winner first.
func (k *simModel) ranked(seen seenSet, key int32) []int32 {
	ids := k.live(seen, key, nil)
	slices.SortFunc(ids, func(a, b int32) int {
		x, y := &k.mutations[b], &k.mutations[a]
		return cmp.Or(cmp.Compare(x.Stamp, y.Stamp),
			cmp.Compare(x.Dot.Replica.Node(), y.Dot.Replica.Node()),
			cmp.Compare(x.Dot.Replica.Incarnation(), y.Dot.Replica.Incarnation()),
			cmp.Compare(x.Dot.Seq, y.Dot.Seq))
	})
	return ids
}

// vehicle returns the vehicle that a replica should show for a plate, given the mutations it has seen.
func (k *simModel) vehicle(seen seenSet, key int32) (v lot.Vehicle, in bool) {
	for i, id := range k.ranked(seen, key) {
		m := &k.mutations[id]
		e := lot.Entry{Gate: m.Gate, Node: m.Dot.Replica.Node(), Since: m.Since()}
		if i == 0 {
			v, in = lot.Vehicle{Plate: m.Plate, Entry: e}, true
		} else {
			v.Conflicts = append(v.Conflicts, e)
		}
	}
	return v, in
}
