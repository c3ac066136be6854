package exercise

import (
	"cmp"
	"context"
	"fmt"
	"slices"
)

// consistencyRules grades lesson 9: at least one entry that larry acknowledged must be lost without breaking a promise.
func consistencyRules() rules {
	return rules{checkEnd: checkLostEntry}
}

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
