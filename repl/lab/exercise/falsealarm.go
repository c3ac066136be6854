package exercise

import (
	"context"
	"slices"
	"strings"
)

// checkFalseAlarmStep checks a step in the exercise of lesson 6: the only faults are the two cuts that silence larry.
func checkFalseAlarmStep(ctx context.Context, r *run, s step) error {
	from, to, _ := strings.Cut(s.arg(0), ">")
	isCut := s.is("link") && slices.Equal(s.Args[1:], []string{"cut"})
	isToLarry := to == "larry" || from == "larry<"
	silencesLarry := isCut && isSilenced(r.now) && !isSilenced(s.before)
	switch {
	case s.stopsNode():
		return unsolved("line %d stops a node, but all three nodes must keep running", s.Line)
	case s.is("gate") && s.arg(1) == "move" && len(s.before.links) > 0:
		return unsolved("line %d moves a gate by hand, but the nodes must take over the gates on their own", s.Line)
	case s.is("partition", "isolate", "pause", "clock", "link") && !isCut:
		return unsolved(`line %d uses "%s", but the only fault allowed is "link A>B cut"`,
			s.Line, strings.Join(append([]string{s.Name}, s.Args...), " "))
	case isCut && isToLarry:
		return unsolved("line %d blocks messages to larry, but only messages from larry may be lost", s.Line)
	case isCut && from != "larry":
		return unsolved("the cut on line %d is not needed; use as few cuts as possible", s.Line)
	case silencesLarry && !larryHasGates(ctx, r, "larry"):
		return unsolved("larry has no gates on line %d, so the others have nothing to take over; "+
			"start larry first and leave the gates there", s.Line)
	case s.is("await") && s.arg(0) == "gates" && isSilenced(s.before):
		// The step alone is not enough: await gates 1 node ends at once, while larry still has all gates.
		if larryHasGates(ctx, r, s.Node) {
			return nil
		}
		if r.succeeds(ctx, "gary", "await members 2") && r.succeeds(ctx, "harry", "await members 2") {
			r.hasSeenTakeover = true
		}
	}
	return nil
}

// larryHasGates reports whether a node lists larry as the owner of a gate.
func larryHasGates(ctx context.Context, r *run, node string) bool {
	return r.query(ctx, node, "gates").Get(`gates.#(owners.#(=="larry"))`).Exists()
}

// isSilenced reports whether larry can send nothing to gary and harry.
func isSilenced(n network) bool { return n.isCut("larry", "gary") && n.isCut("larry", "harry") }

// checkFalseAlarm checks the end of the exercise of lesson 6.
func checkFalseAlarm(_ context.Context, r *run) error {
	if err := r.requireOnly("gary", "harry", "larry"); err != nil {
		return err
	}
	switch {
	case !slices.ContainsFunc(r.networksSince(0), isSilenced):
		return unsolved("larry's messages always reach gary or harry, so larry can refute every suspicion")
	case !r.hasSeenTakeover:
		return unsolved(`it doesn't wait for the other nodes to take over larry's gates; add "gary> await gates 2 nodes" before "heal"`)
	case len(r.now.links) > 0:
		return unsolved(`a link is still cut at the end; repair the network with "heal"`)
	}
	return nil
}
