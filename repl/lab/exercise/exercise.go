// Package exercise judges the readers' answers to the exercises of the course. An answer is a scripted session. The
// package follows the steps of this session, so it can check how the session has reached its result.
//
// The judgement must not depend on a race between a command and a message. So if a change must not reach a node, the
// package checks that the active faults stop this change. It is not enough that the change has not arrived yet.
package exercise

import (
	"context"
	"errors"
	"fmt"

	"parking/node"
	"parking/repl/lab/session"
)

// An Exercise has the rules for the answers to the exercise of one lesson.
type Exercise struct {
	Bug string // the planted bug that an answer must expose; empty: none

	ledger       string                                    // the ledger that an answer must use; empty: any
	beforeStep   func(context.Context, *run, session.Step) // precedes each step, also with the bug; may be nil
	checkStep    func(context.Context, *run, step) error   // follows each step with the right program; may be nil
	checkEnd     func(context.Context, *run) error         // follows the last step with the right program; may be nil
	checkFailure func(*run) error                          // follows a run that has failed with the bug; may be nil
	necessary    func(context.Context, *run) error         // stands in for the run with the bug in Check; nil without a bug
}

// Of returns the exercise of a lesson. If the lesson has no rules, every session that passes solves its exercise.
func Of(lesson int) Exercise {
	return map[int]Exercise{
		1: {checkEnd: checkStaleRead},
		2: {checkEnd: checkDetour},
		3: {
			Bug:        "digests-compared-by-length",
			ledger:     node.Ledger,
			beforeStep: drainGossip,
			checkEnd:   checkLostPush,
			necessary:  needMissedChange,
		},
		4: {
			Bug:          "one-counter-for-all-nodes",
			ledger:       node.Ledger,
			beforeStep:   compareCounters,
			checkEnd:     checkHasFault,
			checkFailure: checkOvercount,
			necessary:    needSharedGate,
		},
		5:  {Bug: "exit-removes-one-sibling", ledger: node.Ledger, checkEnd: checkHasFault, necessary: needExitAfterTwoEntries},
		6:  {checkStep: checkFalseAlarmStep, checkEnd: checkFalseAlarm},
		7:  {Bug: "old-epoch-admits", ledger: node.RaftLedger, checkEnd: checkHasFault, necessary: needGateAfterFault},
		8:  {checkStep: checkEscrowStep, checkEnd: checkEscrow},
		9:  {checkEnd: checkLostEntry},
		10: {Bug: "lost-proposal-answered", ledger: node.RaftLedger, checkEnd: checkHasFault, necessary: needChangeDuringFault},
	}[lesson]
}

// Unsolved is the error for a session that does not solve its exercise.
type Unsolved struct {
	Missing string // what the session lacks
	Failure error  // the error of the step at which the session has failed; nil: all steps have succeeded

	maybePulled bool // a pull may have been faster than the last steps, so another run may solve the exercise
}

// Error implements error.
func (u *Unsolved) Error() string { return u.Missing }

func unsolved(format string, args ...any) *Unsolved {
	return &Unsolved{Missing: fmt.Sprintf(format, args...)}
}

// Check plays a session with the right program, and applies the rules of the exercise. If the exercise has a bug, Check
// only tests one necessary condition for exposing it. Unless ctx ends, the error is an *Unsolved.
func (e Exercise) Check(ctx context.Context, opt session.Options, script *session.Script, nodes session.Nodes, ledger string) error {
	played := &run{exercise: e, options: opt}
	opt.Observer = played
	report := session.Play(ctx, opt, script, nodes, ledger)
	if report.Err == nil && e.necessary != nil {
		report.Err = e.necessary(ctx, played)
	}
	return e.explain(ctx, report)
}

// explain turns the report of a run with the right program into a judgement.
func (e Exercise) explain(ctx context.Context, r session.Report) error {
	_, isUnsolved := errors.AsType[*Unsolved](r.Err)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case r.Err == nil, isUnsolved:
		return r.Err
	case e.Bug != "":
		return &Unsolved{Missing: "one of its steps fails even without the bug", Failure: r.Err}
	}
	return &Unsolved{Missing: "one of its steps fails", Failure: r.Err}
}
