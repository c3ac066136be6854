package shape

import (
	"maps"
	"slices"
	"strings"

	"parking/node/lab/fault"
)

// Of returns the shape of a link fault or a pause. Its [Shape.Effects] are always f's links. The description only
// chooses between commands that produce those links, and sets the order of the names.
func Of(f fault.Fault) Shape {
	if f.Stops {
		return Shape{Kind: Pause, Sides: [][]string{{f.Node}}}
	}
	command, args, _ := strings.Cut(f.What, " ")
	kind := Kind(command)
	names := namesInOrder(f.Links, args)

	s := Shape{Kind: Partition, Sides: groupSides(f.Links, names), IsKept: f.Keep}
	if kind == LinkFault || !maps.Equal(s.Effects(), f.Links) {
		return Shape{Kind: LinkFault, Links: pairLinks(f.Links, names), IsKept: f.Keep}
	}
	target, _, _ := strings.Cut(args, " ")
	isolatesTarget := len(s.Sides) == 2 && slices.Equal(s.Sides[0], []string{target})
	if isolatesTarget && (kind == Isolation || kind == Pause) {
		s.Kind = kind
	}
	return s
}

// namesInOrder returns the links' endpoints: first those in args, as the user typed them, then the rest alphabetically.
func namesInOrder(links map[fault.Link]fault.Effect, args string) (names []string) {
	rest := make(map[string]bool)
	for l := range links {
		rest[l.From] = true
		rest[l.To] = true
	}
	isSeparator := func(r rune) bool { return strings.ContainsRune(" <>", r) }
	for word := range strings.FieldsFuncSeq(args, isSeparator) {
		if rest[word] {
			names = append(names, word)
			delete(rest, word)
		}
	}
	return append(names, slices.Sorted(maps.Keys(rest))...)
}

// groupSides returns the sides that the links produce, assuming that they are a partition.
func groupSides(links map[fault.Link]fault.Effect, names []string) (sides [][]string) {
	for _, name := range names {
		isConnected := func(side []string) bool { return !links[fault.Link{From: side[0], To: name}].Cut }
		if i := slices.IndexFunc(sides, isConnected); i >= 0 {
			sides[i] = append(sides[i], name)
		} else {
			sides = append(sides, []string{name})
		}
	}
	return sides
}

// pairLinks lists the links in the order of names, combining opposite directions that have the same effect.
func pairLinks(links map[fault.Link]fault.Effect, names []string) (paired []Link) {
	for i, from := range names {
		for j, to := range names {
			e, ok := links[fault.Link{From: from, To: to}]
			if !ok {
				continue
			}
			isTwoWay := links[fault.Link{From: to, To: from}] == e
			if i < j || !isTwoWay {
				paired = append(paired, Link{From: from, To: to, IsTwoWay: isTwoWay, Effect: e, Words: formatEffect(e)})
			}
		}
	}
	return paired
}
