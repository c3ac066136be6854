package exercise

import (
	"context"
	"slices"
	"strings"
)

// checkFalseAlarmStep enforces lesson 6's rule that the only faults are the two cuts that silence larry, and watches for
// the takeover.
func checkFalseAlarmStep(ctx context.Context, r *run, s step) error {
	from, to, _ := strings.Cut(s.arg(0), ">")
	isCut := s.is("link") && slices.Equal(s.Args[1:], []string{"cut"})
	// Splitting the two-way link "larry<>gary" at ">" leaves "larry<".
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
		// A successful await proves nothing by itself: "await gates 1 node" passes while larry still has every gate.
		if larryHasGates(ctx, r, s.Node) {
			return nil
		}
		if r.succeeds(ctx, "gary", "await members 2") && r.succeeds(ctx, "harry", "await members 2") {
			r.hasSeenTakeover = true
		}
	}
	return nil
}

// larryHasGates reports whether node believes that larry owns a gate.
func larryHasGates(ctx context.Context, r *run, node string) bool {
	return r.query(ctx, node, "gates").Get(`gates.#(owners.#(=="larry"))`).Exists()
}

// isSilenced reports whether both of larry's outgoing links are cut.
func isSilenced(n network) bool { return n.isCut("larry", "gary") && n.isCut("larry", "harry") }

// checkFalseAlarm grades lesson 6: larry must lose its gates while it is still running, and the network must be healed.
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
