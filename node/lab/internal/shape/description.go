package shape

import (
	"strings"

	"parking/lot"
	"parking/node/lab/fault"
	"parking/node/lab/history"
)

// Parse infers a fault's shape from its description. It is the fallback for faults that have no recorded shape.
func Parse(description string) Shape {
	if node, ok := strings.CutSuffix(description, history.Stalled); ok {
		return Shape{Kind: Stall, Sides: [][]string{{node}}, IsParsed: true}
	}
	f := history.ReadFault(description)
	s := Shape{Kind: Unknown, IsKept: f.IsKept, IsParsed: true, Unnamed: f.Unnamed}
	switch kind := Kind(f.Name); kind {
	case Isolation, Pause:
		if lot.ValidName(f.Target) {
			s.Kind = kind
			s.Sides = [][]string{{f.Target}}
		}
	case LinkFault:
		args := strings.TrimPrefix(strings.TrimSuffix(description, " "+fault.KeepOption), "link ")
		l, ok := parseLink(args)
		if !ok {
			l.Effect = fault.Effect{Cut: f.IsCut} // a Go program may have used its own words
		}
		if areValidNames(l.From, l.To) {
			s.Kind = kind
			s.Links = []Link{l}
		}
	default:
		for _, side := range f.Sides {
			s.Sides = append(s.Sides, strings.Fields(side))
		}
		if kind == Partition && len(s.Sides)+s.Unnamed >= 2 && areValidNames(s.Names()...) {
			s.Kind = kind
		}
	}
	return s
}
