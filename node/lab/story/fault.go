package story

import (
	"maps"
	"slices"
	"strings"

	"parking/node/lab/internal/shape"
)

// A link is one direction of the connection between two nodes.
type link struct{ from, to string }

func (l link) touches(node string) bool { return l.from == node || l.to == node }

// A fault is a network fault that the script has injected.
type fault struct {
	id     uint64
	isKept bool
	links  map[link]effect // not yet healed
}

// An effect is what a fault does to one link.
type effect struct {
	isCut  bool
	isSlow bool // it delays streams or drops their packets
}

type faults []*fault

// connects reports whether at least one direction between a and b is uncut.
func (fs faults) connects(a, b *process) bool {
	isCut := func(l link) bool {
		return slices.ContainsFunc(fs, func(f *fault) bool { return f.links[l].isCut })
	}
	return !isCut(link{a.Node, b.Node}) || !isCut(link{b.Node, a.Node})
}

// impairs reports whether a fault could make an RPC between a and b fail.
func (fs faults) impairs(a, b *process) bool {
	return slices.ContainsFunc(fs, func(f *fault) bool {
		there, back := f.links[link{a.Node, b.Node}], f.links[link{b.Node, a.Node}]
		return there.isCut || back.isCut || there.isSlow || back.isSlow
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
		maps.DeleteFunc(f.links, func(l link, _ effect) bool { return selected(f, l) })
		return len(f.links) == 0
	})
}

// removeNode heals the links of a node that leaves or restarts, except for faults injected with --keep.
func (fs *faults) removeNode(node string) {
	fs.remove(func(f *fault, l link) bool { return !f.isKept && l.touches(node) })
}

// newFault returns a recorded fault and the commands that inject it. Without --keep, nodes that aren't running are left
// out, since restarting would heal their links anyway.
func newFault(id uint64, s shape.Shape, running []string) (f *fault, commands []string) {
	keep := " --keep"
	if !s.IsKept {
		keep = ""
		s = s.Among(running)
	}
	switch s.Kind {
	case shape.LinkFault:
		for _, l := range s.ShortLinks(running) {
			commands = append(commands, "link "+l.String()+keep)
		}
	case shape.Pause, shape.Isolation: // pausing a remote node only cuts its links
		commands = []string{"isolate " + s.Node() + keep}
		s.Sides = s.Sides[:1]
	default:
		var sides []string
		for _, names := range s.Sides {
			sides = append(sides, strings.Join(names, " "))
		}
		commands = []string{"partition " + strings.Join(sides, " | ") + keep}
	}
	if s.Kind != shape.LinkFault {
		s = s.WithSide(s.Others(running))
	}
	f = &fault{id: id, isKept: s.IsKept, links: make(map[link]effect)}
	for l, e := range s.Effects() {
		f.links[link{l.From, l.To}] = effect{isCut: e.Stops(), isSlow: e.Drop > 0 || e.Delay > 0}
	}
	return f, commands
}

// healArguments returns the arguments that make "heal" select exactly f's links.
func (f *fault) healArguments() (args []string) {
	for l := range f.links {
		_, isTwoWay := f.links[link{l.to, l.from}]
		switch {
		case !isTwoWay:
			args = append(args, l.from+">"+l.to)
		case l.from < l.to:
			args = append(args, l.from+"<>"+l.to)
		}
	}
	slices.Sort(args)
	return args
}
