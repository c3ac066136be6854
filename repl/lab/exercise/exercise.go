// Package exercise grades answers to the course's exercises. An answer is a scripted session, which the grader observes
// step by step, so it can check how the result came about. Some exercises ask for a regression test: a session that
// passes normally but fails with a planted bug.
//
// A grade must not depend on a race between a command and a message. If a change mustn't reach a node, it isn't enough
// that it hasn't arrived yet; the active faults must block it (see network.go). Nor must a grade depend on the machine's
// load, so a rule looks at a state before the step that can destroy it, and judge.go replays a run that lost time.
//
// Start reading at [Of], which lists each lesson's rules, and then run.go, which applies them.
package exercise

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"parking/node"
	"parking/repl/lab/session"
)

// An Exercise holds the grading rules for one lesson. All fields are optional; [Of] fills them in.
type Exercise struct {
	Bug string // the planted bug that an answer must expose

	// BeforeHeal is for the caller to set. It is called at the end of the session if the check goes on to heal its faults.
	BeforeHeal func()

	ledger       string                                    // the ledger that an answer must use
	beforeStep   func(context.Context, *run, session.Step) // called before each step, with or without the bug
	checkStep    func(context.Context, *run, step) error   // called after each step of a run without the bug
	explainStep  func(*run, step) *Unsolved                // may find the reason why a step failed in a run without the bug
	checkEnd     func(context.Context, *run) error         // called after the last step of a run without the bug
	checkFailure func(*run) error                          // called when the session has failed with the bug
	mayHideBug   func(*run) bool                           // reports whether a run that passed with the bug should be replayed
	necessary    func(context.Context, *run) error         // Check's substitute for a run with the bug
	errNoRules   error                                     // set instead of all other fields if the lesson has no rules
}

// Of returns a lesson's exercise. If the lesson has no rules, grading fails with an error that says so.
func Of(lesson int) Exercise {
	e, ok := map[int]Exercise{
		1: {beforeStep: readBeforePause, checkEnd: checkStaleRead},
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
		5: {Bug: "exit-removes-one-sibling", ledger: node.Ledger, checkEnd: checkHasFault, necessary: needExitAfterTwoEntries},
		6: {beforeStep: findGatesBeforeCut, checkStep: checkFalseAlarmStep, checkEnd: checkFalseAlarm},
		7: {Bug: "old-epoch-admits", ledger: node.RaftLedger, checkEnd: checkHasFault, necessary: needGateAfterFault},
		8: {beforeStep: findOwnersBeforeCut, checkStep: checkEscrowStep, explainStep: checkWaitsForTakeover, checkEnd: checkEscrow},
		9: {checkEnd: checkLostEntry},
		10: {
			Bug:        "lost-proposal-answered",
			ledger:     node.RaftLedger,
			checkEnd:   checkHasFault,
			mayHideBug: lastChangeIsUnconfirmed,
			necessary:  needChangeDuringFault,
		},
	}[lesson]
	if !ok {
		e.errNoRules = fmt.Errorf("lesson %d has no grading rules; add them to repl/lab/exercise", lesson)
	}
	return e
}

// Unsolved is the error for a wrong answer, as opposed to a failure to grade it.
type Unsolved struct {
	Missing string // what is wrong, phrased for the student
	Failure error  // the failing step's error, if a step failed

	mayBeUnlucky bool // a correct answer can fail this way by losing a race, so it deserves another run
}

// Error returns u.Missing.
func (u *Unsolved) Error() string { return u.Missing }

func unsolved(format string, args ...any) *Unsolved {
	return &Unsolved{Missing: fmt.Sprintf(format, args...)}
}

// Check grades script by playing it once on nodes. Unlike Judge, it can't plant a bug, so it only tests a necessary
// condition for exposing it. A wrong answer gives an [*Unsolved].
func (e Exercise) Check(ctx context.Context, opt session.Options, script *session.Script, nodes session.Nodes, ledger string) error {
	if e.errNoRules != nil {
		return e.errNoRules
	}
	played := e.observe(&opt)
	report := session.Play(ctx, opt, script, nodes, ledger)
	return cmp.Or(played.explain(ctx, report.Err), played.unmet)
}

// explain turns the outcome of a run without the bug into a grade: nil, an *Unsolved, or ctx's error.
func (r *run) explain(ctx context.Context, failure error) error {
	if ctx.Err() != nil || failure == nil {
		return ctx.Err()
	}
	if u, ok := errors.AsType[*Unsolved](failure); ok {
		return u
	}
	problem := "one of its steps fails"
	if r.exercise.Bug != "" {
		problem += " even without the bug"
	}
	u := unsolved("%s: %s", problem, r.current.typed)
	if r.exercise.explainStep != nil {
		u = cmp.Or(r.exercise.explainStep(r, r.current), u)
	}
	u.Failure = failure
	u.mayBeUnlucky = r.current.before.paused[r.current.Node] // the node may have caught up before it ran the command
	return u
}
