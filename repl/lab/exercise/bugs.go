package exercise

import (
	"context"
	"slices"
	"time"

	"parking/node/core/wait"
	"parking/repl/lab/session"
)

// changeCommands are the commands that can change the lot.
var changeCommands = []string{"track_entry", "track_exit", "gate", "set", "rebalance", "load"}

// checkHasFault checks that an answer to an exercise with a bug causes a fault. None of these bugs shows reliably in a healthy cluster.
func checkHasFault(_ context.Context, r *run) error {
	if len(r.stepsSinceFault()) == 0 {
		return unsolved("it never causes a fault, and the bug %s only appears after one", r.exercise.Bug)
	}
	return nil
}

// checkLostPush checks the exercise of lesson 3: the session first waits for the nodes, and then loses a push.
func checkLostPush(ctx context.Context, r *run) error {
	change := r.lastStep(func(s step) bool { return s.is(changeCommands...) })
	if change >= 0 && !slices.ContainsFunc(r.steps[:change], func(s step) bool { return s.is("await") }) {
		return unsolved(`line %d changes the lot without first waiting for the replicas to converge; add "await converged" before it`,
			r.steps[change].Line)
	}
	return checkHasFault(ctx, r)
}

// drainGossip waits before a heal until the nodes have stopped repeating their pushes. Otherwise a push would survive
// a partition that lasts only for a few steps, and the session of lesson 3 would not need a pull.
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

// compareCounters records whether the next step is the command gates, and will show more vehicles than have passed a gate.
func compareCounters(ctx context.Context, r *run, s session.Step) {
	if s.Name != "gates" || r.now.paused[s.Node] {
		return
	}
	for _, gate := range r.query(ctx, s.Node, "gates").Get("gates").Array() {
		passed := make(map[string]int64) // by direction
		for _, earlier := range r.steps {
			if earlier.is("gate") && earlier.arg(0) == gate.Get("gate").String() {
				passed[earlier.arg(1)]++
			}
		}
		if gate.Get("in").Int() > passed["enter"] || gate.Get("out").Int() > passed["exit"] {
			r.hasSeenOvercount = true
		}
	}
}

// checkOvercount checks that a session of lesson 4 has failed because a gate counted too many vehicles, and not too few.
func checkOvercount(r *run) error {
	if !r.hasSeenOvercount {
		return unsolved(`it fails with the bug, but "gates" never shows too many vehicles; ` +
			"send a vehicle through the gate before the partition")
	}
	return nil
}
