package crdt

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"parking/lot"
)

// describeTraces formats each trace as its dot, its kind (1 for an entry, 2 for an exit) and flags. In "c1 1 <l1", c1
// is curly's first mutation, 1 marks it as an entry, and <l1 says that larry's first mutation superseded it.
func describeTraces(all []Trace) (lines []string) {
	for _, t := range all {
		line := fmt.Sprintf("%s%d %d", t.Dot.Replica.Node()[:1], t.Dot.Seq, t.Kind)
		if t.Live {
			line += " live"
		}
		if !t.Told {
			line += " untold"
		}
		if !t.Seen {
			line += " unseen"
		}
		for _, by := range t.By {
			line += fmt.Sprintf(" <%s%d", by.Replica.Node()[:1], by.Seq)
		}
		lines = append(lines, line)
	}
	return lines
}

func TestTraces(t *testing.T) {
	a, b, c := doc(curly), doc(larry), doc(moe)
	c1 := a.Enter(t0, "ABC", 1)
	other := a.Enter(t0, "OTHER", 1)
	b.Join(c1)
	l1 := b.Exit(t0, "ABC", 1)
	m1 := c.Enter(t0, "ABC", 3) // concurrent with c1 and l1
	for name, tc := range map[string]struct {
		ms         []Mutation
		isComplete bool
		want       []string
	}{
		"in order":           {[]Mutation{c1, l1, m1}, true, []string{"c1 1 <l1", "m1 1 live", "l1 2"}},
		"the exit first":     {[]Mutation{asReceived(l1), c1, m1, other}, true, []string{"c1 1 <l1", "m1 1 live", "l1 2"}},
		"without the entry":  {[]Mutation{l1}, true, []string{"c1 1 untold unseen <l1", "l1 2"}},
		"nothing of it":      {[]Mutation{other}, true, nil},
		"two, and a gap":     {[]Mutation{c1, m1, other}, true, []string{"c1 1 live", "m1 1 live"}},
		"an exit by no name": {[]Mutation{asReceived(l1)}, true, nil},
	} {
		all, isComplete := docWith(NewReplica("shemp", 4), tc.ms...).Traces("ABC")
		if got := describeTraces(all); !slices.Equal(got, tc.want) || isComplete != tc.isComplete {
			t.Errorf("%s: %q, isComplete %v; want %q", name, got, isComplete, tc.want)
		}
	}
	d := doc(NewReplica("shemp", 4))
	d.JoinState(recodeState(t, docWith(moe, c1, m1).State()))
	exit := asReceived(l1)
	if err := d.Check(&exit); err != nil {
		t.Fatal(err)
	}
	d.Join(exit)
	all, isComplete := d.Traces("ABC")
	if want := []string{"c1 1 untold <l1", "m1 1 live", "l1 2"}; isComplete || !slices.Equal(describeTraces(all), want) {
		t.Errorf("after a state: %q, isComplete %v; want %q", describeTraces(all), isComplete, want)
	}
	if plates := d.PlatesOf([]Dot{c1.Dot, m1.Dot, other.Dot}); plates[c1.Dot] != "ABC" || plates[m1.Dot] != "ABC" || plates[other.Dot] != "" {
		t.Errorf("plates %v", plates)
	}
	if by := d.Supersession([]Dot{c1.Dot, m1.Dot}); len(by) != 1 || by[c1.Dot].Dot != l1.Dot {
		t.Errorf("superseded by %v", by)
	}
}

// Once the log has dropped mutations, Traces must report that the history is incomplete.
func TestTracesAfterTheLogWasTrimmed(t *testing.T) {
	d, busy := New(moe, 64), doc(curly)
	d.Join(busy.Enter(t0, "ABC", 1))
	d.Join(busy.Exit(t0, "ABC", 1))
	if all, isComplete := d.Traces("ABC"); len(all) != 2 || !isComplete {
		t.Errorf("%q, isComplete %v", describeTraces(all), isComplete)
	}
	for i := range 100 {
		d.Join(busy.Enter(t0, lot.Plate(fmt.Sprint(i)), 1))
	}
	if all, isComplete := d.Traces("ABC"); len(all) != 0 || isComplete {
		t.Errorf("%q, isComplete %v", describeTraces(all), isComplete)
	}
	if all, isComplete := d.Traces("0"); len(all) != 1 || !all[0].Live || all[0].Gate != 1 || isComplete {
		t.Errorf("%q, isComplete %v", describeTraces(all), isComplete)
	}
}

func TestMeetOfVersions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var vs [2]Version
		var h hashSum
		for _, dot := range rapid.SliceOf(rapid.Custom(func(t *rapid.T) Dot {
			return Dot{rapid.SampledFrom([]Replica{curly, larry}).Draw(t, "replica"), rapid.Uint64Range(1, 8).Draw(t, "seq")}
		})).Draw(t, "dots") {
			vs[rapid.IntRange(0, 1).Draw(t, "whose")].add(dot, &h)
		}
		both := vs[0].Meet(vs[1])
		for _, r := range []Replica{curly, larry} {
			for seq := range uint64(10) {
				if d := (Dot{r, seq + 1}); both.Contains(d) != (vs[0].Contains(d) && vs[1].Contains(d)) {
					t.Fatalf("%v: %v in the meet of %v and %v", d, both.Contains(d), vs[0], vs[1])
				}
			}
		}
		if _, err := DecodeVersion(EncodeVersion(both)); err != nil {
			t.Fatalf("%v of %v and %v: %v", both, vs[0], vs[1], err)
		}
	})
}

func TestCompare(t *testing.T) {
	a := doc(curly)
	var first []Mutation
	for _, p := range []lot.Plate{"A", "B", "C"} {
		first = append(first, a.Enter(t0, p, 1))
	}
	b := docWith(larry, first...)
	a.Exit(t0, "A", 1)
	a.Enter(t0, "HERE", 2)
	b.Exit(t0, "B", 1)
	b.Enter(t0, "THERE", 3)
	b.Set(t0, "spaces", []byte("9"))
	ours, theirs := a.State(), recodeState(t, b.State().For(a.Version().Meet(b.Version())))
	type seen struct {
		side Side
		kind Kind
		what string
	}
	for name, tc := range map[string]struct {
		theirs *State
		want   []seen
	}{
		"states":    {theirs, []seen{{Here, Entry, "HERE"}, {There, Exit, "B"}, {There, Entry, "THERE"}, {There, Register, "spaces"}, {Here, Exit, ""}}},
		"a version": {&State{Version: b.Version()}, []seen{{Here, Entry, "HERE"}}},
	} {
		var got []seen
		ours.Compare(tc.theirs, func(s Side, m Mutation) {
			got = append(got, seen{s, m.Kind, string(m.Plate) + m.Key})
			if m.Kind == Exit && m.Plate == "" && a.PlatesOf(m.Supersedes)[m.Supersedes[0]] != "A" {
				t.Errorf("%s: the plate of %v is not known", name, m.Supersedes)
			}
		})
		if len(got) != len(tc.want) || slices.ContainsFunc(tc.want, func(s seen) bool { return !slices.Contains(got, s) }) {
			t.Errorf("%s: %v, want %v", name, got, tc.want)
		}
	}
}

// Traces and Compare must agree with the model, whatever the delivery order or log capacity.
func TestTracesAndComparisonsEqualTheModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t)
		actions := []func(){w.mutate, w.mutate, w.mutate, w.relay, w.sendState, w.deliver, w.deliver, w.deliver}
		for range rapid.IntRange(1, 100).Draw(t, "steps") {
			actions[rapid.IntRange(0, len(actions)-1).Draw(t, "action")]()
		}
		for _, a := range w.nodes {
			for _, p := range []lot.Plate{"A", "B", "C"} {
				if why := tracesDiff(a.Document, a.model, p); why != "" {
					t.Fatalf("%v of %s: %s", a.Self(), p, why)
				}
			}
			for _, b := range w.nodes {
				got := make(map[string]int)
				a.State().Compare(recodeState(t, b.State().For(a.Version().Meet(b.Version()))), func(s Side, m Mutation) {
					dot := m.Dot
					if m.Kind == Exit {
						dot = m.Supersedes[0]
					}
					got[fmt.Sprint(s, m.Kind == Exit, dot)]++
				})
				want := make(map[string]int)
				addDifferences(want, Here, a.model, b.model)
				addDifferences(want, There, b.model, a.model)
				if !maps.Equal(got, want) {
					t.Fatalf("%v and %v are apart by %v, want %v", a.Self(), b.Self(), got, want)
				}
			}
		}
	})
}

// addDifferences adds to want the differences that Compare should report for a's live values: values that b hasn't
// seen, and entries that b has removed.
func addDifferences(want map[string]int, side Side, a, b model) {
	gone := b.superseded()
	for _, m := range a.live() {
		if !b.has(m.Dot) {
			want[fmt.Sprint(side, false, m.Dot)]++
		} else if _, is := gone[m.Dot]; is && m.Kind == Entry {
			want[fmt.Sprint(!side, true, m.Dot)]++
		}
	}
}

func tracesDiff(d *Document, m model, p lot.Plate) string {
	all, isComplete := d.Traces(p)
	live := slices.DeleteFunc(m.live(), func(mu Mutation) bool { return mu.Kind != Entry || mu.Plate != p })
	for _, tr := range all {
		mu, seen := m[tr.Dot]
		if tr.Seen != seen || tr.Told && (mu.Kind != tr.Kind || mu.Plate != p || mu.Gate != tr.Gate || mu.Stamp != tr.Stamp) {
			return fmt.Sprintf("%+v, which is %+v", tr, mu)
		}
		if tr.Live {
			if last := len(live) - 1; last < 0 || live[last].Dot != tr.Dot { // Traces lists the winner last, but the model lists it first
				return fmt.Sprintf("%v is live or out of turn", tr.Dot)
			}
			live = live[:len(live)-1]
		}
		for _, by := range tr.By {
			if !slices.Contains(m[by].Supersedes, tr.Dot) {
				return fmt.Sprintf("%v by %v", tr.Dot, by)
			}
		}
		if !tr.Live && tr.Kind == Entry && len(tr.By) == 0 && isComplete {
			return fmt.Sprintf("%v is gone by nothing", tr.Dot)
		}
	}
	if len(live) > 0 {
		return fmt.Sprintf("%v are not told of", live)
	}
	if !isComplete {
		return ""
	}
	for _, mu := range m {
		// An exit's plate is unknown until one of the entries that it supersedes has arrived.
		known := mu.Kind == Entry || len(mu.Supersedes) == 0 || slices.ContainsFunc(mu.Supersedes, m.has)
		if i := slices.IndexFunc(all, func(t Trace) bool { return t.Dot == mu.Dot && t.Told }); i < 0 && mu.Plate == p && known && mu.Kind != Register {
			return fmt.Sprintf("%+v is not told of", mu)
		}
	}
	return ""
}

// BenchmarkTraces measures how long Traces holds up writers when the log is full.
func BenchmarkTraces(b *testing.B) {
	d, o := New(moe, DefaultLog), doc(curly)
	for i := range DefaultLog / 2 {
		p := lot.Plate(fmt.Sprint(i))
		d.Join(o.Enter(t0, p, 1))
		d.Join(o.Exit(t0, p, 1))
	}
	for b.Loop() {
		if all, _ := d.Traces("77777"); len(all) > 2 {
			b.Fatal(len(all))
		}
	}
}
