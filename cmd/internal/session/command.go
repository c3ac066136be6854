package session

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node"
	"parking/node/wait"
	"parking/repl"
)

// A command is a "NODE> COMMAND" step, together with its expectations.
type command struct {
	number      int // line number
	node        string
	line        string
	wantRefusal bool   // "!" prefix: the command must fail
	mayRefuse   bool   // "?" prefix: the command may fail
	stopsNode   string // node that exits as a result, if any
	resumer     string // if node is paused, the peer to resume it from
	hasPage     bool   // the node was started with --ui
	expected    []expectation
	// expectedOnRaft, if non-empty, overrides both expected and wantRefusal under Raft.
	expectedOnRaft []expectation
}

func (c *command) play(ctx context.Context, p *player) error {
	ctx, timer := startStepTimer(ctx, p.cfg.Step)
	defer timer.stop()
	shell := p.nodes.Shell(c.node)
	p.history[c.node] = append(p.history[c.node], c.line)
	shell.History = func() []string { return p.history[c.node] }
	shell.Connect = p.connect
	defer shell.Return() // every step names its node, so a bare "gary>" doesn't outlast it
	shell.OnAwait = timer.extend
	defer func() { shell.OnAwait = nil }()
	p.ensureLaterTimestamp(ctx, c.node)
	defer func() {
		p.lastNode = c.node
		p.lastAnswer = time.Now()
	}()

	isRaft := p.ledger == node.RaftLedger
	isForRaft := isRaft && len(c.expectedOnRaft) > 0
	want := c.expected
	if isForRaft {
		want = c.expectedOnRaft
	}
	resume := func() {}
	if c.resumer != "" {
		resume = ResumeAfter(ctx, p.cfg.Resume, p.nodes.Shell(c.resumer), c.node)
	}
	needsDocument := len(want) > 0 && want[0].expectedRows == nil
	got, err := c.run(ctx, p, needsDocument)
	for reads := 1; err == nil && reads < maxReads && c.shouldRetryRead(got, want); reads++ {
		got, err = c.run(ctx, p, needsDocument)
	}
	if got.colored != "" {
		showErr := p.cfg.Show(ctx, Scene{Answer: strings.TrimSuffix(got.colored, "\n") + "\n"})
		err = cmp.Or(showErr, err)
	}
	resume()
	p.state.addCommand(c.line, got.refusal == nil)

	nodeExits := got.quit || c.stopsNode != ""
	switch {
	case err != nil:
	case p.cfg.AnyAnswer && !nodeExits:
		return nil
	case isForRaft && !nodeExits: // judged by its "raft:" lines alone, even if refused
	case got.refusal != nil && c.mayRefuse:
	case got.refusal != nil && !c.wantRefusal:
		err = &mismatchError{what: "the command failed" + adviseOnRefusal(got.refusal), expected: "no error", seen: got.text}
	case got.refusal == nil && c.wantRefusal:
		err = &mismatchError{what: "the command did not fail", expected: "an error", seen: got.text}
	case got.refusal != nil:
		p.report.Checks++
	case got.quit:
		err = p.stopNode(ctx, c.node, Leave)
	case c.stopsNode != "":
		err = p.nodes.End(ctx, c.stopsNode, ByCommand)
	}
	if err != nil {
		return err
	}
	c.noteTypo(p, got, want)
	c.noteUnchecked(p)
	c.noteBarePrefix(p)
	// An expectation that fails under Raft may still be right for the CRDT ledger, so --update must leave it alone.
	sharedWithCRDT := isRaft && !isForRaft && p.script.Ledger == ""
	return p.check(got, want, p.cfg.Update && !sharedWithCRDT)
}

// connect is the [repl.Connector] for prefixes inside a step, such as those in a sourced file.
func (p *player) connect(_ context.Context, name string) (repl.Session, func(), error) {
	if !slices.Contains(p.nodes.Running(), name) {
		return nil, nil, lot.Refuse(lot.Unreachable, "%s is not running at this point of the session; start it first", name)
	}
	return p.nodes.Shell(name).Session, func() {}, nil
}

// check verifies an answer. If mayUpdate is set, failed expectations are rewritten.
func (p *player) check(got answer, want []expectation, mayUpdate bool) error {
	matched, err := got.check(want)
	d, differs := errors.AsType[*mismatchError](err)
	switch {
	case !differs:
	case mayUpdate:
		err = p.update(got, want)
	case p.cfg.Update:
		d.what = fmt.Sprintf("the answer differs under --ledger raft, but --update only changes lines that start with %q", raftPrefix)
	}
	p.report.Checks += matched
	return err
}

// update rewrites the expectations that the answer doesn't meet, and reports every change in a note.
func (p *player) update(got answer, want []expectation) error {
	correct := correctRows
	if want[0].expectedRows == nil {
		correct = correctFields
	}
	corrections, err := correct(want, got, &p.state)
	for _, c := range corrections {
		p.report.updated.apply(c)
		p.note(c.wrong[0].line, "%s", c)
	}
	return err
}

// ensureLaterTimestamp keeps consecutive commands on different nodes at least a millisecond apart. Concurrent changes
// are ordered by millisecond timestamps, so on a fast machine they could otherwise tie.
func (p *player) ensureLaterTimestamp(ctx context.Context, name string) {
	if left := time.Millisecond - time.Since(p.lastAnswer); left > 0 && name != p.lastNode {
		wait.For(ctx, left)
	}
}

// ResumeAfter schedules a "resume" of the paused node from another node's shell. The delay lets the caller queue a
// command at the paused node first. The caller must then call resumeNow, which skips any remaining delay and waits for
// the resume to finish.
func ResumeAfter(ctx context.Context, delay time.Duration, other *repl.Shell, paused string) (resumeNow func()) {
	var resuming sync.WaitGroup
	waiting, cancel := context.WithTimeout(ctx, delay)
	resuming.Go(func() {
		<-waiting.Done()
		if ctx.Err() == nil { // a failure here surfaces through the paused node's command
			_ = other.Session.Exec(ctx, repl.Parse("resume "+paused), repl.Options{Format: repl.Table}, io.Discard, io.Discard)
		}
	})
	return func() {
		cancel()
		resuming.Wait()
	}
}

// An answer is a command's captured output and outcome.
type answer struct {
	colored  string
	text     string // the same output without escape sequences
	document string // JSON form, for field expectations
	refusal  error  // the node's error response, if any
	quit     bool   // the command asked to quit
}

// run executes the command once. A refusal is part of the answer; err means that the node died or didn't respond in time.
func (c *command) run(ctx context.Context, p *player, needsDocument bool) (got answer, err error) {
	shell := p.nodes.Shell(c.node)
	var seen, document bytes.Buffer
	// Leave the other options alone: earlier commands may have set them.
	shell.Options.Format = repl.Table
	shell.Options.Color = true
	shell.Out = &seen
	shell.Remarks = &seen
	shell.Options.Document = nil
	if needsDocument {
		shell.Options.Document = &document
	}
	failure := shell.Exec(ctx, c.line)
	got.quit = errors.Is(failure, repl.ErrQuit)
	isGone := errors.Is(failure, repl.ErrGone)
	switch {
	case ctx.Err() != nil:
		err = fmt.Errorf("%s did not respond: %w", c.node, context.Cause(ctx))
	case isGone && c.stopsNode != c.node:
		_ = p.nodes.End(ctx, c.node, Unexpected)
		err = failure
	case failure == nil, got.quit, errors.Is(failure, repl.ErrDie):
	case isGone: // a node that was told to exit may do so mid-response
	default:
		got.refusal = failure
		p.refusal = lot.CodeOf(failure)
		repl.WriteFailure(failure, shell.Options, &seen, &seen)
		repl.WriteFailure(failure, repl.Options{Format: repl.JSON}, &document, io.Discard)
	}
	got.colored = seen.String()
	got.text = text.StripEscape(seen.String())
	got.document = document.String()
	return got, err
}

// maxReads caps the attempts at one "read" step; see shouldRetryRead.
const maxReads = 20

// shouldRetryRead reports whether a "read" printed "no answer from" where the session expects "same on". The command
// waits only briefly for its peers' digests, so a loaded machine can cause that spuriously.
func (c *command) shouldRetryRead(got answer, want []expectation) bool {
	if repl.Parse(c.line).Name() != "read" || !strings.Contains(got.text, phrase.NoAnswerFrom) {
		return false
	}
	_, err := got.check(want)
	d, differs := errors.AsType[*mismatchError](err)
	return differs && strings.Contains(d.expected, phrase.SameOn)
}
