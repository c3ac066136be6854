package crdt

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
)

// sampleMutations returns mutations of every kind, some of which supersede others.
func sampleMutations() []Mutation {
	a, b := doc(curly), doc(larry)
	ms := []Mutation{a.Enter(t0, "Straße 1 Ω", 1), a.Set(t0, "gates", []byte{0, 255}), a.Exit(t0, "GONE", 0)}
	for _, m := range ms {
		b.Join(m)
	}
	return append(ms, b.Exit(t0.AddDate(-1, 0, 0), "Straße 1 Ω", lot.MaxGates), b.Set(t0, "gates", nil), b.Enter(t0, "NEW", 2))
}

func TestDecodeReturnsEncodedMutations(t *testing.T) {
	ms := sampleMutations()
	var want []Mutation
	for _, m := range ms {
		want = append(want, asReceived(m))
	}
	if got := decodeDelta(t, Encode(ms)); !slices.EqualFunc(got, want, sameMutation) {
		t.Errorf("sent\n%+v, received\n%+v", want, got)
	}
	for limit := range 400 {
		var got []Mutation
		for _, d := range Pack(limit, ms) {
			got = append(got, decodeDelta(t, d)...)
		}
		if !slices.EqualFunc(got, want, sameMutation) {
			t.Errorf("limit %d: received\n%+v", limit, got)
		}
	}
	if got := Pack(1300, nil); len(got) != 0 {
		t.Errorf("nothing makes %d deltas", len(got))
	}
}

// Mutations must stay small on the wire, whether sent alone or in a batch.
func TestSizeOfDeltas(t *testing.T) {
	now := time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)
	d := New(NewReplica("larry", math.MaxUint64), DefaultLog)
	for i := range 100_000 {
		d.Enter(now.Add(time.Duration(i)*10*time.Microsecond), benchPlate(i), 1)
	}
	size := func(ms ...Mutation) int { return len(Encode(ms)) }
	if n := size(d.Enter(now.Add(time.Minute), "AA123456", 1)); n > 34 {
		t.Errorf("a lone entry takes %d bytes", n)
	}
	if n := size(d.Exit(now.Add(time.Hour), benchPlate(7), 1)); n > 28 {
		t.Errorf("a lone exit takes %d bytes", n)
	}
	var entries, exits []Mutation
	for i := range 60 {
		at := now.Add(time.Hour + time.Duration(i)*50*time.Microsecond)
		entries = append(entries, d.Enter(at, benchPlate(200_000+i), 1))
	}
	for i := range 60 {
		at := now.Add(time.Hour + time.Duration(60+i)*50*time.Microsecond)
		exits = append(exits, d.Exit(at, benchPlate(100+i), 1))
	}
	for what, ms := range map[string][]Mutation{"entries": entries, "exits": exits} {
		if n := float64(size(ms...)) / float64(len(ms)); n > 13 {
			t.Errorf("in a batch of %d, %s take %.1f bytes", len(ms), what, n)
		}
	}
}

func TestPackFillsDeltasUpToItsLimit(t *testing.T) {
	var ms []Mutation
	for i := range 300 {
		d := doc(NewReplica(strings.Repeat("n", 1+i%lot.MaxName), uint64(i/7)))
		ms = append(ms, d.Enter(t0, "ABC", 1), d.Set(t0, "key", make([]byte, i%200)))
	}
	for _, limit := range []int{0, 60, 200, 600, 1300, 1 << 16} {
		deltas := Pack(limit, ms)
		for i, d := range deltas {
			if n := len(decodeDelta(t, d)); len(d) > limit && n != 1 {
				t.Errorf("limit %d: %d mutations take %d bytes", limit, n, len(d))
			}
			if i+1 == len(deltas) {
				break
			}
			next := decodeDelta(t, deltas[i+1])[:1]
			if n := len(Encode(append(decodeDelta(t, d), next...))); n <= limit {
				t.Errorf("limit %d: a delta of %d bytes, where one of %d has one more", limit, len(d), n)
			}
		}
	}
}

// A delta's replica count is a varint, which grows by a byte at 32 replicas and again at 4096. Near those boundaries,
// Pack must respect its size limit, yet still include a mutation that fits with two bytes to spare.
func TestPackWithManyReplicas(t *testing.T) {
	var ms []Mutation
	for i := range 4200 {
		d := New(NewReplica("n", uint64(i)), 1)
		ms = append(ms, d.Enter(t0, "A", 1))
	}
	for _, n := range []int{1, 2, 31, 32, 33, 4095, 4096} {
		size := len(Encode(ms[:n]))
		for limit := size; limit < len(Encode(ms[:n+1])); limit++ {
			first := Pack(limit, ms[:n+2])[0]
			if got := len(decodeDelta(t, first)); len(first) > limit || got != n && limit >= size+2 {
				t.Errorf("limit %d: the first delta has %d mutations in %d bytes, want %d", limit, got, len(first), n)
			}
		}
	}
}

// Each delta is valid except for one field.
func TestMalformedDeltasAreRefused(t *testing.T) {
	for name, spoil := range map[string]func(ms []Mutation){
		"sequence 0":             func(ms []Mutation) { ms[0].Dot.Seq = 0 },
		"sequence 2^48":          func(ms []Mutation) { ms[0].Dot.Seq = MaxSeq + 1 },
		"sequence 2^64-1":        func(ms []Mutation) { ms[0].Dot.Seq = math.MaxUint64 },
		"no node name":           func(ms []Mutation) { ms[0].Dot.Replica = NewReplica("", 1) },
		"node name with blanks":  func(ms []Mutation) { ms[0].Dot.Replica = NewReplica("cur ly", 1) },
		"node name too long":     func(ms []Mutation) { ms[0].Dot.Replica = NewReplica(strings.Repeat("a", lot.MaxName+1), 1) },
		"supersedes sequence 0":  func(ms []Mutation) { ms[3].Supersedes[0].Seq = 0 },
		"supersedes 2^48":        func(ms []Mutation) { ms[3].Supersedes[0].Seq = MaxSeq + 1 },
		"supersedes 2^64-1":      func(ms []Mutation) { ms[3].Supersedes[0].Seq = math.MaxUint64 },
		"supersedes itself":      func(ms []Mutation) { ms[3].Supersedes = []Dot{ms[3].Dot} },
		"stamp past its end":     func(ms []Mutation) { ms[0].Stamp = maxStamp + 1 },
		"wall time before 1970":  func(ms []Mutation) { ms[0].Wall = -1 },
		"wall time past its end": func(ms []Mutation) { ms[0].Wall = maxMillis + 1 },
		"wall time -2^63":        func(ms []Mutation) { ms[0].Wall = math.MinInt64 },
		"wall time 2^63-1":       func(ms []Mutation) { ms[0].Wall = math.MaxInt64 },
	} {
		t.Run(name, func(t *testing.T) {
			ms := sampleMutations()
			spoil(ms)
			wantMalformed(t, Encode(ms))
		})
	}
}

// Encode can't produce these deltas, so they are written out byte by byte.
func TestHandMadeMalformedDeltasAreRefused(t *testing.T) {
	larry := "\x05larry12345678"
	good := "\x05" + larry + "\x01\x01\x01A"
	if ms := decodeDelta(t, []byte(good)); len(ms) != 1 || ms[0].Plate != "A" {
		t.Fatalf("the good one: %+v", ms)
	}
	for name, delta := range map[string]string{
		"another format":             "\x06" + larry + "\x01\x01\x01A",
		"a table cut off":            "\x05" + larry[:9],
		"more replicas than bytes":   "\xfd\xff\xff\xff\x0f" + larry,
		"too many replicas":          "\x85\x80\x20" + strings.Repeat(larry, maxReplicas+1),
		"no table":                   "\x01" + "\x01\x01\x01A",
		"no table, a replica":        "\x01" + "\x11\x01\x00\x01\x01A",
		"a replica past the table":   "\x05" + larry + "\x11\x01\x01\x01\x01A",
		"a replica 2^64-1":           "\x05" + larry + "\x11\x01" + strings.Repeat("\xff", 9) + "\x01\x01\x01A",
		"a number of 11 bytes":       "\x05" + larry + "\x01" + strings.Repeat("\x80", 10) + "\x01\x01A",
		"a number past 2^64":         "\x05" + larry + "\x11" + strings.Repeat("\xff", 9) + "\x02\x01\x01A",
		"superseded of no replica":   "\x05" + larry + "\x09\x01\x07\x01\x01\x01A",
		"a list of none superseded":  "\x05" + larry + "\x09\x00\x01\x01A",
		"more superseded than bytes": "\x05" + larry + "\x09\xff\xff\xff\xff\x0f\x00\x01\x01\x01A",
		"one and a list superseded":  "\x05" + larry + "\x0d\x01\x01\x01A",
		"a counter past its end":     "\x05" + larry + "\x41\x80\x80\x04\x01\x01A",
		"a register with a wall":     "\x05" + larry + "\x83\x02\x01k\x00",
		"longer than it is":          "\x05" + larry + "\x00\x05abc",
	} {
		t.Run(name, func(t *testing.T) { wantMalformed(t, []byte(delta)) })
	}
}

func wantMalformed(t *testing.T, delta []byte) {
	t.Helper()
	ms, err := Decode(delta)
	if !isMalformed(err) || ms != nil {
		t.Errorf("%d mutations, error %v", len(ms), err)
	}
	if err != nil && len(err.Error()) > 200 {
		t.Errorf("an error of %d bytes", len(err.Error()))
	}
}

func TestTruncatedDeltasAreRefused(t *testing.T) {
	var want []Mutation
	for _, m := range sampleMutations() {
		want = append(want, asReceived(m))
	}
	whole := Encode(sampleMutations())
	for n := range whole {
		// Decode may succeed, because a delta truncated between two mutations is still valid.
		ms, err := Decode(whole[:n])
		if err != nil && (!isMalformed(err) || ms != nil) {
			t.Errorf("cut at %d: %d mutations, %v", n, len(ms), err)
		}
		if !slices.EqualFunc(ms, want[:len(ms)], sameMutation) {
			t.Errorf("cut at %d: %+v, which was never sent", n, ms)
		}
	}
}

// A mutation of an unknown kind must not count as seen, or peers wouldn't resend it after this node is upgraded.
func TestMutationOfAnUnknownKindStaysUnseen(t *testing.T) {
	ms := sampleMutations()
	var p packer
	p.reset()
	for i, m := range ms {
		if i == 1 {
			p.add(&Mutation{Dot: m.Dot, Stamp: m.Stamp, Wall: int64(m.Stamp >> 16)})
			p.body = appendString(p.body, "of a kind to come")
		} else {
			p.add(&m)
		}
	}
	got, err := Decode(p.group())
	if !errors.Is(err, ErrNewer) || len(got) != len(ms)-1 {
		t.Fatalf("%d mutations, %v", len(got), err)
	}
	b := docWith(moe, got...)
	if b.Has(ms[1].Dot) {
		t.Error("what was not understood counts as seen")
	}
	b.Join(ms[1])
	verify(t, b, modelOf(ms...))
}

// An exit that supersedes an entry is sent without its plate, so Check must recover the plate from that entry.
func TestCheckAddsThePlateToAnExit(t *testing.T) {
	a := doc(curly)
	enter := a.Enter(t0, "ABC", 1)
	exit := decodeDelta(t, Encode([]Mutation{a.Exit(t0, "ABC", 1)}))[0]
	b := docWith(larry, enter)
	if err := b.Check(&exit); err != nil || exit.Plate != "ABC" {
		t.Errorf("plate %q, %v", exit.Plate, err)
	}
}

func TestHighestSequenceNumberIsAccepted(t *testing.T) {
	m := doc(larry).Enter(t0, "A", 1)
	m.Dot.Seq = MaxSeq
	d := docWith(curly, decodeDelta(t, Encode([]Mutation{m}))...)
	b := doc(moe)
	b.JoinState(recodeState(t, d.State()))
	for _, d := range []*Document{d, b} {
		verify(t, d, modelOf(m))
	}
	if delta, _ := d.Since(Version{}); len(delta) != 1 {
		t.Errorf("Since returns %v", delta)
	}
}
