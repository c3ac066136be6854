package crdt

import (
	"testing"
	"time"
)

// Each test in this file targets a common bug in CRDT implementations.

func TestChainDeliveredBackwardsKeepsItsLastValue(t *testing.T) {
	a := doc(curly)
	s1 := a.Set(t0, "spaces", []byte("1"))
	s2 := a.Set(t0, "spaces", []byte("2"))
	s3 := a.Set(t0, "spaces", []byte("3"))
	permutations([]Mutation{s1, s2, s3}, func(ms []Mutation) {
		b := doc(larry)
		for i, m := range ms {
			b.Join(m)
			verify(t, b, modelOf(ms[:i+1]...))
		}
		if all := b.Siblings("spaces"); len(all) != 1 || string(all[0].Value) != "3" {
			t.Errorf("after %v: %v", dotsOf(ms), all)
		}
		wantSameDigest(t, a, b)
	})
}

// Three replicas record an entry, a second entry and an exit for one vehicle, each superseding only the previous mutation.
// The lot must end up empty in any delivery order, even though the exit doesn't supersede the first entry directly.
func TestChainOverReplicasDeliveredBackwardsLeavesNothing(t *testing.T) {
	a, b, c := doc(curly), doc(larry), doc(moe)
	s1 := a.Enter(t0, "ABC", 1)
	b.Join(s1)
	s2 := b.Enter(t0, "ABC", 2)
	c.Join(s2) // c never receives s1, so its exit supersedes only s2
	s3 := c.Exit(t0, "ABC", 3)
	permutations([]Mutation{s1, s2, s3}, func(ms []Mutation) {
		d := docWith(NewReplica("shemp", 4), ms...)
		wantNotInLot(t, d, "ABC")
		verify(t, d, modelOf(ms...))
	})
}

func TestMutationsBeforeAndAfterAGapJoin(t *testing.T) {
	a := doc(curly)
	first, second, third := a.Enter(t0, "A", 1), a.Enter(t0, "B", 1), a.Exit(t0, "A", 1)
	b := docWith(larry, third, second)
	wantInLot(t, b, "B")
	if b.Has(first.Dot) || !b.Has(third.Dot) || b.Version().Lag() == 0 {
		t.Fatalf("what was seen is taken for a prefix: %v", b.Version())
	}
	if delta, state := a.Since(b.Version()); state != nil || len(delta) != 1 || delta[0].Dot != first.Dot {
		t.Fatalf("what lacks is the first mutation, and Since returns %v, %v", delta, state)
	}
	if got := b.Join(first); got != Overtaken {
		t.Errorf("joining the first at last: outcome %d, not Overtaken", got)
	}
	wantNotInLot(t, b, "A")
	wantSameDigest(t, a, b)
	if b.Version().Lag() > 0 {
		t.Error("the gap is closed and still there")
	}
}

func TestEntryWinsOverConcurrentExit(t *testing.T) {
	a := doc(curly)
	old := a.Enter(t0, "ABC", 1)
	b := docWith(larry, old)
	exit := a.Exit(t0.Add(time.Hour), "ABC", 1)
	again := b.Enter(t0, "ABC", 2)
	permutations([]Mutation{old, exit, again}, func(ms []Mutation) {
		d := docWith(moe, ms...)
		if v := wantInLot(t, d, "ABC"); v.Gate != 2 || v.Conflicts != nil {
			t.Errorf("after %v: %+v", dotsOf(ms), v)
		}
	})
}

func TestConcurrentEntriesStayUntilAnExit(t *testing.T) {
	a, b := doc(curly), doc(larry)
	early := a.Enter(t0, "ABC", 1)
	late := b.Enter(t0.Add(time.Second), "ABC", 2)
	permutations([]Mutation{early, late}, func(ms []Mutation) {
		d := docWith(moe, ms...)
		v := wantInLot(t, d, "ABC")
		if v.Node != "larry" || v.Gate != 2 || !v.Since.Equal(t0.Add(time.Second)) {
			t.Errorf("the later entry does not win: %+v", v)
		}
		if len(v.Conflicts) != 1 || v.Conflicts[0].Node != "curly" || v.Conflicts[0].Gate != 1 {
			t.Errorf("the earlier entry is no conflict: %+v", v)
		}
		if d.Taken() != 1 {
			t.Errorf("the plate takes %d spaces", d.Taken())
		}
		d.Exit(t0, "ABC", 1)
		wantNotInLot(t, d, "ABC")
		checkInvariants(t, d)
	})
}

func TestSecondJoinChangesNothing(t *testing.T) {
	a := doc(curly)
	ms := []Mutation{a.Enter(t0, "A", 1), a.Set(t0, "gates", []byte("4")), a.Exit(t0, "A", 1), a.Enter(t0, "B", 2)}
	b := docWith(larry, ms...)
	before := b.Digest()
	for _, m := range ms {
		if got := b.Join(m); got != Known {
			t.Errorf("joining %v again: outcome %d, not Known", m.Dot, got)
		}
	}
	if b.Digest() != before {
		t.Error("joining again changed the digest")
	}
	verify(t, b, modelOf(ms...))
}

func TestDigestsOfDifferentDocumentsDiffer(t *testing.T) {
	a := doc(curly)
	seen := map[Digest]string{a.Digest(): "nothing"}
	step := func(what string, d *Document) {
		t.Helper()
		checkInvariants(t, d)
		if was, same := seen[d.Digest()]; same {
			t.Errorf("%s: the digest of %s", what, was)
		}
		seen[d.Digest()] = what
	}
	e := a.Enter(t0, "A", 1)
	step("an entry", a)
	x := a.Exit(t0, "A", 1)
	step("an entry and its exit", a)
	step("the exit alone", docWith(larry, x))
	a.Set(t0, "gates", nil)
	step("a write after them", a)
	step("an entry of another life", docWith(larry, firstEntry(NewReplica("curly", 9))))
	step("an entry of another node", docWith(larry, firstEntry(NewReplica("shemp", 1))))
	if docWith(larry, e, x).Digest() != docWith(moe, x, e).Digest() {
		t.Error("the digest depends on the order")
	}
	if got := (Digest{0x3f, 0x9a, 0xc2, 0x01, 0xff}).String(); got != "3f9a c201" {
		t.Errorf("a digest reads %q", got)
	}
}

func firstEntry(r Replica) Mutation { return doc(r).Enter(t0, "A", 1) }

func TestEntriesSurviveARestartOfTheirNode(t *testing.T) {
	old := doc(curly)
	ms := []Mutation{old.Enter(t0, "A", 1), old.Enter(t0, "B", 1)}
	again := docWith(NewReplica("curly", 99), ms...)
	ms = append(ms, again.Enter(t0, "C", 1), again.Exit(t0, "A", 1))
	verify(t, again, modelOf(ms...))
	if again.Taken() != 2 {
		t.Errorf("%d plates, not 2", again.Taken())
	}
}

func TestExitOfAnAbsentPlateRemovesNothing(t *testing.T) {
	a := doc(curly)
	x := a.Exit(t0, "ABC", 1)
	e := doc(larry).Enter(t0, "ABC", 1)
	for _, ms := range [][]Mutation{{x, e}, {e, x}} {
		wantInLot(t, docWith(moe, ms...), "ABC")
	}
}

func dotsOf(ms []Mutation) (dots []Dot) {
	for _, m := range ms {
		dots = append(dots, m.Dot)
	}
	return dots
}

func TestAbsentVehicleIsZero(t *testing.T) {
	if v, ok := doc(curly).Vehicle("ABC"); ok || v.Plate != "" {
		t.Errorf("looking up ABC in an empty document: got %+v, %v; want no plate and false", v, ok)
	}
}
