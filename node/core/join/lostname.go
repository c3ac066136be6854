package join

import (
	"context"
	"fmt"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/peer"
	"parking/node/core/replicate"
	"parking/node/core/wait"
)

// Members pull by name, so they never ask a process that has lost its name. It asks them to pull from its address.
// The pull includes its claims, so gates may move once as a result.

// unknownOutcome ends the message of a process to which no member has said what it has.
const unknownOutcome = "; some vehicles may exist only here, so first type save FILE"

// handOver makes a member pull what only this process has. It returns the end of a message that says what has become of
// the vehicles, and whether the member has them all.
func (j *Joiner) handOver(ctx context.Context, to *peer.Link, name string) (outcome string, isSafe bool) {
	if j.hasSharedLog() { // a majority has each acknowledged change
		return "", true
	}
	var ours crdt.Version
	var entries crdt.Snapshot
	j.Replica.View(func(d *crdt.Document) {
		ours = d.Version()
		entries = d.Snapshot()
	})
	theirs, err := replicate.VersionOf(ctx, to, name, j.Replica)
	if err == nil && !theirs.Covers(ours) {
		_, _ = j.callHello(ctx, to, joinTimeout, &wire.HelloRequest{WantsPull: true}) // a node before version 0.4.0 does not pull
		theirs, err = replicate.VersionOf(ctx, to, name, j.Replica)
	}
	if err != nil {
		return unknownOutcome, false
	}
	missing := make(map[lot.Plate]bool)
	entries.Dots(func(d crdt.Dot, p lot.Plate) bool {
		if !theirs.Contains(d) {
			missing[p] = true
		}
		return true
	})
	if len(missing) > 0 {
		return fmt.Sprintf("; the cluster lacks %d of the vehicles here, so first type save FILE", len(missing)), false
	}
	return "; the cluster has all vehicles that were recorded here", true
}

// pullFromCaller is the member's part of handOver.
func (j *Joiner) pullFromCaller(ctx context.Context, name, addr string) {
	link := peer.NewLink(j.Dialer, j.Credentials, name, addr)
	defer link.Close()
	_ = j.Ledger.PullWith(ctx, link, name) // the caller checks the result
}

// Yield blocks until a process that has lost its name can end without losing a vehicle, or until ctx ends. It returns the
// error with which the process ends.
func Yield(ctx context.Context, j *Joiner, conflict error) error {
	for round := 0; !j.hasSharedLog(); round++ {
		outcome := unknownOutcome
		for _, name := range j.View.Others() {
			link, ok := j.Links.Link(name)
			if !ok {
				continue
			}
			var isSafe bool
			outcome, isSafe = j.handOver(ctx, link.Link, name)
			if isSafe {
				return fmt.Errorf("%w%s", conflict, outcome)
			}
		}
		if round > 0 { // after a sleep, the first call often finds a dead connection
			j.Bus.NoticeOnce(outcome, "%v%s", conflict, outcome)
		}
		if !wait.For(ctx, reconnectInterval) {
			break
		}
	}
	return conflict
}
