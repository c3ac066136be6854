package repl

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/lot"
	"parking/node"
	"parking/node/consensus"
	"parking/node/event"
	"parking/node/event/news"
)

// An Engine runs commands in the process of its node. Any number of terminals can use it at the same time.
type Engine struct {
	Node Node

	// Restart stops another node and starts it again with the same flags. It returns when the old process has ended,
	// and does not wait for the new process.
	Restart func(ctx context.Context, name string) error

	// IsInTab says that all nodes run in one browser tab.
	IsInTab bool

	// HasSkippedLot says that the node got its name, now or earlier, by passing over a lot in --data that it could not open.
	HasSkippedLot bool

	// Typed receives each command and its answer, for live pages. It may be nil.
	Typed *event.Topic[news.Typed]

	saved savedState
}

// Exec implements Session.
func (e *Engine) Exec(ctx context.Context, line CommandLine, opt Options, out, remarks io.Writer) (err error) {
	select {
	case <-e.Node.Ready():
	case <-ctx.Done():
		return interruptedError(ctx)
	}
	if line.Command == nil {
		return line.Err
	}
	_, line, err = OwnNode.Route(e.Node.Name(), line, remarks) // the page of an earlier version sends prefixes
	if err != nil {
		return err
	}
	if line.Text == joiningQuery {
		return writeJSON(out, consensus.IsJoining(e.Node.Status().Group))
	}
	if opt.Ack != nil {
		ctx = node.WithAck(ctx, *opt.Ack)
	}
	hasListeners := e.Typed != nil && e.Typed.HasListeners()
	if hasListeners && !strings.HasPrefix(line.Text, saveReportPrefix) {
		began := time.Now()
		answer := &answerTee{Writer: out}
		shown, _, _ := strings.Cut(line.Text, " "+inlineFilePrefix) // without the file that a load command contains
		out = answer
		defer func() {
			failed := err != nil && !errors.Is(err, ErrDie)
			typed := news.Typed{Line: shown, Began: began, Answer: answer.text(), Failed: failed}
			switch {
			case typed.Failed:
				typed.Answer = Plain(err)
			case line.ShowsSecret():
				typed.Answer = ""
			}
			e.Typed.Emit(typed)
		}()
	}
	c := &call{
		Options:     opt,
		CommandLine: line,
		ctx:         ctx,
		out:         out,
		remarks:     remarks,
		node:        e.Node,
		engine:      e,
	}
	err = c.execute(line.Command.run)
	var r *lot.Refusal
	switch {
	case err == nil, errors.As(err, &r), errors.Is(err, ErrDie):
		return err
	case ctx.Err() != nil:
		return interruptedError(ctx)
	}
	return lot.Refuse(lot.Refused, "%s", Plain(err))
}

// ShowsSecret reports whether the answer to the line contains a key, which live pages must not show.
func (l CommandLine) ShowsSecret() bool { return l.Command != nil && l.Command.answerIsSecret }

// An answerTee writes an answer to another writer, and keeps a copy of its beginning.
type answerTee struct {
	io.Writer
	captured []byte
}

func (a *answerTee) Write(b []byte) (int, error) {
	n := min(len(b), maxCapturedBytes-len(a.captured))
	a.captured = append(a.captured, b[:n]...)
	return a.Writer.Write(b)
}

// text returns the beginning of the answer without colours.
func (a *answerTee) text() string {
	return text.StripEscape(strings.ToValidUTF8(string(a.captured), ""))
}

// maxCapturedBytes is the number of bytes that an answerTee keeps. It is small, because live pages show thousands of
// answers.
const maxCapturedBytes = 4096

// interruptedError returns the error of a command whose ctx was cancelled.
func interruptedError(ctx context.Context) error {
	if cause := context.Cause(ctx); errors.Is(cause, ErrLeaving) {
		return lot.Refuse(lot.Unreachable, "interrupted: %s", Plain(cause))
	}
	return lot.Refuse(lot.Refused, "interrupted")
}
