// Package exercise grades answers to the course's exercises. An answer is a scripted session, which the grader observes
// step by step, so it can check how the result came about. Some exercises ask for a regression test: a session that
// passes normally but fails with a planted bug.
//
// A grade must not depend on a race between a command and a message. If a change mustn't reach a node, it isn't enough
// that it hasn't arrived yet; the active faults must block it (see network.go). Nor must a grade depend on the machine's
// load, so a rule looks at a state before the step that can destroy it, and judge.go replays a run that lost time.
//
// Each lesson's rules are in one file, such as 02-gossip.go. Start reading there, and then run.go, which applies them.
package exercise

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"parking/cmd/internal/session"
)

// lessons maps a lesson's number to its rules, which are in the file named after its page in docs/course.
var lessons = map[int]func() rules{
	1:  staleReadRules,
	2:  gossipRules,
	3:  antiEntropyRules,
	4:  addWinsSetRules,
	5:  dotsRules,
	6:  failureDetectionRules,
	7:  oneOwnerRules,
	8:  partitionsRules,
	9:  consistencyRules,
	10: consensusRules,
}

// rules says how to grade one lesson. All fields are optional. Each run gets fresh rules, so its functions may share state.
type rules struct {
	bug    string // the planted bug that an answer must expose
	ledger string // the ledger that an answer must use

	beforeStep func(context.Context, *run, session.Step) // called before each step, with or without the bug

	// These apply to a run without the bug.
	checkStep   func(context.Context, *run, step) error // called after each step
	explainStep func(*run, step) *Unsolved              // may find the reason why a step failed
	checkEnd    func(context.Context, *run) error       // called after the last step

	// necessary tests a necessary condition for triggering the bug, because Check can't plant one. It must never reject an
	// answer that Judge accepts, so it should count refused commands too, which might succeed with the bug. Judge uses it
	// only to explain why a session passes with the bug.
	necessary func(context.Context, *run) error

	// These apply to a run with the bug.
	checkFailure func(*run) error // called if the session has failed
	mayHideBug   func(*run) bool  // reports whether a session that passed should be replayed
}

// An Exercise grades the answers to one lesson. The zero Exercise only requires that every step works.
type Exercise struct {
	Bug string // the planted bug that an answer must expose

	// BeforeHeal is for the caller to set. It is called at the end of the session if the check goes on to heal its faults.
	BeforeHeal func()

	newRules   func() rules
	errNoRules error // set instead of all other fields if the lesson has no rules
}

// Of returns a lesson's exercise. If the lesson has no rules, grading fails with an error that says so.
func Of(lesson int) Exercise {
	newRules, ok := lessons[lesson]
	if !ok {
		return Exercise{errNoRules: fmt.Errorf("lesson %d has no grading rules; add them to cmd/internal/exercise", lesson)}
	}
	return Exercise{Bug: newRules().bug, newRules: newRules}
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
	if r.rules.explainStep != nil {
		u = cmp.Or(r.rules.explainStep(r, r.current), u)
	}
	u.Failure = failure
	u.mayBeUnlucky = r.current.before.paused[r.current.Node] // the node may have caught up before it ran the command
	return u
}
