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

	"parking/node/wait"
	"parking/repl"
)

// ReadingTime is the time it takes to read one character, averaged over prose (slower) and tables (faster).
const ReadingTime = 40 * time.Millisecond

// A Screen renders a session as a terminal transcript, as if someone were typing the commands. It is safe for concurrent
// use, and node events never interrupt a line or an answer. See demo.Demo.openScreen for how it is wired up.
type Screen struct {
	Out    io.Writer
	Color  bool                        // send colour escapes to Out
	Width  int                         // wrap column, or 0 for no wrapping
	Pace   time.Duration               // pause before each line; also sets the typing speed
	Pause  func(context.Context, int)  // if non-nil, replaces that pause; gets the character count since the last one
	Next   func(context.Context) error // if non-nil, blocks until the audience asks for the next answer or slide
	Record *Recording                  // if non-nil, gets a copy of the output; the caller closes it

	CanClear bool // Out understands ClearCode

	mu     sync.Mutex
	err    error // sticky write error from Out
	unread int   // non-space characters written since the last pause

	hasFailed bool // the previous step failed, so give the audience time to read why
}

// Show prints a scene, blocking for any pauses and key presses. It can be used as [Options.Show].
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
		s.mu.Unlock() // let events through during the pause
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

// playsImmediately reports whether c skips the pause, the typing animation and the key press.
func (s *Screen) playsImmediately(c Scene) bool {
	isInteractive := s.Next != nil || s.Pause != nil
	return c.needsNoPause() && !s.hasFailed && isInteractive
}

// IsAwait reports whether a command line invokes "await".
func IsAwait(command string) bool { return repl.Parse(command).Name() == "await" }

// typeCommand animates typing a command, and waits for the audience before it presses Enter. The caller must hold mu,
// which holds events back until the line is complete. If too many queue up, the node drops some and reports the count.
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

func keyDelay(pace time.Duration) time.Duration { return min(pace/20, 80*time.Millisecond) }

// write writes to the recording and to Out. The caller must hold mu.
func (s *Screen) write(line string) { s.writeAs(line, line) }

// writeAs is like write but takes separate text for the recording, which must not depend on the terminal's width.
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

// keyPattern matches one keystroke: a character plus any adjacent colour escapes.
var keyPattern = regexp.MustCompile(`(?:\x1b\[[0-9;]*m)*[^\x1b](?:\x1b\[[0-9;]*m)*`)

// Fit word-wraps lines to width, or not at all if width is 0. In a table row it wraps only the last column, which moves
// to its own line if the others leave too little room.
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
		keepWhole := !strings.Contains(row, " ") || strings.HasPrefix(row, "#") // links and story comments must survive copy and paste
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

// leadingColumns matches everything before a table row's last column, or an ordinary line's indentation.
var leadingColumns = regexp.MustCompile(`^(.*  | )`)

func paintNode(name, text string) string { return repl.NodeColor(name).Paint(text) }

// Bold wraps s in the ANSI escapes for bold text.
func Bold(s string) string { return "\x1b[1m" + s + "\x1b[22m" }
