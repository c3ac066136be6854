package shape

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parking/lot"
	"parking/node/lab/fault"
	"parking/node/lab/history"
)

var writer = lot.Host{Node: "larry", Incarnation: 1}

// stored returns the records as a history. They pass through the encoder, which truncates long text.
func stored(records ...history.Record) []history.History {
	h := history.History{Host: writer}
	h.Records.Add(records)
	return []history.History{h}
}

// recordsOf returns a shape record for each of the semicolon-separated texts.
func recordsOf(texts string) (records []history.Record) {
	for text := range strings.SplitSeq(texts, "; ") {
		records = append(records, history.Record{Kind: history.Member, Host: writer, Text: "alive, shape " + text})
	}
	return records
}

func cuts(sides ...string) map[fault.Link]fault.Effect {
	links := make(map[fault.Link]fault.Effect)
	for _, side := range sides {
		names := strings.Fields(side)
		for _, from := range names {
			for to := range strings.FieldsSeq(strings.Join(sides, " ")) {
				if !slices.Contains(names, to) {
					links[fault.Link{From: from, To: to}] = fault.Effect{Cut: true}
				}
			}
		}
	}
	return links
}

// The expected strings are the storage format for shapes, so they must never change.
func TestFormat(t *testing.T) {
	uplink := map[fault.Link]fault.Effect{
		{From: "a", To: "b"}: {Drop: 0.25, Delay: time.Second, Jitter: time.Millisecond, Dup: 0.5},
		{From: "b", To: "a"}: {Cut: true, DropPushes: true},
	}
	for _, c := range []struct {
		fault fault.Fault
		want  string
	}{
		{
			fault.Fault{What: "partition g f | c and 4 more", Links: cuts("f g", "a b c d e"), Keep: true},
			"7 kind partition 3 keep; 7 side 1 g f; 7 side 2 c a b d; 7 side 2 e",
		},
		{fault.Fault{What: "rack failure --keep", Links: cuts("b", "a c")}, "7 kind partition 2; 7 side 1 a c; 7 side 2 b"},
		{fault.Fault{What: "isolate b | a c", Links: cuts("b", "a c")}, "7 kind isolate 2; 7 side 1 b; 7 side 2 a c"},
		{fault.Fault{What: "isolate a", Links: cuts("b", "a c")}, "7 kind partition 2; 7 side 1 a c; 7 side 2 b"},
		{fault.Fault{What: "pause b 5s", Links: cuts("b", "a c")}, "7 kind pause 2; 7 side 1 b; 7 side 2 a c"},
		{fault.Fault{What: "nap", Node: "b", Stops: true}, "7 kind pause 1; 7 side 1 b"},
		{fault.Fault{What: "link b<>a cut", Links: cuts("a", "b")}, "7 kind link 1; 7 link b<>a cut"},
		{
			fault.Fault{What: "slow uplink", Links: uplink},
			"7 kind link 2; 7 link a>b drop 25% delay 1s jitter 1ms dup 50%; 7 link b>a cut drop pushes",
		},
	} {
		t.Run(c.fault.What, func(t *testing.T) {
			s := Of(c.fault)
			if diff := cmp.Diff(recordsOf(c.want), s.Records(writer, 7)); diff != "" {
				t.Errorf("writing the shape (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(Index{7: s}, NewIndex(stored(recordsOf(c.want)...))); diff != "" {
				t.Errorf("reading the shape (-want +got):\n%s", diff)
			}
		})
	}
}

func TestLongestRecordsFit(t *testing.T) {
	var names []string
	for _, letter := range "abcdef" {
		names = append(names, strings.Repeat(string(letter), lot.MaxName))
	}
	const id, share, delay = 1<<64 - 1, 1.23456789123e-200, time.Minute - time.Microsecond
	e := fault.Effect{Cut: true, Drop: share, Dup: share, Delay: delay, Jitter: delay, DropPushes: true}
	for _, links := range []map[fault.Link]fault.Effect{
		cuts(names[0], strings.Join(names[1:], " ")),
		{{From: names[0], To: names[1]}: e, {From: names[1], To: names[0]}: e},
	} {
		records := Of(fault.Fault{Links: links}).Records(writer, id)
		if index := NewIndex(stored(records...)); len(index) != 1 {
			t.Errorf("reading back %v: got %d shapes, want 1", records, len(index))
		}
	}
}

var invalidShapes = map[string]string{
	"no header":           "7 side 1 a; 7 side 2 b",
	"missing item":        "7 kind partition 3; 7 side 1 a; 7 side 2 b",
	"another fault's":     "7 kind partition 2; 7 side 1 a; 8 side 2 b",
	"skipped side":        "7 kind partition 2; 7 side 1 a; 7 side 3 b",
	"side zero":           "7 kind partition 2; 7 side 0 a; 7 side 1 b",
	"one side":            "7 kind partition 1; 7 side 1 a b",
	"node on two sides":   "7 kind partition 2; 7 side 1 a; 7 side 2 a",
	"invalid name":        "7 kind partition 2; 7 side 1 a; 7 side 2 B",
	"negative count":      "7 kind partition -1; 7 side 1 a",
	"unknown kind":        "7 kind stall 1; 7 side 1 a",
	"unknown option":      "7 kind pause 1 twice; 7 side 1 a",
	"pause of nobody":     "7 kind pause 0",
	"two isolated nodes":  "7 kind isolate 2; 7 side 1 a b; 7 side 2 c",
	"no links":            "7 kind link 0",
	"link to itself":      "7 kind link 1; 7 link a>a cut",
	"no effect":           "7 kind link 1; 7 link a>b",
	"effect out of range": "7 kind link 1; 7 link a>b drop 101%",
	"second command":      "7 kind link 1; 7 link a>b cut\nquit",
	"truncated":           "7 kind link 1; 7 link a>bb" + strings.Repeat(" cut", 60),
	"heal with an ID":     "7 kind heal 0",
}

func TestInvalidShapeFallsBackOnDescription(t *testing.T) {
	want := Shape{Kind: Partition, Sides: [][]string{{"x"}, {"y"}}, IsParsed: true}
	for name, texts := range invalidShapes {
		t.Run(name, func(t *testing.T) {
			index := NewIndex(stored(recordsOf(texts + "; 9 kind pause 1; 9 side 1 z")...))

			if diff := cmp.Diff(want, index.Find(7, "partition x | y")); diff != "" {
				t.Errorf("reading %q (-want +got):\n%s", texts, diff)
			}
			if got := index.Find(9, "").Node(); got != "z" {
				t.Errorf("the valid shape after %q pauses %q, want z", texts, got)
			}
		})
	}
}

func TestDescriptionAtLimitIsDistrusted(t *testing.T) {
	description := "partition a | b" + strings.Repeat(" c", 200)
	for length, want := range map[int]bool{199: false, 200: true, 300: true} {
		for _, r := range stored(history.Record{Kind: history.FaultBegan, Text: description[:length]})[0].Records.All() {
			if got := NewIndex(nil).Find(7, r.Text).IsTruncated; got != want {
				t.Errorf("storing a description of %d bytes: IsTruncated is %t, want %t", length, got, want)
			}
		}
	}
}

func readHeals(records []history.Record) (heals []Shape) {
	var reader HealReader
	for _, r := range stored(records...)[0].Records.All() {
		if s, ok := reader.Next(r); ok {
			heals = append(heals, s)
		}
	}
	return heals
}

func TestHeals(t *testing.T) {
	long := history.TypedFault(writer, 0, "heal"+strings.Repeat(" a", 100))
	records := append(recordsOf("0 kind heal 2; 0 target a; 0 target b<>c"), long, long)
	records = append(records, recordsOf("0 kind heal 1; 0 target a>")...)
	records = append(records, history.TypedFault(writer, 0, "heal d"))

	want := []Shape{
		{Kind: Heal, Targets: []string{"a", "b<>c"}},
		{Kind: Heal, IsParsed: true, IsTruncated: true},
		{Kind: Heal, IsParsed: true, Targets: []string{"d"}},
	}
	if diff := cmp.Diff(want, readHeals(records)); diff != "" {
		t.Errorf("reading heals with a valid, a missing and an invalid shape (-want +got):\n%s", diff)
	}
}

// Any shape that the reader accepts must have valid names and effects, and survive a round trip.
func FuzzRecords(f *testing.F) {
	for _, texts := range invalidShapes {
		f.Add(texts)
	}
	f.Add("7 kind isolate 3 keep; 7 side 1 a; 7 side 2 b c; 7 side 2 d")
	f.Add("7 kind link 2; 7 link a<>b drop 5% delay 1s jitter 1ms; 7 link a>c dup 1% drop pushes")
	f.Add("0 kind heal 2; 0 target a; 0 target b<>c")
	f.Fuzz(func(t *testing.T, texts string) {
		records := recordsOf(texts)
		for id, s := range NewIndex(stored(records...)) {
			for l, e := range s.Effects() {
				if !lot.ValidName(l.From) || !lot.ValidName(l.To) || l.From == l.To || e.Check() != nil {
					t.Errorf("reading %q: got %+v on link %q, want only valid links", texts, e, l)
				}
			}
			if diff := cmp.Diff(Index{id: s}, NewIndex(stored(s.Records(writer, id)...))); diff != "" {
				t.Errorf("storing a shape of %q again (-before +after):\n%s", texts, diff)
			}
		}

		typed := history.TypedFault(writer, 0, "heal")
		heal := readHeals(append(records, typed))[0]
		again := readHeals(append(heal.Records(writer, 0), typed))[0]
		if !slices.Equal(again.Targets, heal.Targets) {
			t.Errorf("storing the heal of %q again: got %q, want %q", texts, again.Targets, heal.Targets)
		}
	})
}
