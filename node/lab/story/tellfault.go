package story

import (
	"slices"
	"strings"

	"parking/lot"
	"parking/node/lab/history"
)

// beginFault writes the command that injects a fault. Several nodes record the same fault, and the first record counts.
func (t *teller) beginFault(r *record) error {
	isTold := t.toldFaults[r.First]
	t.toldFaults[r.First] = true
	if isTold || strings.HasSuffix(r.Text, history.Stalled) {
		return nil
	}
	described := history.ReadFault(r.Text)
	if described.Unnamed > 1 {
		return lot.Refuse(lot.Refused, "a story cannot repeat the fault %q, because the histories do not name all its nodes", r.Text)
	}
	if p := t.find(described.Target); described.Name == "pause" && p != nil && !t.actsDuring(p, r.First) {
		t.pause(p, r)
		return nil
	}
	var running []string
	for _, p := range t.processes {
		if p.isUp {
			running = append(running, p.Node)
		}
	}
	f, command := newFault(r.First, r.Text, running)
	prompt := t.pickPrompt(r.by)
	if len(f.links) == 0 || prompt == nil {
		return nil
	}
	t.writeFault(prompt, command)
	t.faults = append(t.faults, f)
	t.findSides()
	return nil
}

// actsDuring reports whether a paused process takes commands, or meets a node that has just started. Such a pause has only
// cut the links of a node on another computer or in a browser tab, and the story isolates the node instead.
func (t *teller) actsDuring(p *process, pause uint64) bool {
	var began *record // only a process that goes on records its own pause
	for _, r := range p.records {
		isNew := func(o *process) bool { return o.Host == r.Host && byTime(began, o.records[0]) < 0 }
		switch {
		case r.Kind == history.FaultBegan && r.First == pause:
			began = r
		case began == nil:
		case r.Kind == history.FaultEnded && r.First == pause:
			return false
		case r.isTypedChange(), r.isFailure():
			return true
		case r.Kind == history.Member && slices.ContainsFunc(t.processes, isNew):
			return true
		}
	}
	return false
}

// writeFault writes a command that can keep changes from arriving, after a wait for the earlier changes.
func (t *teller) writeFault(prompt *process, command string) {
	t.settle()
	t.awaitMembers(prompt) // it must know the nodes that the command names
	t.beginParagraph("")
	t.writeStep(prompt.at("%s", command))
}

// pause writes the pause of a process without a duration, because a later line ends it.
func (t *teller) pause(p *process, r *record) {
	others := slices.DeleteFunc(t.awake(), func(o *process) bool { return o == p })
	if !p.isAwake() || len(others) == 0 {
		return
	}
	prompt := r.by
	if !slices.Contains(others, prompt) {
		prompt = others[0]
	}
	t.writeFault(prompt, "pause "+p.Node)
	p.pauser = prompt
	t.pauses[r.First] = p
	t.findSides()
}

// resume ends the pause of a process, if it has one.
func (t *teller) resume(p, prompt *process) {
	if p.pauser != nil {
		t.writeRepair(prompt, "resume "+p.Node, func() { p.pauser = nil })
	}
}

// heal writes a heal command, unless it has nothing to heal.
func (t *teller) heal(prompt *process, args []string) {
	isSelected := func(_ *fault, l link) bool { return l.isIn(args) }
	if !t.faults.has(isSelected) {
		return
	}
	command := strings.Join(append([]string{"heal"}, args...), " ")
	t.writeRepair(prompt, command, func() {
		t.faults.remove(isSelected)
		for _, p := range t.processes {
			if len(args) == 0 || slices.Contains(args, p.Node) {
				p.pauser = nil
			}
		}
	})
}

// writeRepair writes a command that ends faults, as repair does. The command waits until the nodes see each other, which
// may fail while other faults last.
func (t *teller) writeRepair(prompt *process, command string, repair func()) {
	prompt = t.pickPrompt(prompt)
	if prompt == nil {
		return
	}
	repair()
	t.findSides()
	step := prompt.at("%s", command)
	if slices.ContainsFunc(t.sides, func(s *side) bool { return !s.isHealthy() }) {
		step = mayFail + step
	}
	t.beginParagraph("")
	t.writeStep(step)
}

// endFault ends what is left of a fault that has ended without a recorded command: by resume, by its time limit, or by a
// node of an earlier release.
func (t *teller) endFault(r *record) {
	if p := t.pauses[r.First]; p != nil {
		delete(t.pauses, r.First)
		t.resume(p, r.by)
	}
	i := slices.IndexFunc(t.faults, func(f *fault) bool { return f.id == r.First })
	if i < 0 {
		return
	}
	f := t.faults[i]
	// Other nodes hear of a leave before the leaving node records it.
	endsByLeave := !f.IsKept && slices.ContainsFunc(t.processes, func(p *process) bool {
		return p.leavesAfter(r) && faults{f}.has(func(_ *fault, l link) bool { return l.touches(p.Node) })
	})
	switch {
	case endsByLeave:
	case len(t.faults) == 1 && len(t.pauses) == 0:
		t.heal(r.by, nil)
	default:
		t.heal(r.by, f.healArguments())
	}
}
