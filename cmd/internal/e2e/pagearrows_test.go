//go:build long

package e2e

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"parking/node/lab/watch"
)

// An arrow is a message as drawn on the page.
type arrow struct {
	From, To   string
	Start, End float64 // Unix milliseconds
	Dots       []string
}

// A record is a timeline, rebuilt from a page's events, of when each node received each change and when links were cut.
type record struct {
	made  map[string]bool // IDs (dots) of the changes made while the page was open
	had   map[[2]string]float64
	since map[string]float64 // for each link that is still cut, when the cut began
	cuts  []cut
}

// A cut is a period during which a link delivers nothing.
type cut struct {
	link     string // as in larry>gary
	from, to float64
}

// roundingError bounds the error, in milliseconds, of a timestamp held in a JavaScript number.
const roundingError = 0.001

func newRecord(events []watch.Event) *record {
	r := &record{made: make(map[string]bool), had: make(map[[2]string]float64), since: make(map[string]float64)}
	faults := make(map[watch.FaultID][]string)
	for _, e := range events {
		at := float64(e.At)
		switch e.Kind {
		case watch.KindChange:
			for _, c := range e.Made {
				r.made[c.Dot] = true
				r.receive(e.Node, c.Dot, at)
			}
		case watch.KindMerge:
			for _, d := range expand(e.Dots) {
				r.receive(e.Node, d, at)
			}
		case watch.KindFault:
			if *e.On {
				faults[e.ID] = e.Cut
				for _, link := range e.Cut {
					r.since[link] = at
				}
				continue
			}
			for _, link := range faults[e.ID] {
				r.cuts = append(r.cuts, cut{link, r.since[link], at})
				delete(r.since, link)
			}
			delete(faults, e.ID) // so that a duplicate event after a reconnect doesn't end the cut twice
		}
	}
	for link, at := range r.since {
		r.cuts = append(r.cuts, cut{link, at, math.Inf(1)})
	}
	return r
}

func (r *record) receive(node, dot string, at float64) {
	if _, ok := r.had[[2]string{node, dot}]; !ok {
		r.had[[2]string{node, dot}] = at
	}
}

// expand lists the individual change IDs (dots) in ranges such as "larry/5677abcd:100-102".
func expand(ranges []string) (dots []string) {
	for _, text := range ranges {
		i := strings.LastIndexByte(text, ':') + 1
		first, last, isRange := strings.Cut(text[i:], "-")
		if !isRange {
			last = first
		}
		from, _ := strconv.Atoi(first)
		to, _ := strconv.Atoi(last)
		for seq := from; seq <= to; seq++ {
			dots = append(dots, text[:i]+strconv.Itoa(seq))
		}
	}
	return dots
}

// problem explains why the recorded events rule out an arrow, or returns "" if they allow it.
func (r *record) problem(a arrow) string {
	if a.End < a.Start {
		return "ends before it starts"
	}
	if slices.ContainsFunc(r.cuts, func(c cut) bool { return c.link == a.From+">"+a.To && c.from < a.Start && a.End < c.to }) {
		return "goes through a link that was cut"
	}
	for _, dot := range expand(a.Dots) {
		if at, ok := r.had[[2]string{a.From, dot}]; r.made[dot] && (!ok || at > a.Start+roundingError) {
			return fmt.Sprintf("starts %.3f ms before %s had %s", at-a.Start, a.From, dot)
		}
	}
	return ""
}

// testDetour checks that changes still get from larry to gary, by way of harry, when the link between them is cut.
func (c *pageTest) testDetour() {
	c.larry.mustReach("link larry<>gary cut")
	c.larry.mustRun(`track_entry "DETOUR" 1`)
	c.awaitLots(c.everywhere("ABC 123, DETOUR"))
	c.larry.mustReach("heal")
	c.larry.mustRun(`track_exit "DETOUR" 1`)
	c.awaitLots(c.everywhere("ABC 123"))
}

// testArrows checks that no page has drawn an impossible message, such as one that crosses a cut link or carries a
// change that its sender didn't have yet.
func (c *pageTest) testArrows() {
	for _, p := range c.tabs {
		r := newRecord(evaluate[[]watch.Event](p, "observer.events"))
		arrows := evaluate[[]arrow](p, "observer.arrows()")
		for _, a := range arrows {
			if problem := r.problem(a); problem != "" {
				p.t.Errorf("on the page of %s, the arrow from %s to %s %s (%.3f to %.3f, %v)", p.server, a.From, a.To, problem, a.Start, a.End, a.Dots)
			}
		}
		if len(r.made) < 10 || len(arrows) < 10 {
			p.t.Errorf("the page of %s shows %d arrows for %d changes", p.server, len(arrows), len(r.made))
		}
	}
}
