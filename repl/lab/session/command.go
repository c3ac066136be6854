package session

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node"
	"parking/node/core/wait"
	"parking/repl"
)

// A command is a line that a step types at a node's prompt.
type command struct {
	number      int // number of the line in the script
	node        string
	line        string
	wantRefusal bool   // the script expects that the node refuses the command
	mayRefuse   bool   // the script accepts both a refusal and a success
	stopsNode   string // name of the node that ends because of the command; empty: no node ends
	resumer     string // name of another node, which resumes this one; empty: this node is not paused
	hasPage     bool   // the node was started with --ui
	expected    []expectation
	// With --ledger raft, expectedOnRaft replaces expected and wantRefusal, unless it is empty. Its text then shows
	// whether the node refuses the command.
	expectedOnRaft []expectation
}

func (c *command) play(ctx context.Context, p *player) error {
	ctx, timer := startStepTimer(ctx, p.cfg.Step)
	defer timer.stop()
	shell := p.nodes.Shell(c.node)
	p.history[c.node] = append(p.history[c.node], c.line)
	shell.History = func() []string { return p.history[c.node] }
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
	needsDocument := len(want) > 0 && len(want[0].expectedRows) == 0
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
	case isForRaft && !nodeExits: // only the expected text decides whether the step succeeds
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
	// With --ledger raft, an expectation that also counts for crdt may be right there. So --update must not replace it.
	sharedWithCRDT := isRaft && !isForRaft && p.script.Ledger == ""
	return p.check(got, want, p.cfg.Update && !sharedWithCRDT)
}

// check compares an answer with the expectations. If it may update them, it also replaces the words of earlier releases.
func (p *player) check(got answer, want []expectation, mayUpdate bool) error {
	matched, err := got.check(want)
	d, differs := errors.AsType[*mismatchError](err)
	switch {
	case !differs:
	case mayUpdate:
		err = p.report.updated.replaceExpectations(want, got, &p.state)
	case got.matchesOldWording(want):
		matched = countChecks(want)
		err = nil
		if !p.notedOldWording {
			p.notedOldWording = true
			p.note(d.line, `this line expects the wording of an earlier version; run "parking demo --update FILE" to update it`)
		}
	case p.cfg.Update:
		d.what = fmt.Sprintf("the answer differs under --ledger raft, but --update only changes lines that start with %q", raftPrefix)
	}
	p.report.Checks += matched
	return err
}

// ensureLaterTimestamp waits until a command at the named node counts as later than the previous command. Nodes rank concurrent
// changes by their milliseconds, and a fast computer plays several commands within one.
func (p *player) ensureLaterTimestamp(ctx context.Context, name string) {
	if left := time.Millisecond - time.Since(p.lastAnswer); left > 0 && name != p.lastNode {
		wait.For(ctx, left)
	}
}

// ResumeAfter resumes a paused node after a delay, with a command at the shell of another node. In the meantime, the
// caller can type a command at the paused node. The caller must call resumeNow afterwards. resumeNow ends the delay,
// and waits until the other node has answered.
func ResumeAfter(ctx context.Context, delay time.Duration, other *repl.Shell, paused string) (resumeNow func()) {
	var resuming sync.WaitGroup
	waiting, cancel := context.WithTimeout(ctx, delay)
	resuming.Go(func() {
		<-waiting.Done()
		if ctx.Err() == nil { // if resume fails, the command at the paused node fails, too
			_ = other.Session.Exec(ctx, repl.Parse("resume "+paused), repl.Options{Format: repl.Table}, io.Discard, io.Discard)
		}
	})
	return func() {
		cancel()
		resuming.Wait()
	}
}

// An answer is the output of a command at a node's prompt.
type answer struct {
	colored  string // with colours
	text     string // without colours
	document string // the answer as JSON, if the script expects fields
	refusal  error  // the error with which the node has answered; may be nil
	quit     bool   // whether the command ends the prompt
}

// run runs the command, and returns its answer. It returns an error if the node does not answer.
func (c *command) run(ctx context.Context, p *player, needsDocument bool) (got answer, err error) {
	shell := p.nodes.Shell(c.node)
	var seen, document bytes.Buffer
	// The shell keeps all other options, because earlier commands may have set them.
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
	case isGone: // an ending node may die before its answer is complete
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

// maxReads limits how often one step runs the command read.
const maxReads = 20

// shouldRetryRead reports whether the command read has printed "no answer from" where the session expects "same on". That
// happens on a busy computer, because the command waits only a moment for the digests of other nodes.
func (c *command) shouldRetryRead(got answer, want []expectation) bool {
	if repl.Parse(c.line).Name() != "read" || !strings.Contains(got.text, phrase.NoAnswerFrom) {
		return false
	}
	_, err := got.check(want)
	d, differs := errors.AsType[*mismatchError](err)
	return differs && strings.Contains(d.expected, phrase.SameOn) && !got.matchesOldWording(want)
}
