package exercise

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parking/cmd/internal/session"
	"parking/node"
)

// staleReadRules grades lesson 1: gary must still list a vehicle that has left, because a fault blocks the exit.
func staleReadRules() rules {
	l := new(staleRead)
	return rules{beforeStep: l.readBeforePause, checkEnd: l.checkEnd}
}

type staleRead struct {
	hasPausedWithPlate bool // gary listed the vehicle when it was last paused
}

// stalePlate is the vehicle that leaves.
const stalePlate = "ABC 123"

// readBeforePause records gary's list just before it is paused. Asking afterwards would resume gary, and race
// against the pushes that are waiting for it. Raft is left out, because its "read" doesn't answer from gary's own copy.
func (l *staleRead) readBeforePause(ctx context.Context, r *run, s session.Step) {
	if s.Name != "pause" || r.current.arg(0) != "gary" {
		return
	}
	canRead := r.ledger == node.Ledger && slices.Contains(r.now.awake(), "gary")
	l.hasPausedWithPlate = false
	if canRead {
		atGary, _ := r.plates(ctx, "gary") // checkEnd reads again if this fails
		l.hasPausedWithPlate = slices.Contains(atGary, stalePlate)
	}
}

func (l *staleRead) checkEnd(ctx context.Context, r *run) error {
	const plate = stalePlate
	if r.exercise.BeforeHeal != nil {
		r.exercise.BeforeHeal()
	}
	if err := r.requireRunning("larry", "gary"); err != nil {
		return err
	}
	i := r.lastStep(func(s step) bool { return s.leaving() == plate && s.refusal == "" })
	if i < 0 {
		triesExit := func(s step) bool { return s.leaving() == plate }
		return r.missingStep(triesExit, "the vehicle "+plate+" must enter and then leave, but no step records its exit", "")
	}
	exit := r.steps[i]
	if l.hasPausedWithPlate {
		r.forgetEndedPauses(ctx)
	}
	if slices.ContainsFunc(r.networksSince(i), func(n network) bool { return n.pushReaches(exit.Node, "gary") }) {
		problem := fmt.Sprintf("the exit on line %d can reach gary", exit.Line)
		return r.missingStep(step.triesFault, problem, "a fault must block it from that line to the end")
	}
	if err := l.checkGaryLists(ctx, r); err != nil {
		return err
	}
	atLarry, err := r.plates(ctx, "larry")
	if err != nil {
		return err
	}
	if len(atLarry) > 0 {
		return unsolved("larry's list must be empty at the end, but it lists %s", strings.Join(atLarry, ", "))
	}
	r.query(ctx, "larry", "heal")
	if !r.succeeds(ctx, "gary", "await no vehicle %q", plate) {
		return unsolved(`gary still lists %s after "heal", so its list wasn't stale; the exit must remove the entry that gary has`, plate)
	}
	return nil
}

func (l *staleRead) checkGaryLists(ctx context.Context, r *run) error {
	if r.now.paused["gary"] && l.hasPausedWithPlate {
		return nil
	}
	atGary, err := r.plates(ctx, "gary")
	if err != nil || slices.Contains(atGary, stalePlate) {
		return err
	}
	missing := unsolved("gary doesn't list %s at the end; it must receive the entry but not the exit", stalePlate)
	missing.mayBeUnlucky = true // the fault may have overtaken the entry, or only have held the exit up
	return missing
}
