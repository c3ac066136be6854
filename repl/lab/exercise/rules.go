package exercise

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

// checkStaleRead grades lesson 1: gary must still list a vehicle that has left, because a fault blocks the exit.
func checkStaleRead(ctx context.Context, r *run) error {
	const plate = "ABC 123"
	if err := r.requireRunning("larry", "gary"); err != nil {
		return err
	}
	i := r.lastStep(func(s step) bool { return s.leaving() == plate && s.refusal == "" })
	if i < 0 {
		return unsolved("the vehicle %s must enter and then leave, but no step records its exit", plate)
	}
	exit := r.steps[i]
	if slices.ContainsFunc(r.networksSince(i), func(n network) bool { return n.pushReaches(exit.Node, "gary") }) {
		return unsolved("the exit on line %d can reach gary; a fault must block it from that line on", exit.Line)
	}
	atGary, err := r.plates(ctx, "gary")
	if err != nil {
		return err
	}
	if !slices.Contains(atGary, plate) {
		missing := unsolved("gary doesn't list %s at the end; it must receive the entry but not the exit", plate)
		missing.maybePulled = r.now.dropsPushes(exit.Node, "gary")
		return missing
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

// checkDetour grades lesson 2: with the direct link cut, a third node must relay larry's changes to gary.
func checkDetour(ctx context.Context, r *run) error {
	const plate = "DETOUR 1"
	const enoughNodes = 3
	if err := r.requireRunning("larry", "gary"); err != nil {
		return err
	}
	switch {
	case !r.now.isCut("larry", "gary"):
		return unsolved("larry can still send messages to gary at the end; cut that link")
	case len(r.now.started) > enoughNodes:
		return unsolved("it starts %d nodes, but you can do it with fewer", len(r.now.started))
	}
	answer := r.query(ctx, "larry", "track_entry %q 1", plate)
	if refusal := answer.Get("error"); refusal.Exists() {
		return unsolved("larry must be able to record a new vehicle at the end, but it says: %s", refusal)
	}
	if !r.succeeds(ctx, "gary", "await vehicle %q", plate) {
		return unsolved("a vehicle recorded on larry never reaches gary; the change needs a way around the cut")
	}
	return nil
}

// checkLostEntry grades lesson 9: at least one entry that larry acknowledged must be lost without breaking a promise.
func checkLostEntry(ctx context.Context, r *run) error {
	if err := r.requireRunning("gary"); err != nil {
		return err
	}
	var missing error = unsolved(`larry never answers "ok" to a "track_entry"`)
	for i, s := range r.steps {
		if s.is("track_entry") && s.Node == "larry" && missing != nil {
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
			return unsolved("the entry on line %d can reach %s; a fault must block it for as long as larry is up", entry.Line, name)
		}
		plates, err := r.plates(ctx, name)
		if err != nil {
			return err
		}
		if slices.Contains(plates, plate) {
			missing := unsolved("%s must be gone from every node at the end, but %s still lists it", plate, name)
			missing.maybePulled = entry.before.dropsPushes("larry", name)
			return missing
		}
	}
	return nil
}
