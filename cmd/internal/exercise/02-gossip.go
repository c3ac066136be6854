package exercise

import (
	"context"
	"fmt"
	"slices"

	"parking/node"
)

// gossipRules grades lesson 2: with the direct link cut, a third node must relay larry's changes to gary.
func gossipRules() rules {
	return rules{checkEnd: checkDetour}
}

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
	r.forgetExpiredPauses(ctx) // that wait took ten seconds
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
