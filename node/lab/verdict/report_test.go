package verdict

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/lab/history"
)

// Findings must be capped per level, so that a flood of harmless ones can't crowd out a violation.
func TestFindingsOfEachLevelAreLimited(t *testing.T) {
	var c Check
	add := func(l Level, count int) {
		for i := range count {
			c.add(l, make([]HistoryEvent, i%9), "%s %d", l, i)
		}
	}
	numbers := func(l Level) (count int) {
		for _, f := range c.Findings {
			if f.Level == l {
				count++
			}
			if len(f.Events) > maxEvents {
				t.Errorf("a finding has %d events", len(f.Events))
			}
		}
		return count
	}
	check := func(allowed, open, breaches int, worst Level) {
		t.Helper()
		if got := [3]int{numbers(Allowed), numbers(Inconclusive), numbers(Broken)}; got != [3]int{allowed, open, breaches} || c.Worst() != worst {
			t.Errorf("the check has %v findings, the worst is %s; want %d, %d and %d", got, c.Worst(), allowed, open, breaches)
		}
		for _, l := range []Level{Allowed, Inconclusive, Broken} {
			if hasRoomFor := numbers(l) < maxFindings; c.hasRoomFor(l) != hasRoomFor {
				t.Errorf("with %d findings, there is room for %s: %v", numbers(l), l, c.hasRoomFor(l))
			}
		}
	}
	check(0, 0, 0, Kept)
	add(Allowed, maxFindings-1)
	check(maxFindings-1, 0, 0, Allowed)
	add(Allowed, 1)
	check(maxFindings, 0, 0, Allowed)
	add(Allowed, 3)
	check(maxFindings, 0, 0, Allowed)
	add(Inconclusive, 2)
	check(maxFindings, 2, 0, Inconclusive)
	add(Broken, 3)
	check(maxFindings, 2, 3, Broken)
	add(Broken, 2*maxFindings)
	check(maxFindings, 2, maxFindings, Broken)
	if c.Findings[0].Text != "allowed 0" || c.worstFinding().Text != "broken 0" {
		t.Errorf("the first finding is %q", c.Findings[0].Text)
	}
}

// The outcome must reflect the most severe finding, whichever check it is in.
func TestOutcomes(t *testing.T) {
	for want, levels := range map[Level][]Level{Kept: {Allowed}, Inconclusive: {Inconclusive, Allowed}, Broken: {Broken, Inconclusive, Allowed}} {
		for place := range 7 {
			checks := make([]Check, 7)
			for i, l := range levels {
				c := &checks[(place+i)%7]
				c.Findings = []Finding{{Level: Allowed}, {Level: l}, {Level: Allowed}}
			}
			if got := outcome(checks); got != want {
				t.Errorf("the findings %v from place %d give %s, want %s", levels, place, got, want)
			}
		}
	}
	if got := outcome(nil); got != Kept {
		t.Errorf("without checks, the outcome is %s", got)
	}
}

func TestTextsForUsers(t *testing.T) {
	names := strings.Fields("a b c d e f g h")
	gates := func(all ...lot.GateID) string { return gateNames(all) }
	for got, want := range map[string]string{
		pluralize(0, "entry"): "0 entries", pluralize(1, "entry"): "1 entry", pluralize(2, "entry"): "2 entries", pluralize(2, "node"): "2 nodes",
		pluralizeAll(1, "answer"): "1 answer", pluralizeAll(2, "answer"): "all 2 answers",
		joinNames(names[:1]): "a", joinNames(names[:6]): "a b c d e f", joinNames(names[:7]): "a b c d e f and 1 more", joinNames(names): "a b c d e f and 2 more",
		formatDuration(time.Millisecond - 1): "less than 1 ms", formatDuration(time.Millisecond): "1 ms", formatDuration(100*time.Millisecond - 1): "99 ms",
		formatDuration(100 * time.Millisecond): "0.1 s", formatDuration(9900 * time.Millisecond): "9.9 s", formatDuration(10 * time.Second): "10 s", formatDuration(100 * time.Second): "100 s",
		shortDigest("0123456"): "0123456", shortDigest("01234567"): "0123 4567", shortDigest("0123456789"): "0123 4567",
		gates(7): "gate 7", gates(12, 10, 11): "gates 10-12", gates(2, 12, 10): "gates 2, 10 and 12",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Two node states must compare equal if and only if they hold the same replicated data, regardless of the order of
// their entries.
func TestStatesAreCompared(t *testing.T) {
	state := func(change func(*NodeState)) *NodeState {
		s := &NodeState{Seen: map[lot.Host]spans.Set{{Node: "a", Incarnation: 1}: {{First: 1, Last: 9}}}, Spaces: 5, Gates: 12}
		for i := range 11 {
			s.AddEntries(entry(lot.Host{Node: "a", Incarnation: uint64(i % 3)}, uint64(100-i), lot.Plate(fmt.Sprint("P", i))))
		}
		change(s)
		return s
	}
	first := state(func(*NodeState) {})
	if !first.equal(state(func(s *NodeState) { s.Digest, s.Host.Node, s.Running = "x", "b", []lot.GateID{1} })) {
		t.Error("states differ because of fields that are no part of the lot")
	}
	for name, change := range map[string]func(*NodeState){
		"Spaces": func(s *NodeState) { s.Spaces++ }, "Gates": func(s *NodeState) { s.Gates++ },
		"Seen":    func(s *NodeState) { s.Seen[lot.Host{Node: "a", Incarnation: 1}] = spans.Set{{First: 1, Last: 8}} },
		"Entries": func(s *NodeState) { s.AddEntries(entry(lot.Host{Node: "a"}, 1, "X")) },
	} {
		if first.equal(state(change)) {
			t.Errorf("states are equal although %s differs", name)
		}
	}
	with := func(entries ...history.Record) *NodeState {
		s := new(NodeState)
		s.AddEntries(entries...)
		return s
	}
	a, b := lot.Host{Node: "a", Incarnation: 1}, lot.Host{Node: "b", Incarnation: 1}
	base := entry(a, 7, "P")
	for _, other := range []history.Record{entry(b, 7, "P"), entry(lot.Host{Node: "a", Incarnation: 2}, 7, "P"), entry(a, 8, "P"), entry(a, 7, "Q")} {
		if with(base).equal(with(other)) {
			t.Errorf("%+v equals %+v", base, other)
		}
	}
	all := []history.Record{base, entry(b, 7, "P"), entry(a, 8, "Q")}
	if !with(all...).equal(with(all[2], all[0], all[1])) {
		t.Error("the same entries in another order differ")
	}
	var got []history.Record
	for _, r := range with(all...).Entries.All() {
		got = append(got, entry(r.Host, r.First, r.Plate))
	}
	if want := []history.Record{base, entry(b, 7, "P"), entry(a, 8, "Q")}; !slices.Equal(got, want) {
		t.Errorf("the entries are %v, want %v", got, want)
	}
}
