package repl

import (
	"maps"
	"slices"
	"strings"

	"parking/node/lab/fault"
	"parking/node/member"
	"parking/repl/spelling"
)

// renderFaultBlock renders f with one field per line, for a screen that is too narrow for the table of faults. details
// are the cells that follow the description.
func (c *call) renderFaultBlock(f fault.ActiveFault, details []cell) string {
	rows := [][]string{{"FAULT", spelling.Printable(f.What)}}
	command, _, _ := strings.Cut(f.What, " ")
	switch {
	case len(f.Cut()) == 0, command == "link", command == "pause": // the description says it all
	case command == "partition", command == "isolate": // the sides replace the rest, which may be abbreviated
		rows = c.partitionRows(command, f)
	default: // a Go program's own words
		rows = c.partitionRows(spelling.Printable(f.What), f)
	}
	for _, x := range details {
		if x.title != "" {
			rows = append(rows, []string{x.title, x.text})
		}
	}
	for _, row := range rows {
		row[0] = c.paintDim(row[0])
	}
	return c.RenderTable(nil, rows)
}

// partitionRows describes a partition from its links. It lists the sides or, if messages can get from one to another,
// the links that are still cut.
func (c *call) partitionRows(title string, f fault.ActiveFault) [][]string {
	if f.Keep {
		title += " " + fault.KeepOption
	}
	if f.Healed {
		title += ", partly healed"
	}
	rows := [][]string{{"FAULT", title}}
	list := func(names []string) string { return strings.Join(mapSlice(names, c.paintNode), " ") }
	cuts := groupCuts(f.Links)
	// A node whose links have all healed is in none of the cuts, but it connects the sides unless it has quit.
	isBridge := func(name string) bool {
		return !slices.ContainsFunc(cuts, func(g cutGroup) bool { return slices.Contains(g.from, name) })
	}
	isBridged := f.Healed && slices.ContainsFunc(membersWith(c.node, member.Alive), isBridge)
	hasSides := !isBridged && isPartition(cuts)
	for _, g := range cuts {
		if hasSides {
			rows = append(rows, []string{"SIDE", list(g.from)})
		} else {
			rows = append(rows, []string{"CUT", "from " + list(g.from)}, []string{"", "to " + list(g.to)})
		}
	}
	return rows
}

// A cutGroup stands for the cut links from each node in from to each node in to. Both are sorted.
type cutGroup struct{ from, to []string }

// groupCuts groups the nodes that are cut off from the same peers. Smaller groups, such as an isolated node, come first.
func groupCuts(links map[fault.Link]fault.Effect) (cuts []cutGroup) {
	peers := make(map[string][]string)
	for l, e := range links {
		if e.Stops() {
			peers[l.From] = append(peers[l.From], l.To)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		slices.Sort(peers[name])
		i := slices.IndexFunc(cuts, func(c cutGroup) bool { return slices.Equal(c.to, peers[name]) })
		if i < 0 {
			i = len(cuts)
			cuts = append(cuts, cutGroup{to: peers[name]})
		}
		cuts[i].from = append(cuts[i].from, name)
	}
	slices.SortStableFunc(cuts, func(a, b cutGroup) int { return len(a.from) - len(b.from) })
	return cuts
}

// isPartition reports whether each group is cut off from exactly the nodes of the other groups.
func isPartition(cuts []cutGroup) bool {
	sides := mapSlice(cuts, func(c cutGroup) []string { return c.from })
	for i, c := range cuts {
		others := append(slices.Concat(sides[:i]...), slices.Concat(sides[i+1:]...)...)
		slices.Sort(others)
		if !slices.Equal(c.to, others) {
			return false
		}
	}
	return true
}
