package exercise

import (
	"context"
	"fmt"
	"slices"
	"time"

	"parking/cmd/internal/session"
	"parking/node"
	"parking/node/wait"
)

// antiEntropyRules grades lesson 3: a node must miss a change, so that only anti-entropy can repair it.
func antiEntropyRules() rules {
	return rules{
		bug:        "digests-compared-by-length",
		ledger:     node.Ledger,
		beforeStep: drainGossip,
		checkEnd:   checkLostPush,
		necessary:  needMissedChange,
	}
}

// drainGossip delays a "heal" until the nodes have stopped retransmitting. Otherwise a push could outlast a brief
// partition, and the session would converge without anti-entropy.
func drainGossip(ctx context.Context, r *run, s session.Step) {
	if s.Name != "heal" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for _, name := range r.now.running {
		for !r.now.paused[name] && r.query(ctx, name, "status").Get("queue_depth").Int() > 0 {
			wait.For(ctx, 10*time.Millisecond)
		}
	}
}

// checkLostPush requires a fault, and an "await" before the last change.
func checkLostPush(ctx context.Context, r *run) error {
	change := r.lastStep(func(s step) bool { return s.is(changeCommands...) })
	if change >= 0 && !slices.ContainsFunc(r.steps[:change], func(s step) bool { return s.is("await") }) {
		line := r.steps[change].Line
		triesWait := func(s step) bool { return s.Name == "await" && s.arg(0) == "converged" && s.Line < line }
		problem := fmt.Sprintf("line %d changes the lot without first waiting for the replicas to converge", line)
		return r.missingStep(triesWait, problem, fmt.Sprintf(`add "%s> await converged" before it`, r.steps[change].Node))
	}
	return checkHasFault(ctx, r)
}

// needMissedChange requires a change during a fault. A takeover counts, since claims replicate like any change.
func needMissedChange(ctx context.Context, r *run) error {
	err := needChangeDuringFault(ctx, r)
	if err == nil {
		return nil
	}
	for _, name := range r.now.awake() {
		hasTakeover := r.query(ctx, name, "gates").Get("gates.#(epoch>1)").Exists()
		if hasTakeover {
			return nil
		}
	}
	return err
}
