package repl

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/lot"
	"parking/node/wait"
)

const (
	defaultWatchInterval = 2 * time.Second
	minWatchInterval     = 50 * time.Millisecond
)

var watchCommand = &Command{
	Name:          "watch",
	Args:          "[EVERY] COMMAND",
	Help:          "repeat a command",
	Example:       "watch 500ms gates",
	More:          "Repeats the command until you press Ctrl-C. The default interval is 2s.",
	group:         waitAndRepeat,
	minArgs:       1,
	maxArgs:       -1,
	suggest:       suggestWatch,
	runAtTerminal: repeatCommand,
}

// repeatCommand implements "watch". Cancellation is the normal way to end it, so it isn't an error.
func repeatCommand(c *call) (answer, error) {
	interval := defaultWatchInterval
	command := c.lineFrom(0)
	first := c.Args[0]
	looksLikeDuration := first != "" && strings.Contains("+-.0123456789", first[:1])
	if looksLikeDuration {
		var err error
		if interval, err = parseDuration(first); err != nil {
			return answer{}, lot.Refuse(lot.Usage, `"watch" takes a duration such as 500ms or 2s, not %.40q`, first)
		}
		command = c.lineFrom(1)
	}
	s := c.shell
	line := Parse(command)
	err := line.Err
	switch {
	case line.Command == nil && err == nil: // includes a bare prefix, which would switch the prompt
		err = lot.Refuse(lot.Usage, `missing argument: "watch" needs a command, for example "watch 500ms gates"`)
	case interval < minWatchInterval:
		err = lot.Refuse(lot.Usage, "every %v is too often; %v is the least", interval, minWatchInterval)
	case err == nil && s.watching: // nested, possibly by way of "source"
		err = lot.Refuse(lot.Usage, `"watch" watches other commands, for example "watch 500ms gates"`)
	}
	if err != nil {
		return answer{}, err
	}
	s.watching = true
	defer func() { s.watching = false }()
	v := watchView{shell: s, title: fmt.Sprintf("every %v: %s", interval, command)}
	for {
		err := v.refresh(c.ctx, line)
		if err != nil && c.ctx.Err() == nil {
			return answer{}, err
		}
		if !wait.For(c.ctx, interval) {
			return answer{}, nil
		}
	}
}

// A watchView is the screen region that "watch" redraws.
type watchView struct {
	shell         *Shell
	title         string
	height        int // rows in the last frame; the cursor is just below it
	columns, rows int // screen size when that frame was drawn
}

// refresh runs the command once. On a screen, it buffers the output and draws over the last frame to avoid flicker.
func (v *watchView) refresh(ctx context.Context, line CommandLine) error {
	s := v.shell
	if s.Size == nil || s.Options.Format != Table {
		return v.run(ctx, line)
	}
	const (
		up         = "\x1b[%dA"
		eraseLine  = "\x1b[2K"
		eraseBelow = "\x1b[J"
	)
	title := Line(0, v.title, time.Now().Local().Format(time.TimeOnly), "(Ctrl-C ends)")
	frame := bytes.NewBufferString(s.Options.paintDim(title) + "\n")
	out, remarks := s.Out, s.Remarks
	s.Out, s.Remarks = frame, frame
	runErr := v.run(ctx, line)
	s.Out, s.Remarks = out, remarks
	if ctx.Err() != nil {
		return runErr // the new frame may be incomplete, so keep the old one
	}
	var b strings.Builder
	columns, rows := s.Size()
	if v.height > 0 && columns == v.columns && rows == v.rows {
		fmt.Fprintf(&b, up, v.height)
	} else if v.height > 0 { // a resize may have reflowed the old frame
		b.WriteString(ansiClearScreen)
	}
	lines := strings.Split(strings.TrimRight(frame.String(), "\n"), "\n")
	if maxLines := max(2, rows-1); len(lines) > maxLines {
		lines = append(lines[:maxLines-1], fmt.Sprintf("... %s more", Count(len(lines)-maxLines+1, "line")))
	}
	for _, row := range lines {
		fmt.Fprintf(&b, "%s%s\n", eraseLine, text.Trim(row, columns))
	}
	v.height = len(lines)
	v.columns, v.rows = columns, rows
	_, err := fmt.Fprint(s.Out, b.String(), eraseBelow)
	return cmp.Or(err, runErr)
}

// run runs the command once. At a prompt, it shows a refusal like any other answer, because the user is probably
// watching a fault come and go. A script stops at its first failure.
func (v *watchView) run(ctx context.Context, line CommandLine) error {
	s := v.shell
	err := s.exec(ctx, line)
	if !s.IsPrompt || s.sourceDepth > 0 {
		return err
	}
	if ctx.Err() != nil || !isRetryable(err) {
		return err
	}
	WriteFailure(err, s.Options, s.Out, s.Remarks)
	return nil
}

// isRetryable reports whether err is a live node's refusal of a valid command.
func isRetryable(err error) bool {
	if _, isDown := errors.AsType[DownError](err); isDown || errors.Is(err, ErrGone) {
		return false
	}
	refusal, ok := errors.AsType[*lot.Refusal](err)
	return ok && refusal.Code != lot.Usage && refusal.Code != lot.Range
}
