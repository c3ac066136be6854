package watch

import (
	"fmt"
	"slices"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
	"parking/node/event"
)

// maxRanges caps the dot ranges in a snapshot or aggregated event.
const maxRanges = 50

// A changeTotals aggregates a series of [event.Applied].
type changeTotals struct {
	entries, exits int
	dots           map[lot.Host]spans.Set
	at             Millis // this and the fields below come from the last update
	digest         crdt.Digest
	vehicles       crdt.Digest
	spaces         lot.Spaces
}

func newTotals() *changeTotals { return &changeTotals{dots: make(map[lot.Host]spans.Set)} }

func (s *changeTotals) add(a *event.Applied, at Millis) {
	s.at = at
	s.digest = a.Digest
	s.vehicles = a.Vehicles
	s.spaces = a.Spaces
	for i := range a.Changes {
		c := &a.Changes[i]
		dots := s.dots[c.Host]
		dots.Insert(c.Seq)
		s.dots[c.Host] = dots
		switch c.Kind {
		case lot.Entered:
			s.entries++
		case lot.Exited:
			s.exits++
		}
	}
}

func (s *changeTotals) describe(kind string) *Event {
	e := &Event{
		Kind:    kind,
		At:      s.at,
		Dots:    dotRanges(s.dots),
		Entries: s.entries,
		Exits:   s.exits,
		Digest:  shortDigest(s.digest),
		Content: contentID(s.vehicles, s.spaces.Total),
		Taken:   &s.spaces.Taken,
		Spaces:  s.spaces.Total,
	}
	if kind == KindMerge {
		e.Lane = LaneSeveral
	}
	return e
}

// dotRanges formats dots as sorted ranges, such as "larry/3f9ac201:7" and "larry/3f9ac201:9-12". If it reaches
// maxRanges, the result is an arbitrary, unsorted subset.
func dotRanges(dots map[lot.Host]spans.Set) (out []string) {
	for h, set := range dots {
		for _, span := range set {
			text := DotID(lot.ChangeID{Host: h, Seq: span.First})
			if span.Last > span.First {
				text += fmt.Sprintf("-%d", span.Last)
			}
			out = append(out, text)
			if len(out) == maxRanges {
				return out
			}
		}
	}
	slices.Sort(out)
	return out
}
