package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"parking/lot"
	"parking/repl"
)

// Options describe how to play a script, wherever its nodes run.
type Options struct {
	// The player calls Show for each scene of the session. Show may block, for example until the audience has read a
	// command and wants to see its answer. An error from Show ends the run.
	Show func(context.Context, Scene) error

	// The player calls Note with a line such as "x.park:3: note: ..." if the session passes in a way that its author may
	// not intend. Note may be nil.
	Note func(line string)

	Observer Observer // may be nil

	Verbose   bool // also show the nodes' events, and the duration of slow steps
	Verdict   bool // ask for a verdict at the end, and fail if the cluster broke a promise
	AnyAnswer bool // do not compare answers with the session's expectations
	Update    bool // if an answer is not as expected, do not fail, but store the answer for Report.Save
	GoOn      bool // after a failed command, show why it has failed, and play the next step; the run fails nevertheless

	Step  time.Duration // time limit for a step, on top of the durations that its awaits specify
	Start time.Duration // time limit for the start of a node

	// Resume is the longest time between typing a command at a paused node and resuming the node. In this time, the
	// command reaches the node. So the node almost always runs it before it receives the changes of other nodes.
	Resume time.Duration
}

// An Observer follows the steps of a run. It may type commands of its own at the nodes.
type Observer interface {
	// Begin precedes the first step. ledger is the kind of ledger that the nodes will have.
	Begin(nodes Nodes, ledger string)
	// BeforeStep blocks until the player may show and play the step.
	BeforeStep(ctx context.Context, s Step)
	// AfterStep follows each step that has succeeded. refusal is the code with which the node has refused the command, as
	// the script expects, or empty. An error ends the run.
	AfterStep(ctx context.Context, s Step, refusal lot.Code) error
	// End follows the last step, if all steps have succeeded. An error makes the run fail.
	End(ctx context.Context) error
}

// DefaultOptions returns the default time limits. The caller must set Show.
func DefaultOptions() Options {
	return Options{Step: 30 * time.Second, Start: 30 * time.Second, Resume: 100 * time.Millisecond}
}

// A Report is the result of a run.
type Report struct {
	Script string        // name of the script
	Steps  int           // completed steps
	Checks int           // number of expectations and expected refusals that were met
	Took   time.Duration // duration of the steps
	Err    error         // begins with "FILE:LINE:" if a step failed; nil: the run succeeded

	source  string      // text of the script
	updated sourceLines // lines of the script; with Options.Update, real answers replace wrong expectations
}

// Interrupted reports whether the run ended early because its context was cancelled.
func (r Report) Interrupted() bool { return errors.Is(r.Err, context.Canceled) }

// String returns a summary, such as "failover: 7 steps, 4 checks, 2.1 s, ok".
func (r Report) String() string {
	outcome := "ok"
	switch {
	case r.Interrupted():
		outcome = "interrupted"
	case r.Err != nil:
		outcome = "failed"
	}
	return fmt.Sprintf("%s: %s, %s, %.1f s, %s",
		r.Script, repl.Count(r.Steps, "step"), repl.Count(r.Checks, "check"), r.Took.Seconds(), outcome)
}

// A player plays one script.
type player struct {
	cfg     Options
	script  *Script
	nodes   Nodes
	ledger  string // the kind of ledger that the nodes have
	report  Report
	failure error    // the first error of a command, if the run has gone on after it
	refusal lot.Code // the code with which a node has refused the current step; may be empty

	state           runState // what the steps so far have done
	notedOldWording bool     // an expectation has matched only in the words of an earlier release

	history map[string][]string // the commands so far, by node

	lastNode   string    // the node that has answered the latest command
	lastAnswer time.Time // when it has answered

	lessonNodes map[string]*repl.Shell // in a lesson: the nodes that ran after the last step. A restart gives a node another shell
}

// Play plays a script until its end, until a step fails, or until ctx ends. The nodes go on afterwards. ledger is the
// kind of ledger that they have.
func Play(ctx context.Context, opt Options, script *Script, nodes Nodes, ledger string) Report {
	p := &player{
		cfg:     opt,
		script:  script,
		nodes:   nodes,
		ledger:  ledger,
		report:  Report{Script: script.Name, source: script.source, updated: splitLines(script.source)},
		history: make(map[string][]string),
	}
	began := time.Now()
	if opt.Observer != nil {
		opt.Observer.Begin(nodes, ledger)
	}
	p.report.Err = p.playAll(ctx)
	if p.report.Err == nil && opt.Observer != nil {
		p.report.Err = opt.Observer.End(ctx)
	}
	p.report.Took = time.Since(began)
	return p.report
}

// playAll plays all lines of the script, and then asks for a verdict if the user wants one.
func (p *player) playAll(ctx context.Context) error {
	for _, l := range p.script.lines {
		if err := p.playObserved(ctx, l); err != nil {
			return err
		}
		if l.action != nil {
			p.report.Steps++
			p.snapshotLessonNodes()
		}
	}
	running := p.nodes.Running()
	if !p.cfg.Verdict || len(running) == 0 {
		return p.failure
	}
	last := p.script.lines[len(p.script.lines)-1]
	judged := running[0]
	if nodes, ok := p.nodes.(pausable); ok {
		judged = nodes.firstAwake(ctx)
	}
	judge := func(text string) error {
		c := &command{node: judged, line: text}
		l := line{number: last.number, action: c.play, Scene: Scene{Node: c.node, Command: text}}
		return l.play(ctx, p)
	}
	err := judge("verdict")
	if err != nil && ctx.Err() == nil {
		_ = judge("verdict --details") // show the events now, because the nodes end soon
	}
	return cmp.Or(p.failure, err)
}

// note tells the user something about a line of the script.
func (p *player) note(line int, format string, args ...any) {
	if p.cfg.Note != nil {
		p.cfg.Note(fmt.Sprintf("%s:%d: note: %s", p.script.File, line, fmt.Sprintf(format, args...)))
	}
}

// ErrCastChanged means that the reader of a lesson has ended one of its nodes.
var ErrCastChanged = errors.New("was stopped, but the lesson needs it")

func (p *player) snapshotLessonNodes() {
	if !p.script.IsLesson {
		return
	}
	p.lessonNodes = make(map[string]*repl.Shell)
	for _, name := range p.nodes.Running() {
		p.lessonNodes[name] = p.nodes.Shell(name)
	}
}

// checkLessonNodes returns an error if a node of a lesson has ended since the last step.
func (p *player) checkLessonNodes() error {
	for _, name := range slices.Sorted(maps.Keys(p.lessonNodes)) {
		if !slices.Contains(p.nodes.Running(), name) || p.nodes.Shell(name) != p.lessonNodes[name] {
			return fmt.Errorf("%s %w", name, ErrCastChanged)
		}
	}
	return nil
}

// playObserved plays a line, and reports its step to the observer, if there is one.
func (p *player) playObserved(ctx context.Context, l line) error {
	if p.cfg.Observer == nil || l.action == nil {
		return l.play(ctx, p)
	}
	p.refusal = ""
	p.cfg.Observer.BeforeStep(ctx, l.step)
	if err := l.play(ctx, p); err != nil {
		return err
	}
	return p.cfg.Observer.AfterStep(ctx, l.step, p.refusal)
}

// slowStep is the minimum duration of a step that a verbose run reports as slow.
const slowStep = 100 * time.Millisecond

// play shows the line and executes its step.
func (l line) play(ctx context.Context, p *player) error {
	if l.ledger != "" && l.ledger != p.ledger {
		return nil
	}
	showErr := p.cfg.Show(ctx, l.Scene)
	err := cmp.Or(showErr, ctx.Err(), p.checkLessonNodes())
	if l.action == nil || errors.Is(err, ErrCastChanged) {
		return err
	}
	began := time.Now()
	isShown := err == nil
	if isShown {
		p.state.addStep(l.step)
		err = l.action(ctx, p)
	}
	took := time.Since(began).Round(time.Millisecond)
	if p.cfg.Verbose && err == nil && took >= slowStep {
		err = p.cfg.Show(ctx, Scene{Event: repl.Grey.Paint("took " + took.String())})
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	// If a node has ended unexpectedly, the step's own error is only a consequence.
	err = cmp.Or(p.nodes.Check(), err)
	if err == nil {
		return nil
	}
	at := l.number
	if d, ok := errors.AsType[*mismatchError](err); ok && d.line > 0 {
		at = d.line
	}
	err = fmt.Errorf("%s:%d: %w", p.script.File, at, err)
	// After a failed start, the next steps would lack the node.
	isRecoverable := isShown && l.command != nil && !p.script.IsLesson
	if !p.cfg.GoOn || !isRecoverable {
		return err
	}
	p.failure = cmp.Or(p.failure, err)
	p.report.Steps-- // the caller counts completed steps
	return p.cfg.Show(ctx, Scene{Failure: err.Error()})
}

// ShowNothing is the function Options.Show for a run without an audience.
func ShowNothing(context.Context, Scene) error { return nil }
