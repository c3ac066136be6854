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

// Options configures playback, regardless of where the nodes run. See demo.Demo.openScreen for typical wiring.
type Options struct {
	// Show is called for each scene. It may block to pace the session: a command doesn't run until Show has returned.
	// An error aborts the run.
	Show func(context.Context, Scene) error

	// Note, if non-nil, receives warnings such as "x.park:3: note: ..." about lines that may not do what was intended.
	Note func(line string)

	Observer Observer // may be nil

	Verbose   bool // also show node events and the duration of slow steps
	Verdict   bool // run "verdict" at the end, and fail if a guarantee was violated
	AnyAnswer bool // ignore expectations and refusals, except for commands that stop a node
	Update    bool // rewrite failed expectations instead of failing; see [Report.Save]
	GoOn      bool // continue after a failed command, except in lessons; the run still fails

	Step  time.Duration // timeout per step, extended by any durations given to "await"
	Start time.Duration // timeout for node startup

	// Resume is the longest delay between sending a command to a paused node and resuming the node. With this head start,
	// the command almost always runs before the node catches up with its peers.
	Resume time.Duration
}

// An Observer hooks into a run. It may run its own commands on the nodes.
type Observer interface {
	// Begin is called before the first step, with the ledger that the nodes will use.
	Begin(nodes Nodes, ledger string)
	// BeforeStep is called before a step is shown, and may block to delay it.
	BeforeStep(ctx context.Context, s Step)
	// AfterStep is called after each step that didn't abort the run. refusal is the command's error code, if any.
	// Returning an error aborts the run.
	AfterStep(ctx context.Context, s Step, refusal lot.Code) error
	// End is called last, and only if every step passed. Returning an error fails the run.
	End(ctx context.Context) error
}

// DefaultOptions returns Options with the default timeouts. The caller must set Show.
func DefaultOptions() Options {
	return Options{Step: 30 * time.Second, Start: 30 * time.Second, Resume: 100 * time.Millisecond}
}

// A Report is the result of a run.
type Report struct {
	Script string        // the script's name
	Steps  int           // completed steps
	Checks int           // expectations and expected refusals that passed
	Took   time.Duration // excludes cleanup
	Err    error         // nil on success; a failed step's error starts with "FILE:LINE:"

	source  string      // the script's original text
	updated sourceLines // source, plus the edits made under Options.Update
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

// A player holds the state of one call to Play.
type player struct {
	cfg     Options
	script  *Script
	nodes   Nodes
	ledger  string
	report  Report
	failure error    // first failure that GoOn continued past
	refusal lot.Code // the current step's error code, if any

	state runState

	history map[string][]string // command history by node

	lastNode   string    // node that ran the previous command
	lastAnswer time.Time // when that command finished

	lessonNodes map[string]*repl.Shell // nodes running after a lesson's previous step; a different shell reveals a restart
}

// Play plays a script on nodes, which must use the given ledger. It stops early if ctx is done or, subject to
// [Options.GoOn], a step fails. The nodes are left running.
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

// playAll plays every line, followed by the optional verdict.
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
		_ = judge("verdict --details") // last chance to see the evidence before the nodes stop
	}
	return cmp.Or(p.failure, err)
}

func (p *player) note(line int, format string, args ...any) {
	if p.cfg.Note != nil {
		p.cfg.Note(fmt.Sprintf("%s:%d: note: %s", p.script.File, line, fmt.Sprintf(format, args...)))
	}
}

// ErrCastChanged reports that the reader stopped or restarted a node in the middle of a lesson.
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

// checkLessonNodes returns an error if a node has stopped or restarted since snapshotLessonNodes.
func (p *player) checkLessonNodes() error {
	for _, name := range slices.Sorted(maps.Keys(p.lessonNodes)) {
		if !slices.Contains(p.nodes.Running(), name) || p.nodes.Shell(name) != p.lessonNodes[name] {
			return fmt.Errorf("%s %w", name, ErrCastChanged)
		}
	}
	return nil
}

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

// Verbose runs report steps that take at least slowStep.
const slowStep = 100 * time.Millisecond

// play shows the line and runs its action, if any.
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
	// An unexpected exit is the root cause, so it takes precedence over the step's own error.
	err = cmp.Or(p.nodes.Check(), err)
	if err == nil {
		return nil
	}
	at := l.number
	if d, ok := errors.AsType[*mismatchError](err); ok && d.line > 0 {
		at = d.line
	}
	err = fmt.Errorf("%s:%d: %w", p.script.File, at, err)
	// Only commands can be skipped over: after a failed start, later steps would have no node to run on.
	isRecoverable := isShown && l.command != nil && !p.script.IsLesson
	if !p.cfg.GoOn || !isRecoverable {
		return err
	}
	p.failure = cmp.Or(p.failure, err)
	p.report.Steps-- // offset playAll's increment, since this step didn't complete
	return p.cfg.Show(ctx, Scene{Failure: err.Error()})
}

// ShowNothing is an [Options.Show] that discards every scene.
func ShowNothing(context.Context, Scene) error { return nil }
