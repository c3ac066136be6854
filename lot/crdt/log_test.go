package crdt

import (
	"fmt"
	"slices"
	"testing"

	"parking/lot"
	"parking/lot/spans"
)

func TestLogNeverExceedsItsBound(t *testing.T) {
	for _, capacity := range []int{-1, 0, 1, 2, 7, 64} {
		for _, replicas := range []int{1, 3, 100} {
			d := New(moe, capacity)
			origins := make([]*Document, replicas)
			for i := range origins {
				origins[i] = doc(NewReplica("n", uint64(i)))
			}
			for i := range 1000 {
				m := origins[i%replicas].Enter(t0, "A", 1)
				if i%5 != 0 { // skip every fifth mutation, to leave gaps
					d.Join(m)
				}
				if size := d.log.size; size > max(capacity, 1) {
					t.Fatalf("bound %d: %d mutations", capacity, size)
				}
			}
			checkInvariants(t, d)
		}
	}
}

// The log must keep the most recent mutations, whichever replica made them. A peer that is behind by no more than the
// log's capacity must get a delta. A peer that is further behind must get a full state.
func TestLogKeepsTheLatestMutations(t *testing.T) {
	const capacity = 64
	d, writers := New(moe, capacity), []*Document{doc(curly), doc(larry)}
	versions := []Version{d.Version()}
	for i := range 10 * capacity {
		d.Join(writers[min(i%10, 1)].Enter(t0, lot.Plate(fmt.Sprint(i)), 1))
		versions = append(versions, d.Version())
		for _, lacks := range []int{1, capacity, capacity + 1} {
			if lacks > i+1 {
				continue
			}
			delta, state := d.Since(versions[i+1-lacks])
			if isKept := lacks <= capacity; isKept != (state == nil) || isKept != (len(delta) == lacks) {
				t.Fatalf("after %d mutations, a peer that lacks %d gets %d, and a state: %v", i+1, lacks, len(delta), state != nil)
			}
		}
	}
}

func TestLogContinuesAfterAStateClosesAGap(t *testing.T) {
	a := doc(curly)
	var ms []Mutation
	for i := range 6 {
		ms = append(ms, a.Enter(t0, lot.Plate(fmt.Sprint(i)), 1))
	}
	b := docWith(larry, ms[0], ms[3], ms[5])                 // b has sequence numbers 1, 4 and 6
	b.JoinState(docWith(moe, ms[0], ms[1], ms[2]).State())   // the state adds 2 and 3
	verify(t, b, modelOf(ms[0], ms[1], ms[2], ms[3], ms[5])) // 5 is still missing
	if delta, state := b.Since(docWith(moe, ms[:4]...).Version()); state != nil || !slices.Equal(dotsOf(delta), []Dot{ms[5].Dot}) {
		t.Errorf("what came beyond the gap is in the log no more: %v, %v", dotsOf(delta), state != nil)
	}
	b.Join(ms[4])
	verify(t, b, modelOf(ms...))
	if delta, state := b.Since(docWith(moe, ms[:4]...).Version()); state != nil || len(delta) != 2 {
		t.Errorf("the log does not go on behind the gap: %v, %v", dotsOf(delta), state != nil)
	}
	if _, state := b.Since(docWith(moe, ms[0]).Version()); state == nil {
		t.Error("the log is said to have what came by a state")
	}
}

// Mutations that arrived as part of a full state aren't in the log, so a peer that is missing them must also be sent a
// full state.
func TestLogLacksDotsFromAState(t *testing.T) {
	a := doc(curly)
	m1, m2, m3 := a.Enter(t0, "A", 1), a.Enter(t0, "B", 1), a.Enter(t0, "C", 1)
	b := docWith(larry, m1)
	b.JoinState(docWith(moe, m3).State())
	if _, state := b.Since(docWith(moe, m1).Version()); state == nil {
		t.Error("the log is said to have a dot beyond a gap that came by a state")
	}
	b.Join(m2)
	verify(t, b, modelOf(m1, m2, m3))
	if delta, state := b.Since(docWith(moe, m1).Version()); state == nil {
		t.Errorf("the log is said to have what came by a state: %v", dotsOf(delta))
	}
	if delta, state := b.Since(docWith(moe, m1, m2, m3).Version()); delta != nil || state != nil {
		t.Error("something lacks where nothing does")
	}
}

// If a peer has received mutations out of order, Since must send only the missing ones, not everything after the first gap.
func TestSinceLeavesOutDotsBeyondAGap(t *testing.T) {
	a := doc(curly)
	var ms []Mutation
	for i := range 9 {
		ms = append(ms, a.Enter(t0, lot.Plate(fmt.Sprint(i)), 1))
	}
	v := docWith(larry, ms[0], ms[2], ms[5], ms[7]).Version()
	delta, state := a.Since(v)
	if want := []Dot{ms[1].Dot, ms[3].Dot, ms[4].Dot, ms[6].Dot, ms[8].Dot}; state != nil || !slices.Equal(dotsOf(delta), want) {
		t.Errorf("Since returns %v, not %v", dotsOf(delta), want)
	}
	// A sender that is itself missing mutations must still send the ones that it has.
	b := docWith(moe, ms[1], ms[3], ms[5], ms[8])
	if delta, _ := b.Since(v); !slices.Equal(dotsOf(delta), []Dot{ms[1].Dot, ms[3].Dot, ms[8].Dot}) {
		t.Errorf("Since returns %v", dotsOf(delta))
	}
}

// A forged version with huge sequence numbers must not make Since hang or omit mutations.
func TestSinceWithAForgedVersion(t *testing.T) {
	a := doc(curly)
	m := a.Enter(t0, "A", 1)
	b := docWith(larry, m)
	mine := b.Enter(t0, "B", 1)
	ahead := Version{seqs: map[Replica]spans.Set{curly: {{First: 1, Last: MaxSeq}}, moe: {{First: 1, Last: 3}, {First: MaxSeq, Last: MaxSeq}}}}
	delta, state := b.Since(ahead)
	if state != nil {
		t.Error("Since(forged version) returned a full state, want a delta")
	}
	if got, want := dotsOf(delta), []Dot{mine.Dot}; !slices.Equal(got, want) {
		t.Errorf("Since(forged version) returned the mutations %v, want %v", got, want)
	}

	// Joining a state with the forged version must not corrupt the document either.
	b.JoinState(&State{Version: ahead, entries: newEntries()})
	checkInvariants(t, b)
	if delta, state := b.Since(Version{}); state == nil {
		t.Errorf("%d mutations", len(delta))
	}
}

func TestTrimmingDoesNotChangeEarlierAnswers(t *testing.T) {
	a := New(curly, 8)
	var ms []Mutation
	for i := range 4 {
		ms = append(ms, a.Enter(t0, lot.Plate(fmt.Sprint(i)), 1))
	}
	delta, _ := a.Since(Version{})
	for i := range 100 {
		a.Enter(t0, lot.Plate(fmt.Sprint("X", i)), 1)
	}
	if !slices.EqualFunc(delta, ms, sameMutation) {
		t.Errorf("the answer became %v", dotsOf(delta))
	}
}

func TestLagCountsMissingDots(t *testing.T) {
	a := doc(curly)
	var ms []Mutation
	for range 9 {
		ms = append(ms, a.Enter(t0, "A", 1))
	}
	for want, some := range map[uint64][]Mutation{0: ms[:4], 1: {ms[0], ms[2]}, 5: {ms[2], ms[3], ms[7]}, 8: {ms[8]}} {
		d := docWith(larry, some...)
		if got := d.Version().Lag(); got != want {
			t.Errorf("after %v: %d lack, not %d", dotsOf(some), got, want)
		}
	}
}

func TestCoversComparesSets(t *testing.T) {
	a := doc(curly)
	m1, m2, m3 := a.Enter(t0, "A", 1), a.Enter(t0, "B", 1), a.Enter(t0, "C", 1)
	other := doc(larry).Enter(t0, "A", 1)
	sets := [][]Mutation{{}, {m1}, {m2}, {m1, m2}, {m1, m3}, {m1, m2, m3}, {other}, {m1, other}, {m3, other}}
	for _, x := range sets {
		for _, y := range sets {
			want := len(modelOf(y...).without(modelOf(x...))) == 0
			if got := docWith(moe, x...).Version().Covers(docWith(moe, y...).Version()); got != want {
				t.Errorf("%v covers %v: %v", dotsOf(x), dotsOf(y), got)
			}
		}
	}
}
