// Package exercise grades answers to the course's exercises. An answer is a scripted session, which the grader observes
// step by step, so it can check how the result came about. Some exercises ask for a regression test: a session that
// passes normally but fails with a planted bug.
//
// A grade must not depend on a race between a command and a message. If a change mustn't reach a node, it isn't enough
// that it hasn't arrived yet; the active faults must block it (see network.go).
//
// Start reading at [Of], which lists each lesson's rules, and then run.go, which applies them.
package exercise

import (
	"context"
	"errors"
	"fmt"

	"parking/node"
	"parking/repl/lab/session"
)

// An Exercise holds the grading rules for one lesson. All fields are optional; [Of] fills them in.
type Exercise struct {
	Bug string // the planted bug that an answer must expose

	ledger       string                                    // the ledger that an answer must use
	beforeStep   func(context.Context, *run, session.Step) // called before each step, with or without the bug
	checkStep    func(context.Context, *run, step) error   // called after each step of a run without the bug
	checkEnd     func(context.Context, *run) error         // called after the last step of a run without the bug
	checkFailure func(*run) error                          // called when the session has failed with the bug
	necessary    func(context.Context, *run) error         // Check's substitute for a run with the bug
}

// Of returns a lesson's exercise. For an unknown lesson it returns the zero Exercise, which has no rules of its own.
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

// Unsolved is the error for a wrong answer, as opposed to a failure to grade it.
type Unsolved struct {
	Missing string // what is wrong, phrased for the student
	Failure error  // the failing step's error, if a step failed

	maybePulled bool // anti-entropy may have beaten the last steps, so a retry could pass
}

// Error returns u.Missing.
func (u *Unsolved) Error() string { return u.Missing }

func unsolved(format string, args ...any) *Unsolved {
	return &Unsolved{Missing: fmt.Sprintf(format, args...)}
}

// Check grades script by playing it once on nodes. Unlike Judge, it can't plant a bug, so it only tests a necessary
// condition for exposing it. Any error is an [*Unsolved] unless ctx is done.
func (e Exercise) Check(ctx context.Context, opt session.Options, script *session.Script, nodes session.Nodes, ledger string) error {
	played := &run{exercise: e, options: opt}
	opt.Observer = played
	report := session.Play(ctx, opt, script, nodes, ledger)
	if report.Err == nil && e.necessary != nil {
		report.Err = e.necessary(ctx, played)
	}
	return e.explain(ctx, report)
}

// explain turns the report of a run without the bug into a grade: nil, an *Unsolved, or ctx's error.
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
