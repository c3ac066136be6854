package crdt

import (
	"sync"
	"testing"

	"parking/lot"
)

func TestOldStateRemovesNoNewerValue(t *testing.T) {
	a := doc(curly)
	kept, left := a.Enter(t0, "KEPT", 1), a.Enter(t0, "LEFT", 1)
	old := a.State()
	b := docWith(larry, kept, left, a.Enter(t0, "NEW", 1), a.Exit(t0, "LEFT", 1))
	before := b.Digest()
	if got := b.JoinState(old); got.Changed() {
		t.Errorf("an older state changed %+v", got)
	}
	wantInLot(t, b, "KEPT")
	wantInLot(t, b, "NEW")
	wantNotInLot(t, b, "LEFT")
	if b.Digest() != before {
		t.Error("an older state changed the digest")
	}
	checkInvariants(t, b)
}

func TestStateRemovesValuesThatItsSenderRemoved(t *testing.T) {
	a := doc(curly)
	left := a.Enter(t0, "LEFT", 1)
	b := docWith(larry, left)
	b.Enter(t0, "OWN", 2) // the sender never sees this entry, so it must survive
	a.Exit(t0, "LEFT", 1)
	a.Enter(t0, "NEW", 1)
	if got, want := b.JoinState(a.State()), (Merge{Added: 1, Removed: 1}); got != want {
		t.Errorf("joining the state: %+v, not %+v", got, want)
	}
	wantNotInLot(t, b, "LEFT")
	wantInLot(t, b, "NEW")
	wantInLot(t, b, "OWN")
	checkInvariants(t, b)
}

func TestStateContainsEarlyRemovals(t *testing.T) {
	a := doc(curly)
	enter := a.Enter(t0, "ABC", 1)
	exit := docWith(moe, enter).Exit(t0, "ABC", 1)
	b := docWith(larry, exit) // b has the exit, but not the entry that it removes
	c := doc(NewReplica("shemp", 4))
	c.JoinState(recodeState(t, b.State()))
	if got := c.Join(enter); got != Overtaken {
		t.Errorf("the entry comes after its exit came by a state: outcome %d", got)
	}
	wantNotInLot(t, c, "ABC")
	verify(t, c, modelOf(enter, exit))
}

func TestEarlyRemovalInAStateRemovesALiveValue(t *testing.T) {
	a := doc(curly)
	enter := a.Enter(t0, "ABC", 1)
	exit := docWith(moe, enter).Exit(t0, "ABC", 1)
	b := docWith(larry, exit)
	if got := a.JoinState(b.State()); got.Removed != 1 {
		t.Errorf("joining the state: %+v", got)
	}
	wantNotInLot(t, a, "ABC")
	verify(t, a, modelOf(enter, exit))
}

func TestEarlyRemovalPreventsAValueFromAState(t *testing.T) {
	a := doc(curly)
	enter := a.Enter(t0, "ABC", 1)
	exit := docWith(moe, enter).Exit(t0, "ABC", 1)
	b := docWith(larry, exit)
	if got := b.JoinState(a.State()); got.Changed() {
		t.Errorf("joining the state: %+v", got)
	}
	wantNotInLot(t, b, "ABC")
	verify(t, b, modelOf(enter, exit))
}

// If an exit arrives before its entry, the document remembers the entry's dot as an early removal. Joining a state that
// has seen the entry must clear that record, even though the entry itself never arrives.
func TestEarlyRemovalEndsWhenAStateHasItsDot(t *testing.T) {
	a := doc(curly)
	enter := a.Enter(t0, "ABC", 1)
	exit := a.Exit(t0, "ABC", 1)
	b := docWith(larry, exit)
	b.JoinState(a.State())
	verify(t, b, modelOf(enter, exit))
}

// A state doesn't list what its values supersede. If a dot is in the state's version but its value isn't in the state,
// the receiver must infer that the value was superseded.
func TestValuesInAStateStillSupersedeOthers(t *testing.T) {
	a := doc(curly)
	s1, s2 := a.Set(t0, "gates", []byte("1")), a.Set(t0, "gates", []byte("2"))
	b := docWith(larry, s1)
	b.JoinState(recodeState(t, a.State()))
	if all := b.Siblings("gates"); len(all) != 1 || string(all[0].Value) != "2" {
		t.Errorf("siblings %v", all)
	}
	if got := b.Join(s1); got != Known {
		t.Errorf("outcome %d", got)
	}
	verify(t, b, modelOf(s1, s2))
}

func TestStatesJoinedBothWaysAreEqual(t *testing.T) {
	a, b := doc(curly), doc(larry)
	shared := a.Enter(t0, "SHARED", 1)
	b.Join(shared)
	all := modelOf(shared, a.Exit(t0, "SHARED", 1), b.Enter(t0, "SHARED", 2), a.Enter(t0, "A", 1), b.Enter(t0, "B", 1),
		a.Set(t0, "gates", []byte("3")), b.Set(t0, "gates", []byte("4")))
	sa, sb := a.State(), b.State()
	a.JoinState(sb)
	b.JoinState(sa)
	verify(t, a, all)
	verify(t, b, all)
	wantSameDigest(t, a, b)
}

func TestReturnedVersionsAndStatesDoNotChange(t *testing.T) {
	a := doc(curly)
	ms := []Mutation{a.Enter(t0, "A", 1), a.Enter(t0, "B", 1), a.Enter(t0, "C", 1), a.Enter(t0, "D", 1), a.Enter(t0, "E", 1)}
	b := docWith(larry, ms[0], ms[2], ms[4])
	version, state := b.Version(), b.State()
	want := modelOf(ms[0], ms[2], ms[4])
	b.Join(ms[1]) // fills the gap at sequence number 2
	b.Join(ms[3]) // fills the gap at 4
	b.JoinState(a.State())
	b.Exit(t0, "A", 1)
	for _, v := range []Version{version, state.Version} {
		if why := versionDiff(v, want); why != "" {
			t.Error(why)
		}
	}
	c := doc(moe)
	c.JoinState(state)
	verify(t, c, want)
	if why := versionDiff(state.Version, want); why != "" {
		t.Errorf("joining a state wrote to it: %s", why)
	}
	c.Join(ms[1])
	if why := versionDiff(state.Version, want); why != "" {
		t.Errorf("a document shares the version of a state it joined: %s", why)
	}
}

func TestReturnedConflictsDoNotChange(t *testing.T) {
	d := doc(moe)
	for i := range 5 {
		d.Join(doc(NewReplica("curly", uint64(i))).Enter(t0, "ABC", lot.GateID(i+1)))
		d.Join(doc(NewReplica("curly", uint64(i+10))).Set(t0, "gates", []byte{byte(i)}))
	}
	v, siblings := wantInLot(t, d, "ABC"), d.Siblings("gates")
	state := d.State()
	d.Exit(t0, "ABC", 1)
	d.Set(t0, "gates", []byte{9})
	for i := range 4 {
		if v.Conflicts[i].Gate != lot.GateID(4-i) || siblings[i+1].Value[0] != byte(3-i) {
			t.Fatalf("what was read has changed: %+v, %v", v, siblings)
		}
	}
	back := doc(larry)
	back.JoinState(state)
	if got := wantInLot(t, back, "ABC"); !sameVehicle(got, v) {
		t.Errorf("%+v, not %+v", got, v)
	}
}

func TestCheckRefusesDotsThatTheReplicaNeverIssued(t *testing.T) {
	a := doc(curly)
	issued := a.Enter(t0, "A", 1)
	twin := docWith(curly, issued) // an impostor with the same name and incarnation
	forged, beyond := twin.Enter(t0, "B", 1), twin.Enter(t0, "C", 1)
	exit := docWith(larry, issued, forged).Exit(t0, "B", 1)
	honest := doc(moe).Enter(t0, "HONEST", 1)
	before := a.Digest()

	for name, m := range map[string]Mutation{"its dot": forged, "beyond a gap": beyond} {
		if err := a.Check(&m); !isMalformed(err) {
			t.Errorf("checking a mutation that the replica never issued (%s): got %v, want ErrMalformed", name, err)
		}
	}
	for name, ms := range map[string][]Mutation{
		"live": {forged}, "gone": {forged, exit}, "seen beyond a gap": {beyond}, "superseded early": {exit},
	} {
		s := recodeState(t, docWith(NewReplica("shemp", 4), append(ms, issued, honest)...).State())
		b := docWith(curly, issued)
		if err := b.CheckState(s); !isMalformed(err) {
			t.Errorf("a state where it is %s: %v", name, err)
		}
		b.JoinState(s)
		checkInvariants(t, b)
		wantInLot(t, b, "HONEST") // the genuine part of the state must still be joined
		wantNotInLot(t, b, "B")
		wantNotInLot(t, b, "C")
		if next := b.Enter(t0, "NEXT", 1); next.Dot.Seq != issued.Dot.Seq+1 {
			t.Errorf("after a state where it is %s, the next dot is %v", name, next.Dot)
		}
	}
	if a.Digest() != before {
		t.Error("a check changed the document")
	}

	if err := a.Check(&exit); err != nil || len(exit.Supersedes) > 0 {
		t.Errorf("another's exit of what was forged: %v, and supersedes %v", err, exit.Supersedes)
	}
	a.Join(exit)
	checkInvariants(t, a)
	if !a.Covers(docWith(larry, forged, beyond, exit).Version()) {
		t.Error("what was never issued counts as missing")
	}
	if a.Covers(docWith(larry, honest).Version()) {
		t.Error("what was never seen does not count as missing")
	}
}

func TestCheckAcceptsIssuedDotsInAnyOrder(t *testing.T) {
	a := doc(curly)
	ms := []Mutation{a.Enter(t0, "A", 1), a.Enter(t0, "B", 1), a.Exit(t0, "A", 1)}
	exit := docWith(moe, ms...).Exit(t0, "B", 1)
	for _, m := range append(ms, exit) {
		if err := a.Check(&m); err != nil {
			t.Errorf("checking the genuine mutation %v: got %v, want nil", m.Dot, err)
		}
	}
	for name, d := range map[string]*Document{
		"all": docWith(larry, ms...), "beyond a gap": docWith(larry, ms[2]), "superseded, not seen": docWith(larry, exit), "none": doc(larry),
	} {
		if err := a.CheckState(recodeState(t, d.State())); err != nil {
			t.Errorf("a state that knows %s: %v", name, err)
		}
	}
}

// Methods that only read a document must be safe to call concurrently. This test relies on the race detector.
func TestConcurrentReaders(t *testing.T) {
	d := variedDocument()
	want := d.Digest()
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range 10 {
				for range d.Snapshot().Vehicles("") {
				}
				d.Vehicle("OWN")
				d.Siblings("gates")
				d.Keys()
				v := d.Version()
				v.Lag()
				d.Since(v)
				d.Since(Version{})
				for range d.State().Chunks {
				}
				m := Mutation{Dot: Dot{curly, 1}}
				if d.Check(&m) != nil || d.Digest() != want {
					t.Error("reading changed the document")
				}
			}
		})
	}
	wg.Wait()
}
