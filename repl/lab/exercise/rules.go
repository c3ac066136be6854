package exercise

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"parking/node"
	"parking/repl/lab/session"
)

// stalePlate is the vehicle of lesson 1.
const stalePlate = "ABC 123"

// readBeforePause records gary's list just before it is paused. Asking afterwards would resume gary, and race
// against the pushes that are waiting for it. Raft is left out, because its "read" doesn't answer from gary's own copy.
func readBeforePause(ctx context.Context, r *run, s session.Step) {
	if s.Name != "pause" || r.current.arg(0) != "gary" {
		return
	}
	canRead := r.ledger == node.Ledger && slices.Contains(r.now.awake(), "gary")
	r.hasPausedWithPlate = false
	if canRead {
		atGary, _ := r.plates(ctx, "gary") // checkStaleRead reads again if this fails
		r.hasPausedWithPlate = slices.Contains(atGary, stalePlate)
	}
}

// checkStaleRead grades lesson 1: gary must still list a vehicle that has left, because a fault blocks the exit.
func checkStaleRead(ctx context.Context, r *run) error {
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
	if r.hasPausedWithPlate {
		r.forgetEndedPauses(ctx)
	}
	if slices.ContainsFunc(r.networksSince(i), func(n network) bool { return n.pushReaches(exit.Node, "gary") }) {
		problem := fmt.Sprintf("the exit on line %d can reach gary", exit.Line)
		return r.missingStep(step.triesFault, problem, "a fault must block it from that line to the end")
	}
	if err := checkGaryLists(ctx, r); err != nil {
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

func checkGaryLists(ctx context.Context, r *run) error {
	if r.now.paused["gary"] && r.hasPausedWithPlate {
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

// checkDetour grades lesson 2: with the direct link cut, a third node must relay larry's changes to gary.
func checkDetour(ctx context.Context, r *run) error {
	const plate = "DETOUR 1"
	const enoughNodes = 3
	if err := r.requireRunning("larry", "gary"); err != nil {
		return err
	}
	const problem = "larry can still send messages to gary at the end"
	lastWithCut := r.lastStep(func(s step) bool { return s.before.isCut("larry", "gary") })
	switch {
	case !r.now.isCut("larry", "gary") && lastWithCut >= 0:
		return unsolved("%s, because line %d repairs that link", problem, r.steps[lastWithCut].Line)
	case !r.now.isCut("larry", "gary"):
		return r.missingStep(step.triesFault, problem, "cut that link")
	case len(r.now.started) > enoughNodes:
		return unsolved("it starts %d nodes, but you can do it with fewer", len(r.now.started))
	}
	answer := r.query(ctx, "larry", "track_entry %q 1", plate)
	if refusal := answer.Get("error"); refusal.Exists() {
		return unsolved("larry must be able to record a new vehicle at the end, but it says: %s", refusal)
	}
	return awaitDetour(ctx, r, plate)
}

// awaitDetour waits until gary has the vehicle that larry has just recorded.
func awaitDetour(ctx context.Context, r *run, plate string) error {
	if r.succeeds(ctx, "gary", "await vehicle %q", plate) {
		return nil
	}
	isDetour := func(via string) bool { return !r.now.isCut("larry", via) && !r.now.isCut(via, "gary") }
	const problem = "a vehicle recorded on larry never reaches gary"
	if r.ledger == node.RaftLedger && slices.ContainsFunc(r.now.awake(), isDetour) {
		return unsolved("%s; under Raft, followers don't pass changes on, so use --ledger crdt", problem)
	}
	// Nobody relays a fan-out push, so gary has to pull it from a peer that it picks at random. About once in 300 runs,
	// that takes longer than the first wait.
	members := r.query(ctx, "gary", "members").Get("members")
	canPullFrom := func(via string) bool {
		isMember := members.Get(fmt.Sprintf("#(name==%q)", via)).Exists()
		return isMember && isDetour(via) && !r.now.isCut("gary", via)
	}
	if slices.ContainsFunc(r.now.awake(), canPullFrom) && r.succeeds(ctx, "gary", "await vehicle %q 20s", plate) {
		return nil
	}
	return unsolved("%s; the change needs a way around the cut", problem)
}

// checkLostEntry grades lesson 9: at least one entry that larry acknowledged must be lost without breaking a promise.
func checkLostEntry(ctx context.Context, r *run) error {
	if err := r.requireRunning("gary"); err != nil {
		return err
	}
	for _, name := range r.now.running {
		if r.now.paused[name] {
			r.query(ctx, name, "status") // resumes it, so that it receives any push that is waiting before it is read
		}
	}
	triesEntry := func(s step) bool { return s.Name == "track_entry" && s.Node == "larry" }
	var missing error = r.missingStep(triesEntry, `larry never answers "ok" to a "track_entry"`, "")
	for i, s := range r.steps {
		if triesEntry(s) && s.refusal == "" && missing != nil {
			missing = checkIsLost(ctx, r, i)
		}
	}
	if missing != nil {
		return missing
	}
	r.query(ctx, "gary", "await converged")
	if verdict := r.query(ctx, "gary", "verdict"); verdict.Get("outcome").String() != "kept" {
		return unsolved(`"verdict" must report "kept" at the end, but it says: %s`,
			cmp.Or(verdict.Get("outcome").String(), verdict.Get("error").String()))
	}
	return nil
}

// checkIsLost verifies that step i's vehicle vanished without an exit: its entry can't have been pushed to any surviving
// process, and no node lists it.
func checkIsLost(ctx context.Context, r *run, i int) error {
	entry := r.steps[i]
	plate := entry.entering()
	exit := r.lastStep(func(s step) bool { return s.leaving() == plate && s.refusal == "" })
	if exit > i {
		return unsolved("%s leaves on line %d, but the vehicle must disappear without an exit", plate, r.steps[exit].Line)
	}
	for _, name := range r.now.running {
		deliversEntry := func(n network) bool {
			return n.hasSameProcess("larry", entry.before) && n.hasSameProcess(name, r.now) && n.pushReaches("larry", name)
		}
		if name != "larry" && slices.ContainsFunc(r.networksSince(i), deliversEntry) {
			problem := fmt.Sprintf("the entry on line %d can reach %s", entry.Line, name)
			return r.missingStep(step.triesFault, problem, "a fault must block it from that line on, for as long as larry is up")
		}
		plates, err := r.plates(ctx, name)
		if err != nil {
			return err
		}
		if slices.Contains(plates, plate) {
			missing := unsolved("%s must be gone from every node at the end, but %s still lists it", plate, name)
			missing.mayBeUnlucky = entry.before.hasLeakyFault()
			return missing
		}
	}
	return nil
}
