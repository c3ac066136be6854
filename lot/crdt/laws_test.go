package crdt

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"parking/lot"
)

// drawHistory generates mutations on three replicas, each of which sees only some of the others' mutations.
func drawHistory(t *rapid.T) []Mutation {
	docs := []*Document{doc(curly), doc(larry), doc(moe)}
	var all []Mutation
	for range rapid.IntRange(1, 30).Draw(t, "mutations") {
		d := docs[rapid.IntRange(0, 2).Draw(t, "at")]
		p := rapid.SampledFrom([]lot.Plate{"A", "B"}).Draw(t, "plate")
		var m Mutation
		switch rapid.IntRange(0, 3).Draw(t, "kind") {
		case 0:
			m = d.Exit(t0, p, 1)
		case 1:
			m = d.Set(t0, string(p), []byte{byte(len(all))})
		default:
			m = d.Enter(t0, p, 1)
		}
		all = append(all, m)
		for _, peer := range docs {
			if rapid.Bool().Draw(t, "told") {
				peer.Join(m)
			}
		}
	}
	return all
}

func drawSome(t *rapid.T, label string, all []Mutation) []Mutation {
	return rapid.Permutation(all).Draw(t, label)[:rapid.IntRange(0, len(all)).Draw(t, label)]
}

func TestJoinIsCommutativeAndIdempotent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ms := drawSome(t, "some", drawHistory(t))
		a := docWith(NewReplica("a", 1), ms...)
		b := docWith(NewReplica("b", 1), rapid.Permutation(slices.Concat(ms, drawSome(t, "again", ms))).Draw(t, "order")...)
		verify(t, a, modelOf(ms...))
		verify(t, b, modelOf(ms...))
		wantSameDigest(t, a, b)
	})
}

func unionOf(a, b *State) *State {
	d := doc(NewReplica("x", 1))
	d.JoinState(a)
	d.JoinState(b)
	return d.State()
}

func documentOf(s *State) *Document {
	d := doc(NewReplica("y", 1))
	d.JoinState(s)
	return d
}

func TestJoinOfStatesIsASemilattice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := drawHistory(t)
		var parts [3][]Mutation
		var states [3]*State
		for i := range parts {
			parts[i] = drawSome(t, "part", all)
			states[i] = docWith(curly, parts[i]...).State()
		}
		a, b, c := states[0], states[1], states[2]
		union := modelOf(slices.Concat(parts[0], parts[1], parts[2])...)
		left, right := documentOf(unionOf(unionOf(a, b), c)), documentOf(unionOf(a, unionOf(b, c)))
		verify(t, left, union)
		verify(t, right, union)
		wantSameDigest(t, left, right)
		wantSameDigest(t, documentOf(unionOf(a, b)), documentOf(unionOf(b, a)))
		d := documentOf(a)
		if again := d.JoinState(a); again.Changed() {
			t.Fatalf("joining itself changed %+v", again)
		}
		wantSameDigest(t, d, documentOf(a))
	})
}

// Mutations must have the same effect whether they arrive individually or in a full state transfer.
func TestStatesAndMutationsMix(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := drawHistory(t)
		d := doc(NewReplica("x", 1))
		want := make(model)
		for range rapid.IntRange(1, 5).Draw(t, "groups") {
			ms := drawSome(t, "group", all)
			if rapid.Bool().Draw(t, "as a state") {
				d.JoinState(docWith(curly, ms...).State())
			} else {
				for _, m := range ms {
					d.Join(m)
				}
			}
			want.add(modelOf(ms...))
			verify(t, d, want)
		}
	})
}
