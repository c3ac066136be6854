package story

import (
	"slices"
	"strings"

	"parking/lot"
	"parking/node/lab/history"
)

// A fault has what the script needs to repeat a fault that a user injected, and to heal it.
type fault struct {
	id      uint64
	command string        // the command that injects the fault
	target  string        // the arguments with which the heal command ends only this fault
	links   [][2]*process // the pairs of processes whose messages the fault disturbs, each pair in both orders
	isCut   bool          // the fault stops all messages between these processes
	isKept  bool          // the fault outlives these processes, so only the heal command ends it
}

// newFault returns the fault that a record describes.
func (t *teller) newFault(id uint64, text string) (*fault, error) {
	d := history.ReadFault(text)
	f := &fault{id: id, command: text, target: d.Target, isCut: d.IsCut, isKept: d.IsKept}
	switch d.Name {
	case "link":
	case "pause", "isolate": // no duration, because a later command in the story ends the pause
		f.command = d.Name + " " + d.Target
	default:
		if d.Unnamed > 1 {
			return nil, lot.Refuse(lot.Refused, "a story cannot repeat the fault %q, because the histories do not name all its nodes", text)
		}
		f.command, f.target = "partition "+strings.Join(d.Sides, " | "), strings.Join(d.Sides[:len(d.Sides)+d.Unnamed-1], " ")
	}
	if d.IsKept && d.Name != "link" {
		f.command += " --keep"
	}
	isAffected := func(p *process) bool { // only a kept fault affects processes that start later
		return p.isUp || d.IsKept && (slices.Contains(strings.Fields(strings.Join(d.Sides, " ")), p.Node) ||
			slices.ContainsFunc(t.processes, func(o *process) bool { return o.isUp && o.Node == p.Node }))
	}
	for _, a := range t.processes {
		for _, b := range t.processes {
			if isAffected(a) && isAffected(b) && d.Separates(a.Node, b.Node) {
				f.links = append(f.links, [2]*process{a, b})
			}
		}
	}
	return f, nil
}

// isInForce reports whether the fault affects a link between two running processes, or waits for their restart.
func (f *fault) isInForce() bool {
	return slices.ContainsFunc(f.links, func(l [2]*process) bool { return f.isKept || l[0].isUp && l[1].isUp })
}

// isCut reports whether a fault stops all messages between two processes.
func (t *teller) isCut(a, b *process) bool {
	return slices.ContainsFunc(t.faults, func(f *fault) bool {
		return f.isCut && slices.Contains(f.links, [2]*process{a, b})
	})
}

// updatePeers finds out which processes reach each other, directly or through others. The teller calls it after a node
// or a fault has begun or ended.
func (t *teller) updatePeers() {
	for _, p := range t.processes {
		reached := []*process{p}
		for i := 0; i < len(reached); i++ {
			for _, o := range t.processes {
				if o.isUp && !slices.Contains(reached, o) && !t.isCut(reached[i], o) {
					reached = append(reached, o)
				}
			}
		}
		peers := slices.DeleteFunc(slices.Clone(t.processes), func(o *process) bool {
			return o == p || !slices.Contains(reached, o)
		})
		p.hasOldView = p.hasOldView || !slices.Equal(p.peers, peers)
		p.peers = peers
	}
}

// endPauseOf ends the pause of a process whose user types a command. After the shell's fg, the other nodes record the
// end a moment later, if they still run. A pause that the process has recorded itself has only cut its links.
func (t *teller) endPauseOf(r *record) {
	for _, f := range t.faults {
		isOwn := slices.ContainsFunc(r.by.records, func(o *record) bool { return o.Kind == history.FaultBegan && o.First == f.id })
		if f.command == "pause "+r.by.Node && !isOwn {
			t.endFault(&record{Record: history.Record{First: f.id}, by: r.by})
		}
	}
}

// isAwake reports whether the process runs, and no fault has stopped it. Otherwise its prompt takes no commands.
func (t *teller) isAwake(p *process) bool {
	return p.isUp && !slices.ContainsFunc(t.faults, func(f *fault) bool {
		return f.command == "pause "+p.Node && f.isInForce()
	})
}
