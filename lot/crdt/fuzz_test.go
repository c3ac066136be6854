package crdt

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"parking/lot"
	"parking/lot/wire"
)

// The fuzz targets feed arbitrary bytes to the decoders. If decoding succeeds, the result must not be much larger than
// the input and must survive a round trip. Joining it must not break a document's invariants.

// variedDocument returns a document with vehicles, conflicts, registers, a gap in its version, and an exit whose entry
// hasn't arrived.
func variedDocument() *Document {
	d := docWith(moe, sampleMutations()...)
	d.Enter(t0, "OWN", 3)
	d.Join(doc(NewReplica("shemp", 4)).Enter(t0, "OWN", 1))
	a := doc(NewReplica("joe", 5))
	a.Enter(t0, "LATE", 1)
	d.Join(a.Exit(t0, "LATE", 1))
	return d
}

func FuzzDelta(f *testing.F) {
	f.Add(Encode(sampleMutations()))
	all, _ := docWith(moe, sampleMutations()...).Since(Version{})
	f.Add(Encode(all))
	for _, d := range Pack(80, all) {
		f.Add(d)
	}
	forged := doc(NewReplica("joe", 5)).Exit(t0, "A", 1)
	forged.Supersedes = []Dot{{curly, 99}} // a dot that the receiver, curly, never issued
	f.Add(Encode([]Mutation{forged}))
	invalid := sampleMutations()
	invalid[0].Plate, invalid[1].Key, invalid[4].Value = "x\ny", "", make([]byte, MaxValue+1)
	f.Add(Encode(invalid))
	f.Fuzz(func(t *testing.T, data []byte) {
		ms, err := Decode(data)
		if !Joinable(err) {
			if !isMalformed(err) || ms != nil {
				t.Fatalf("%d mutations, %v", len(ms), err)
			}
			return
		}
		supersedes := 0
		for _, m := range ms {
			supersedes += len(m.Supersedes)
		}
		if 2*len(ms)+supersedes > len(data) {
			t.Fatalf("%d mutations and %d supersessions of %d bytes", len(ms), supersedes, len(data))
		}
		if back := decodeDelta(t, Encode(ms)); !slices.EqualFunc(back, ms, sameMutation) {
			t.Fatalf("decoded\n%+v, encoded and decoded again\n%+v", ms, back)
		}
		for _, capacity := range []int{2, DefaultLog} {
			d := New(curly, capacity)
			d.JoinState(variedDocument().State())
			for _, m := range ms {
				if d.Check(&m) == nil {
					d.Join(m)
				}
			}
			checkInvariants(t, d)
			d.Enter(t0, "MORE", 1)
			if ms := decodeDelta(t, Encode([]Mutation{d.Exit(t0, "OWN", 1)})); len(ms) != 1 {
				t.Fatalf("after it an exit makes %d mutations", len(ms))
			}
			checkInvariants(t, d)
			e := doc(larry)
			e.JoinState(recodeState(t, d.State()))
			wantSameDigest(t, d, e)
			checkInvariants(t, e)
		}
	})
}

func FuzzVersion(f *testing.F) {
	f.Add(marshal(f, EncodeVersion(variedDocument().Version())))
	f.Add(marshal(f, EncodeVersion(docWith(moe, sampleMutations()[3:]...).Version())))
	f.Fuzz(func(t *testing.T, data []byte) {
		var w wire.Version
		if proto.Unmarshal(data, &w) != nil {
			return
		}
		v, err := DecodeVersion(&w)
		if err != nil {
			if !isMalformed(err) {
				t.Fatalf("DecodeVersion failed with %v, want ErrMalformed", err)
			}
			if v.seqs != nil {
				t.Fatalf("DecodeVersion returned %v with the error %q, want the zero Version", v, err)
			}
			return
		}
		dots := len(v.seqs)
		for _, s := range v.seqs {
			dots += len(s)
		}
		if dots > len(data) {
			t.Fatalf("%d dots of %d bytes", dots, len(data))
		}
		back := recodeVersion(t, v)
		if !v.Covers(back) || !back.Covers(v) || v.hash() != back.hash() {
			t.Fatalf("decoded %v, encoded and decoded again %v", v, back)
		}
		d := variedDocument()
		before := d.Digest()
		delta, state := d.Since(v)
		if d.Digest() != before {
			t.Fatal("Since changed the document")
		}
		for _, m := range delta {
			if v.Contains(m.Dot) {
				t.Fatalf("Since returns %v, which does not lack", m.Dot)
			}
		}
		if state == nil && len(delta) == 0 != v.Covers(d.Version()) {
			t.Fatalf("Since returns nothing, and something lacks")
		}
		d.JoinState(&State{Version: v, entries: newEntries()})
		checkInvariants(t, d)
		if !d.Version().Covers(v) {
			t.Fatal("a joined version is not covered")
		}
	})
}

// FuzzState treats its input as a sequence of length-prefixed state chunks.
func FuzzState(f *testing.F) {
	seed := func(s *State) {
		var b bytes.Buffer
		for c := range s.Chunks {
			if _, err := protodelim.MarshalTo(&b, c); err != nil {
				f.Fatal(err)
			}
		}
		f.Add(b.Bytes())
	}
	seed(variedDocument().State())
	seed(variedDocument().State().For(variedDocument().Version()))
	seed(variedDocument().State().For(docWith(moe, sampleMutations()[:2]...).Version()))
	seed(docWith(moe, sampleMutations()[3:]...).State())
	f.Fuzz(func(t *testing.T, data []byte) {
		s := decodeState(t, data)
		if s == nil {
			return
		}
		if n := 4*s.Len() + len(s.early) + countHeld(s); n > len(data) {
			t.Fatalf("%d values and %d dots of %d bytes", s.Len(), len(s.early)+countHeld(s), len(data))
		}
		for _, d := range []*Document{variedDocument(), New(moe, 2)} {
			s := decodeState(t, data)
			_ = d.CheckState(s) // strips forged dots, so that d can join the rest
			want := s.Version
			d.JoinState(s)
			checkInvariants(t, d)
			if !d.Version().Covers(want) {
				t.Fatal("a joined version is not covered")
			}
			before := d.Digest()
			s = decodeState(t, data)
			_ = d.CheckState(s)
			if again := d.JoinState(s); again.Changed() || d.Digest() != before {
				t.Fatalf("joined twice: %+v", again)
			}
			checkInvariants(t, d)
			d.Exit(t0, lot.Plate("OWN"), 1)
			d.Set(t0, "gates", []byte("1"))
			checkInvariants(t, d)
		}
		if countHeld(s) > 0 {
			return
		}
		early := len(s.early)
		a := doc(curly)
		a.JoinState(s)
		checkInvariants(t, a)
		if a.Version().hash() != s.Version.hash() || len(a.early) != early {
			t.Fatal("an empty document is not what it joined")
		}
		b := doc(curly)
		b.JoinState(recodeState(t, a.State()))
		wantSameDigest(t, a, b)
	})
}

// countHeld returns the number of entries that s lists by dot alone, on the assumption that the receiver has them.
func countHeld(s *State) (n int) {
	for range s.held.all {
		n++
	}
	return n
}

func decodeState(t *testing.T, data []byte) *State {
	var st Stager
	for r := bytes.NewReader(data); r.Len() > 0; {
		var c wire.StateChunk
		if protodelim.UnmarshalFrom(r, &c) != nil {
			return nil
		}
		if err := st.Add(&c); err != nil {
			if !isMalformed(err) {
				t.Fatal(err)
			}
			return nil
		}
	}
	if !st.Started() {
		return nil
	}
	return st.State()
}
