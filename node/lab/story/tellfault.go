package story

import (
	"fmt"
	"slices"
	"strings"

	"parking/lot"
	"parking/node/lab/history"
	"parking/node/lab/internal/shape"
)

func errTruncated(what string) error {
	return lot.Refuse(lot.Refused, "a story cannot repeat %s, because the histories have only the start of the command; "+
		"to begin a new story, stop all nodes, then start them with this version of parking", what)
}

// beginFault writes the commands that inject a fault. Several nodes record each fault, so duplicates are ignored.
func (t *teller) beginFault(r *record) error {
	isTold := t.toldFaults[r.First]
	t.toldFaults[r.First] = true
	if isTold || r.shape.Kind == shape.Stall {
		return nil
	}
	if err := t.checkRepeatable(r); err != nil {
		return err
	}
	if p := t.find(r.shape.Node()); r.shape.Kind == shape.Pause && p != nil && !t.actsDuring(p, r.First) {
		t.pause(p, r)
		return nil
	}
	t.injectLinks(r)
	return nil
}

// checkRepeatable returns a refusal if the histories don't say enough about the fault r to repeat it.
func (t *teller) checkRepeatable(r *record) error {
	if r.shape.IsTruncated {
		return errTruncated(fmt.Sprintf("the fault that begins with %.40q", r.Text))
	}
	if r.shape.Unnamed > 1 {
		return lot.Refuse(lot.Refused, "a story cannot repeat the fault %q, because the histories do not name all its nodes", r.Text)
	}
	if node := t.startsBehind(r); node != "" {
		return lot.Refuse(lot.Refused, "a story cannot repeat the fault %q, because the history of %s before its restart is missing; "+
			"to begin a new story, stop all nodes", r.Text, node)
	}
	return nil
}

// injectLinks writes the commands that give the running nodes' links the effects of the fault r.
func (t *teller) injectLinks(r *record) {
	var running, staying []string
	for _, p := range t.processes {
		if p.isUp {
			running = append(running, p.Node)
		}
		if p.isUp && !r.followsLeaveOf(p) {
			staying = append(staying, p.Node)
		}
	}
	// "partition" and "isolate" involve every node, so a fault that spared some needs one command per link.
	s := *r.shape
	if !s.IsParsed && len(s.Sides) > 1 && len(s.Others(staying)) > 0 {
		s = shape.Shape{Kind: shape.LinkFault, Links: s.AllLinks(), IsKept: s.IsKept}
	}
	f, commands := newFault(r.First, s.Among(t.started), running)
	prompt := t.pickPrompt(r.by)
	if len(f.links) == 0 || prompt == nil {
		return
	}
	t.writeFault(prompt, commands...)
	t.faults = append(t.faults, f)
	t.findSides()
}

// startsBehind returns a node that the kept fault r names, and that the script first starts while r is active, or "" if
// there is none. The script can neither name that node in the command nor leave it out.
func (t *teller) startsBehind(r *record) string {
	if !r.shape.IsKept {
		return ""
	}
	for _, next := range t.timeline[slices.Index(t.timeline, r)+1:] {
		if next.Kind == history.FaultEnded && next.First == r.First {
			break
		}
		node := next.by.Node
		if next.Kind == history.Began && !slices.Contains(t.started, node) && slices.Contains(r.shape.Names(), node) {
			return node
		}
	}
	return ""
}

// actsDuring reports whether p ran a command or saw a new node during the given pause. Pausing a node on another
// machine or in a browser tab only cuts its links, so the script must use "isolate" to reproduce that.
func (t *teller) actsDuring(p *process, pause uint64) bool {
	var began *record // a process records its own pause only if it keeps running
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

// writeFault lets replication settle, then writes the commands that inject a fault.
func (t *teller) writeFault(prompt *process, commands ...string) {
	t.settle()
	t.awaitMembers(prompt) // it must know the nodes in the command
	t.beginParagraph("")
	for _, command := range commands {
		t.writeStep(prompt.at("%s", command))
	}
}

// pause writes a "pause" of p, provided that another node is awake to run it. It has no duration because a later step
// ends it.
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

// resume writes a "resume" if p is paused.
func (t *teller) resume(p, prompt *process) {
	if p.pauser != nil {
		t.writeRepair(prompt, "resume "+p.Node, func() { p.pauser = nil })
	}
}

// tellHeal repeats a typed heal. One whose targets are unknown is an error if it may have healed only part of a fault.
// Otherwise, endFault writes it.
func (t *teller) tellHeal(r *record) error {
	if !r.shape.IsTruncated {
		t.heal(r.by, r.shape.Targets)
		return nil
	}
	if slices.ContainsFunc(t.faults, func(f *fault) bool { return len(f.links) > 1 && !t.endsRightAfter(f, r) }) {
		return errTruncated(`a "heal" at ` + r.by.Node)
	}
	return nil
}

// endsRightAfter reports whether f ends after r and before the next command, start or exit.
func (t *teller) endsRightAfter(f *fault, r *record) bool {
	for _, next := range t.timeline[slices.Index(t.timeline, r)+1:] {
		switch next.Kind {
		case history.FaultEnded:
			if next.First == f.id {
				return true
			}
		case history.Began, history.Ended, history.FaultBegan, history.Answered:
			return false
		}
	}
	return false
}

// heal writes a "heal" if args match any faulty link. Like the real command, it also resumes the matching nodes.
func (t *teller) heal(prompt *process, args []string) {
	isSelected := func(_ *fault, l link) bool { return shape.Heals(args, l.from, l.to) }
	if !t.faults.has(isSelected) {
		return
	}
	command := "heal"
	for _, arg := range args {
		names := strings.FieldsFunc(arg, func(r rune) bool { return strings.ContainsRune("<>*", r) })
		if !slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(t.started, name) }) {
			command += " " + arg
		}
	}
	t.writeRepair(prompt, command, func() {
		t.faults.remove(isSelected)
		for _, p := range t.processes {
			if len(args) == 0 || slices.Contains(args, p.Node) {
				p.pauser = nil
			}
		}
	})
}

// writeRepair writes a "heal" or "resume" command and calls repair to update the model. These commands wait for the
// nodes to see each other, so the step is allowed to fail while impaired links remain.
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

// endFault clears whatever remains of a fault that ended without a recorded "heal": it expired, was ended by "resume",
// or was healed at a node whose history doesn't say so.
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
	// Peers can record the effects of a leave before the leaving node records its exit.
	endsByLeave := !f.isKept && slices.ContainsFunc(t.processes, func(p *process) bool {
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
