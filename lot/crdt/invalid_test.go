package crdt

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"parking/lot"
)

// Each of these cases gives one sample mutation an invalid value, but leaves the delta parseable.
var invalid = map[string]struct {
	at     int // index into sampleMutations()
	change func(m *Mutation)
}{
	"empty plate":              {0, func(m *Mutation) { m.Plate = "" }},
	"plate with blanks":        {0, func(m *Mutation) { m.Plate = " A" }},
	"plate with a zero":        {0, func(m *Mutation) { m.Plate = "A\x00" }},
	"plate with a line end":    {0, func(m *Mutation) { m.Plate = "x\ny" }},
	"plate of an exit":         {2, func(m *Mutation) { m.Plate = "x\ny" }},
	"plate of no characters":   {0, func(m *Mutation) { m.Plate = "\xff" }},
	"plate too long":           {0, func(m *Mutation) { m.Plate = lot.Plate(strings.Repeat("A", lot.MaxPlate+1)) }},
	"plate much too long":      {0, func(m *Mutation) { m.Plate = lot.Plate(strings.Repeat("A", 1<<20)) }},
	"entry by gate 0":          {0, func(m *Mutation) { m.Gate = 0 }},
	"entry by gate 257":        {0, func(m *Mutation) { m.Gate = lot.MaxGates + 1 }},
	"exit by gate 2^32-1":      {3, func(m *Mutation) { m.Gate = math.MaxUint32 }},
	"register without a key":   {1, func(m *Mutation) { m.Key = "" }},
	"register's key too long":  {1, func(m *Mutation) { m.Key = strings.Repeat("k", MaxKey+1) }},
	"register's value too big": {4, func(m *Mutation) { m.Value = make([]byte, MaxValue+1) }},
}

// If a mutation has an invalid value, Decode must turn it into an exit, keeping its dot and the dots that it
// supersedes. The rest of the delta must be unaffected.
func TestInvalidValueIsLeftOut(t *testing.T) {
	for name, c := range invalid {
		t.Run(name, func(t *testing.T) {
			ms := sampleMutations()
			c.change(&ms[c.at])
			got, err := Decode(Encode(ms))
			if !errors.Is(err, ErrInvalid) || !Joinable(err) || len(err.Error()) > 200 || strings.Contains(err.Error(), "\n") {
				t.Fatalf("error %v, want one short line with ErrInvalid", err)
			}
			var want []Mutation
			for i, m := range ms {
				if m = asReceived(m); i == c.at {
					m = Mutation{Dot: m.Dot, Supersedes: m.Supersedes, Stamp: m.Stamp, Kind: Exit, Wall: int64(m.Stamp >> 16)}
				}
				want = append(want, m)
			}
			if !slices.EqualFunc(got, want, sameMutation) {
				t.Fatalf("received\n%+v, want\n%+v", got, want)
			}
			d := docWith(moe, got...)
			verify(t, d, modelOf(want...))
			// The invalid value must not spread: what d relays has to decode cleanly.
			relayed, _ := d.Since(Version{})
			wantSameDigest(t, d, docWith(NewReplica("shemp", 4), decodeDelta(t, Encode(relayed))...))
		})
	}
}

// Replicas must converge even if one of them records an invalid entry. The receiver treats the entry as removed, and
// the removal then replicates back to the sender.
func TestReplicasConvergeAfterAnInvalidEntry(t *testing.T) {
	for _, byState := range []bool{false, true} {
		origin, other := doc(larry), doc(curly)
		before := origin.Enter(t0, "BEFORE", 1)
		bad := origin.Enter(t0, "x\ny", 1)
		after := origin.Enter(t0, "AFTER", 1)
		if byState {
			other.JoinState(recodeInvalidState(t, origin.State()))
		} else {
			ms, err := Decode(Encode([]Mutation{before, bad, after}))
			if !Joinable(err) {
				t.Fatal(err)
			}
			for _, m := range ms {
				other.Join(m)
			}
		}
		if !other.In("BEFORE") || !other.In("AFTER") || other.Taken() != 2 {
			t.Errorf("by state %v: %d plates at the other replica", byState, other.Taken())
		}
		if delta, state := origin.Since(other.Version()); delta != nil || state != nil {
			t.Errorf("by state %v: the other replica asks for %v again", byState, delta)
		}
		origin.JoinState(recodeState(t, other.State().For(origin.Version())))
		wantSameDigest(t, origin, other)
		checkInvariants(t, origin)
		if origin.In("x\ny") || origin.Taken() != 2 {
			t.Errorf("by state %v: %d plates where the entry was made", byState, origin.Taken())
		}
	}
}

// recodeInvalidState is like recodeState, but expects s to contain an invalid value.
func recodeInvalidState(t *testing.T, s *State) *State {
	t.Helper()
	var st Stager
	for c := range s.Chunks {
		if err := st.Add(c); err != nil {
			t.Fatal(err)
		}
	}
	if !errors.Is(st.Partial(), ErrInvalid) {
		t.Errorf("the state is said to be %v", st.Partial())
	}
	return st.State()
}

// If a full state contains a value of an unknown kind, the receiver must skip that value without marking its dot as
// seen. The other values must still be joined.
func TestNewerValueInAState(t *testing.T) {
	p := validState()
	newer := p.live[0]
	var live packer
	live.reset()
	for i, m := range p.live {
		if i == 0 {
			live.add(&Mutation{Dot: m.Dot, Stamp: m.Stamp, Wall: int64(m.Stamp >> 16)})
			live.body = appendString(live.body, "of a kind to come")
		} else {
			live.add(&m)
		}
	}
	c := p.chunk()
	c.Live = live.group()
	var st Stager
	if err := st.Add(c); err != nil || !errors.Is(st.Partial(), ErrNewer) {
		t.Fatalf("%v, partial %v", err, st.Partial())
	}
	d := doc(NewReplica("joe", 9))
	d.JoinState(st.State())
	checkInvariants(t, d)
	if d.Has(newer.Dot) {
		t.Error("what was not understood counts as seen")
	}
	if want := len(p.live) - 1; d.entries.count+len(d.keys) != want {
		t.Errorf("%d values were joined, want %d", d.entries.count+len(d.keys), want)
	}
}
