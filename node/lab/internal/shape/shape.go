// Package shape says what a fault or a heal does, as data. Verdicts, stories and the live page decide from a [Shape]
// rather than from the fault's description, which may be abbreviated, truncated or, in a Go program, free text.
//
// A node derives each fault's shape from its links (derive.go; start reading there) and stores it in its history
// (record.go). Readers look it up by fault ID (read.go). Stalls, partly healed faults and some stored histories
// have only the description, which description.go parses as well as it can.
package shape

import (
	"maps"
	"slices"
	"strings"

	"parking/node/lab/fault"
)

// A Kind is the type of a [Shape].
type Kind string

// These kinds are named after the commands that reproduce them. The values are part of the history format.
const (
	Partition Kind = "partition" // cuts every link between Sides
	Isolation Kind = "isolate"   // a partition whose first side is a single node
	Pause     Kind = "pause"     // stops the only node in Sides or, if that node is on another machine, isolates it
	LinkFault Kind = "link"      // applies effects to Links
	Heal      Kind = "heal"      // heals Targets, or everything if there are none
)

// These kinds only come from descriptions, and are never stored.
const (
	Stall   Kind = "stall"   // the only node in Sides noticed that it had been suspended
	Unknown Kind = "unknown" // the description is truncated or free text, so Sides is a guess at best
)

// A Shape is what a fault does when it is injected, or what a heal names.
type Shape struct {
	Kind    Kind
	Sides   [][]string
	Links   []Link
	Targets []string // each is "larry", "larry>gary" or "larry<>gary"; either end of a link may be "*"
	IsKept  bool     // it survives restarts

	// The remaining fields say how far a description can be trusted.
	IsParsed    bool // the shape comes from a description
	IsTruncated bool // the description may have been cut off, so nothing was taken from it
	Unnamed     int  // number of sides that it doesn't list in full, and that are missing from Sides
}

// A Link is an effect on one or both directions between two nodes.
type Link struct {
	From, To string
	IsTwoWay bool
	Effect   fault.Effect
	Words    string // Effect in the syntax of the "link" command
}

// String returns the arguments of the "link" command that injects l, such as "larry<>gary drop 30%".
func (l Link) String() string {
	if l.From == fault.Any && l.To == fault.Any {
		return fault.Any + " " + l.Words
	}
	arrow := ">"
	if l.IsTwoWay {
		arrow = "<>"
	}
	return l.From + arrow + l.To + " " + l.Words
}

// splitLink splits "larry>gary" or "larry<>gary" without validating the names.
func splitLink(text string) (l Link) {
	l.From, l.To, _ = strings.Cut(text, ">")
	l.From, l.IsTwoWay = strings.CutSuffix(l.From, "<")
	return l
}

// Node returns the node that is isolated, paused or stalled, or "" for the other kinds.
func (s Shape) Node() string {
	if s.Kind == Isolation || s.Kind == Pause || s.Kind == Stall {
		return s.Sides[0][0]
	}
	return ""
}

// Names returns the nodes in Sides and Links, possibly with duplicates.
func (s Shape) Names() []string {
	names := slices.Concat(s.Sides...)
	for _, l := range s.Links {
		names = append(names, l.From, l.To)
	}
	return names
}

// Others returns those of nodes that s doesn't name.
func (s Shape) Others(nodes []string) []string {
	names := s.Names()
	return slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return slices.Contains(names, name) })
}

// Among returns s restricted to the given nodes. Sides that become empty are dropped.
func (s Shape) Among(nodes []string) Shape {
	isAbsent := func(name string) bool { return !slices.Contains(nodes, name) }
	if s.Node() != "" && isAbsent(s.Node()) {
		return Shape{Kind: LinkFault} // every link went to that node
	}
	var sides [][]string
	for _, side := range s.Sides {
		if rest := slices.DeleteFunc(slices.Clone(side), isAbsent); len(rest) > 0 {
			sides = append(sides, rest)
		}
	}
	s.Sides = sides
	s.Links = slices.DeleteFunc(slices.Clone(s.Links), func(l Link) bool { return isAbsent(l.From) || isAbsent(l.To) })
	return s
}

// ShortLinks returns a single link with wildcards if that stands for exactly s.Links in a cluster of the given nodes.
// Otherwise, it returns s.Links.
func (s Shape) ShortLinks(nodes []string) []Link {
	if len(s.Links) < 2 {
		return s.Links
	}
	l := s.Links[0]
	for _, ends := range [][2]string{{fault.Any, fault.Any}, {l.From, fault.Any}, {fault.Any, l.To}} {
		l.From, l.To = ends[0], ends[1]
		short := Shape{Links: []Link{l}}
		if maps.Equal(fault.Expand(short.Effects(), nodes), s.Effects()) {
			return short.Links
		}
	}
	return s.Links
}

// WithSide returns s with one more side.
func (s Shape) WithSide(side []string) Shape {
	s.Sides = append(slices.Clone(s.Sides), side)
	return s
}

// AllLinks returns Links, plus a two-way cut for each pair of nodes on different sides.
func (s Shape) AllLinks() []Link {
	links := slices.Clone(s.Links)
	for i, side := range s.Sides {
		others := slices.Concat(s.Sides[i+1:]...)
		for _, from := range side {
			for _, to := range others {
				links = append(links, Link{From: from, To: to, IsTwoWay: true, Effect: fault.Effect{Cut: true}, Words: "cut"})
			}
		}
	}
	return links
}

// Effects returns [Shape.AllLinks] in the form of [fault.Fault.Links].
func (s Shape) Effects() map[fault.Link]fault.Effect {
	effects := make(map[fault.Link]fault.Effect)
	for _, l := range s.AllLinks() {
		effects[fault.Link{From: l.From, To: l.To}] = l.Effect
		if l.IsTwoWay {
			effects[fault.Link{From: l.To, To: l.From}] = l.Effect
		}
	}
	return effects
}

// Heals reports whether a heal with the given [Shape.Targets] applies to the link from one node to another.
func Heals(targets []string, from, to string) bool {
	if len(targets) == 0 {
		return true
	}
	matches := []string{from, to}
	for _, a := range []string{from, fault.Any} {
		for _, b := range []string{to, fault.Any} {
			matches = append(matches, a+">"+b, a+"<>"+b, b+"<>"+a)
		}
	}
	return slices.ContainsFunc(targets, func(target string) bool { return slices.Contains(matches, target) })
}
