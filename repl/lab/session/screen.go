package session

import (
	"cmp"
	"context"
	"io"
	"regexp"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/node/core/wait"
	"parking/repl"
)

// ReadingTime is how long people need for each letter of a session, on average: more in a sentence, less in a table.
const ReadingTime = 40 * time.Millisecond

// A Screen shows a session as text: as it would look in a terminal if somebody typed the commands. It can record the
// text, too. The nodes' events never interrupt a line or an answer. Its methods are safe for concurrent use.
type Screen struct {
	Out    io.Writer
	Color  bool                        // whether Out gets colours
	Width  int                         // the column at which lines wrap; 0: no limit
	Pace   time.Duration               // pause before each line, which is then typed key by key; 0: no pauses
	Pause  func(context.Context, int)  // replaces this pause; gets the number of letters since the last one; may be nil
	Next   func(context.Context) error // blocks until the audience wants the next answer or slide; may be nil
	Record *Recording                  // stores the text, too; the caller closes the recording; may be nil

	CanClear bool // Out understands ClearCode

	mu     sync.Mutex
	err    error // the first error of Out, after which Out gets nothing
	unread int   // number of characters that have appeared since the last pause, without blanks

	hasFailed bool // the last step has failed, and the audience wants to read why
}

// Show shows a scene of a session. It returns when the audience has had time to read it.
func (s *Screen) Show(ctx context.Context, c Scene) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	isLine := c.Title+c.Prose+c.Command != ""
	var recordedKeyDelay time.Duration
	if isLine && s.Record != nil {
		recordedKeyDelay = s.Record.pauseBefore(c)
	}
	immediate := s.playsImmediately(c)
	if isLine && !immediate {
		unread := s.unread
		s.unread = 0
		s.mu.Unlock() // so that events can appear during the pause
		if s.Pause != nil {
			s.Pause(ctx, unread)
		} else {
			wait.For(ctx, s.Pace)
		}
		s.mu.Lock()
	}
	switch {
	case c.Command != "":
		s.hasFailed = false
		return s.typeCommand(ctx, c, immediate, recordedKeyDelay)
	case c.EndsSlide:
		if s.Next != nil {
			return s.Next(ctx)
		}
	case isLine:
		s.writeAs(Bold(c.Title+c.Prose)+"\n", Bold(repl.Wrap(c.Title+c.Prose, 0, s.Width))+"\n")
	case c.Answer != "":
		s.writeAs(c.Answer, Fit(c.Answer, s.Width))
	case c.Failure != "":
		s.hasFailed = true
		s.write(c.Failure + "\n")
	default: // an event, or an empty line
		s.writeAs(c.Event+"\n", Fit(c.Event+"\n", s.Width))
	}
	return s.err
}

// playsImmediately reports whether the screen plays a step without waiting for a person who reads along or presses keys.
func (s *Screen) playsImmediately(c Scene) bool {
	isInteractive := s.Next != nil || s.Pause != nil
	return c.needsNoPause() && !s.hasFailed && isInteractive
}

// IsAwait reports whether a command only waits for the effect of the commands before it.
func IsAwait(command string) bool { return repl.Parse(command).Name() == "await" }

// typeCommand types a command key by key. It presses Enter when the audience wants to see the answer. The caller must
// hold mu, so that events wait for the end of the line. If too many events wait, the node drops some of them, and
// reports how many.
func (s *Screen) typeCommand(ctx context.Context, c Scene, immediate bool, recordedKeyDelay time.Duration) (err error) {
	if c.Node != "" {
		s.write(paintNode(c.Node, c.Node+"> "))
	}
	for _, key := range keyPattern.FindAllString(c.Command, -1) {
		if !immediate {
			wait.For(ctx, keyDelay(s.Pace))
		}
		if s.Record != nil {
			s.Record.skip(recordedKeyDelay)
		}
		s.write(key)
	}
	if s.Next != nil && !immediate {
		err = s.Next(ctx)
	}
	s.write("\n")
	if line := repl.Parse(c.Command); err == nil && line.Name() == "clear" && len(line.Args) == 0 {
		s.clear()
	}
	if s.Record != nil {
		s.Record.startedAt = time.Now()
	}
	return cmp.Or(err, s.err)
}

// ClearCode clears a terminal and moves its cursor to the top left.
const ClearCode = "\x1b[H\x1b[2J"

// clear carries out the clear command, which the session's shells can't do because they write to buffers. It bypasses
// write, which takes every escape sequence for a colour.
func (s *Screen) clear() {
	if s.Record != nil {
		s.Record.clear()
	}
	shown := ClearCode
	if !s.CanClear {
		shown = `note: "clear" only works in a terminal` + "\n"
	}
	if s.err == nil {
		_, s.err = io.WriteString(s.Out, shown)
	}
}

// keyDelay returns the time between two typed keys.
func keyDelay(pace time.Duration) time.Duration { return min(pace/20, 80*time.Millisecond) }

// write writes to the recording and to Out. The caller must hold mu.
func (s *Screen) write(line string) { s.writeAs(line, line) }

// writeAs is like write, but Out gets a wrapped line. A recording must not depend on the terminal in which it was made.
func (s *Screen) writeAs(recorded, line string) {
	if s.Record != nil {
		_, _ = s.Record.Write([]byte(recorded))
	}
	if !s.Color {
		line = text.StripEscape(line)
	}
	s.unread += countChars(line)
	if s.err == nil && line != "" {
		_, s.err = s.Out.Write([]byte(line))
	}
}

// countChars counts the characters that a person has to read, which excludes spaces and colour codes.
func countChars(s string) int {
	return utf8.RuneCountInString(strings.Join(strings.Fields(text.StripEscape(s)), ""))
}

// keyPattern matches a character with the colour sequences beside it.
var keyPattern = regexp.MustCompile(`(?:\x1b\[[0-9;]*m)*[^\x1b](?:\x1b\[[0-9;]*m)*`)

// Fit wraps long lines between words. In a row of a table it wraps the last column, below the others if they leave too
// little room. A width of 0 means no limit.
func Fit(lines string, width int) string {
	const minRoom, fallbackIndent = 24, "      "
	var b strings.Builder
	for line := range strings.Lines(lines) {
		row := strings.TrimSuffix(line, "\n")
		end := line[len(row):]
		head := leadingColumns.FindString(row)
		indent := text.StringWidthWithoutEscSequences(head)
		last := row[len(head):]
		fits := width == 0 || text.StringWidthWithoutEscSequences(row) <= width
		keepWhole := !strings.Contains(row, " ") || strings.HasPrefix(row, "#") // a link or a story's comment must survive copying
		if fits || keepWhole {
			b.WriteString(line)
			continue
		}
		if head != "" && width-indent < minRoom {
			head = strings.TrimRight(head, " ") + " \n" + fallbackIndent
			indent = len(fallbackIndent)
		}
		b.WriteString(head + repl.Wrap(last, indent, width) + end)
	}
	return b.String()
}

// leadingColumns matches a row of a table up to its last column, or the indentation of another line.
var leadingColumns = regexp.MustCompile(`^(.*  | )`)

// paintNode returns text in the colour of a node.
func paintNode(name, text string) string { return repl.NodeColor(name).Paint(text) }

// Bold returns a text for a terminal in bold letters.
func Bold(s string) string { return "\x1b[1m" + s + "\x1b[22m" }
