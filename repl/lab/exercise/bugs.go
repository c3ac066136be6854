package exercise

import (
	"context"
	"fmt"
	"slices"
	"time"

	"parking/lot"
	"parking/node/core/wait"
	"parking/repl/lab/session"
)

// changeCommands are the commands that can change the lot.
var changeCommands = []string{"track_entry", "track_exit", "gate", "set", "rebalance", "load"}

// checkHasFault requires a fault, since none of the planted bugs shows up reliably in a healthy cluster.
func checkHasFault(_ context.Context, r *run) error {
	if len(r.stepsSinceFault()) == 0 {
		return r.missingStep(step.triesFault, "it never causes a fault, and the bug "+r.exercise.Bug+" only appears after one", "")
	}
	return nil
}

// checkLostPush grades lesson 3: the session must cause a fault, and have an "await" before its last change.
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

// drainGossip delays a "heal" until the nodes have stopped retransmitting. Otherwise a push could outlast a brief
// partition, and lesson 3's session would converge without anti-entropy.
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

// compareCounters sets r.hasSeenOvercount if s is a "gates" command that is about to show an inflated counter.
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

// checkOvercount requires that the bug in lesson 4 showed up as an overcount. An undercount isn't enough.
func checkOvercount(r *run) error {
	if !r.hasSeenOvercount {
		return unsolved(`it fails with the bug, but "gates" never shows too many vehicles; ` +
			`send a vehicle through the gate before the partition, and check "gates" as soon as the nodes have converged again`)
	}
	return nil
}

// lastChangeIsUnconfirmed reports whether the session's last change went unconfirmed. With lesson 10's bug, that only happens at a
// node that has no leader to send it to. On a busy machine, a node can lose its leader before the first command after a fault.
func lastChangeIsUnconfirmed(r *run) bool {
	i := r.lastStep(func(s step) bool { return slices.Contains(changeCommands, s.Name) })
	return i >= 0 && (r.steps[i].refusal == lot.Unknown || r.steps[i].refusal == lot.Unreachable)
}
