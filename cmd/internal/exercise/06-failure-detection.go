package exercise

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parking/cmd/internal/session"
)

// failureDetectionRules grades lesson 6: larry must lose its gates while it is still running, and the network must be healed.
func failureDetectionRules() rules {
	l := new(failureDetection)
	return rules{beforeStep: l.findGatesBeforeCut, checkStep: l.checkStep, checkEnd: l.checkEnd}
}

type failureDetection struct {
	hadGatesAtCut   bool // larry had a gate just before the latest cut
	hasSeenTakeover bool // the others took over larry's gates while it was silenced
}

// findGatesBeforeCut records whether larry has gates before a cut. Soon after the cut that silences it, larry hears that
// the others have claimed them.
func (l *failureDetection) findGatesBeforeCut(ctx context.Context, r *run, s session.Step) {
	if s.Name == "link" && r.now.isRunning("larry") {
		l.hadGatesAtCut = larryHasGates(ctx, r, "larry")
	}
}

// checkStep enforces the rule that the only faults are the two cuts that silence larry, and watches for
// the takeover.
func (l *failureDetection) checkStep(ctx context.Context, r *run, s step) error {
	isCut := s.is("link") && slices.Equal(s.Args[1:], []string{"cut"})
	// Earlier steps have passed these checks, so an offending link must be this step's.
	isToLarry := slices.ContainsFunc(r.now.links, func(cut link) bool { return cut.to == "larry" })
	isFromOthers := slices.ContainsFunc(r.now.links, func(cut link) bool { return cut.from != "larry" })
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
	case isCut && isFromOthers:
		return unsolved("the cut on line %d is not needed; use as few cuts as possible", s.Line)
	case silencesLarry && !l.hadGatesAtCut:
		missing := unsolved("larry has no gates on line %d, so the others have nothing to take over; "+
			"start larry first and leave the gates there", s.Line)
		missing.mayBeUnlucky = true // a busy machine can raise a false alarm of its own
		return missing
	case awaitsTakeover(s) && s.refusal == "":
		// A successful await proves nothing by itself: "await gates 1 node" passes while larry still has every gate.
		if larryHasGates(ctx, r, s.Node) {
			return nil
		}
		if r.succeeds(ctx, "gary", "await members 2") && r.succeeds(ctx, "harry", "await members 2") {
			l.hasSeenTakeover = true
		}
	}
	return nil
}

// awaitsTakeover reports whether s waits for the gates while larry is silenced.
func awaitsTakeover(s step) bool { return s.awaitsGates() && isSilenced(s.before) }

// larryHasGates reports whether node believes that larry owns a gate.
func larryHasGates(ctx context.Context, r *run, node string) bool {
	return r.query(ctx, node, "gates").Get(`gates.#(owners.#(=="larry"))`).Exists()
}

// isSilenced reports whether both of larry's outgoing links are cut.
func isSilenced(n network) bool { return n.isCut("larry", "gary") && n.isCut("larry", "harry") }

func (l *failureDetection) checkEnd(_ context.Context, r *run) error {
	if err := r.requireOnly("gary", "harry", "larry"); err != nil {
		return err
	}
	switch {
	case !slices.ContainsFunc(r.networksSince(0), isSilenced):
		return r.missingStep(step.triesFault, "larry's messages always reach gary or harry, so larry can refute every suspicion", "")
	case !l.hasSeenTakeover:
		return r.missingStep(awaitsTakeover, "it doesn't wait for the other nodes to take over larry's gates", adviseOnTakeover(r))
	case len(r.now.links) > 0:
		return r.missingStep(step.triesHeal, "a link is still cut at the end", `make "gary> heal" the last step`)
	}
	return nil
}

// adviseOnTakeover tells the student how to wait for the takeover, starting from the waits that the session already has.
func adviseOnTakeover(r *run) string {
	if i := r.lastStep(awaitsTakeover); i >= 0 {
		return fmt.Sprintf(`the wait on line %d is over too soon, so use "gary> await members 2" followed by "gary> await gates 2 nodes"`,
			r.steps[i].Line)
	}
	if i := r.lastStep(func(s step) bool { return s.awaitsGates() && s.refusal == "" }); i >= 0 {
		return fmt.Sprintf(`"await gates" must come after both cuts and before "heal", unlike the one on line %d`, r.steps[i].Line)
	}
	return `add "gary> await gates 2 nodes" before "heal"`
}
