package story

import (
	"maps"
	"slices"
	"strings"

	"parking/node/lab/history"
)

// A link is one direction of the connection between two nodes.
type link struct{ from, to string }

func (l link) touches(node string) bool { return l.from == node || l.to == node }

// isIn reports whether "heal" with these arguments applies to l.
func (l link) isIn(args []string) bool {
	return len(args) == 0 || slices.ContainsFunc(args, func(arg string) bool {
		return l.touches(arg) || arg == l.from+">"+l.to || arg == l.from+"<>"+l.to || arg == l.to+"<>"+l.from
	})
}

// A fault is a network fault that the script has injected.
type fault struct {
	history.Fault
	id    uint64
	links map[link]bool // not yet healed
}

type faults []*fault

// connects reports whether at least one direction between a and b is uncut.
func (fs faults) connects(a, b *process) bool {
	isCut := func(l link) bool {
		return slices.ContainsFunc(fs, func(f *fault) bool { return f.IsCut && f.links[l] })
	}
	return !isCut(link{a.Node, b.Node}) || !isCut(link{b.Node, a.Node})
}

// impairs reports whether a fault could make an RPC between a and b fail.
func (fs faults) impairs(a, b *process) bool {
	return slices.ContainsFunc(fs, func(f *fault) bool {
		isBetween := f.links[link{a.Node, b.Node}] || f.links[link{b.Node, a.Node}]
		return isBetween && (f.IsCut || f.IsSlow)
	})
}

func (fs faults) has(selected func(*fault, link) bool) bool {
	for _, f := range fs {
		for l := range f.links {
			if selected(f, l) {
				return true
			}
		}
	}
	return false
}

// remove heals the selected links and drops faults that have none left.
func (fs *faults) remove(selected func(*fault, link) bool) {
	*fs = slices.DeleteFunc(*fs, func(f *fault) bool {
		maps.DeleteFunc(f.links, func(l link, _ bool) bool { return selected(f, l) })
		return len(f.links) == 0
	})
}

// removeNode heals the links of a node that leaves or restarts, except for faults injected with --keep.
func (fs *faults) removeNode(node string) {
	fs.remove(func(f *fault, l link) bool { return !f.IsKept && l.touches(node) })
}

// newFault parses a recorded fault and returns it with a command that injects it. Without --keep, nodes that aren't
// running are left out, since restarting would heal their links anyway.
func newFault(id uint64, text string, running []string) (f *fault, command string) {
	f = &fault{Fault: history.ReadFault(text), id: id, links: make(map[link]bool)}
	var sides [][]string
	for _, side := range f.Sides {
		names := strings.Fields(side)
		if !f.IsKept {
			names = slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(running, name) })
		}
		if len(names) > 0 {
			sides = append(sides, names)
		}
	}
	switch f.Name {
	case "link":
		command = text
	case "pause", "isolate": // pausing a remote node only cuts its links
		command = "isolate " + f.Target
	default:
		for _, names := range sides {
			command += " | " + strings.Join(names, " ")
		}
		command = "partition" + strings.TrimPrefix(command, " |")
	}
	if f.Name != "link" {
		named := slices.Concat(sides...)
		rest := slices.DeleteFunc(slices.Clone(running), func(name string) bool { return slices.Contains(named, name) })
		sides = append(sides, rest)
		if f.IsKept {
			command += " --keep"
		}
	}
	for i, from := range sides {
		for j, to := range sides {
			if i == j {
				continue
			}
			if i < j || !f.IsOneWay {
				f.addLinks(from, to)
			}
		}
	}
	return f, command
}

func (f *fault) addLinks(from, to []string) {
	for _, a := range from {
		for _, b := range to {
			f.links[link{a, b}] = true
		}
	}
}

// healArguments returns the arguments that make "heal" select exactly f's links.
func (f *fault) healArguments() (args []string) {
	for l := range f.links {
		switch {
		case !f.links[link{l.to, l.from}]:
			args = append(args, l.from+">"+l.to)
		case l.from < l.to:
			args = append(args, l.from+"<>"+l.to)
		}
	}
	slices.Sort(args)
	return args
}
