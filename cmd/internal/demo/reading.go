package demo

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"parking/cmd/internal/session"
	"parking/repl/prompt"
)

const (
	typingPace  = 400 * time.Millisecond // a Screen.Pace that types slowly enough to follow
	readingHint = "Press Enter to skip a pause, or pass --pace 0 to skip them all."
)

// printNote is like Fprintf but word-wraps if w is a terminal. A writer that isn't a file is assumed to lead to stdout.
func printNote(w io.Writer, format string, args ...any) {
	f, _ := w.(*os.File)
	width, _, _ := term.GetSize(int(cmp.Or(f, os.Stdout).Fd()))
	fmt.Fprint(w, session.Fit(fmt.Sprintf(format, args...), width))
}

// hasReader guesses whether to pace the output for someone reading along. Several sessions at once are probably a test run.
func (d *Demo) hasReader(sessions int) bool {
	hasOwnPacing := d.IsSet("pace") || d.StepByStep || d.UI
	writesFile := d.Update || d.RecordPath != ""
	return sessions == 1 && !hasOwnPacing && !writesFile && term.IsTerminal(int(os.Stdout.Fd()))
}

// waitForReader makes the screen pause before each line for as long as the preceding text takes to read. Any key skips
// the pause. The caller must call restoreEcho when done.
func waitForReader(screen *session.Screen) (restoreEcho func()) {
	hasKeys := term.IsTerminal(int(os.Stdin.Fd())) && !prompt.IsBackgroundJob(int(os.Stdin.Fd()))
	screen.Pace = typingPace
	screen.Pause = func(ctx context.Context, chars int) {
		ctx, cancel := context.WithTimeout(ctx, time.Duration(chars)*session.ReadingTime)
		defer cancel()
		if hasKeys {
			_, _ = readInput(ctx, os.Stdin, false)
		} else {
			<-ctx.Done()
		}
	}
	if !hasKeys {
		return func() {}
	}
	printNote(os.Stderr, "%s\n\n", readingHint)
	return prompt.Quiet(os.Stdin)
}

func (d *Demo) suggestCommands() {
	program := d.ProgramName()
	if dir, err := os.Getwd(); err == nil {
		program = strings.Replace(program, dir+"/", "./", 1)
	}
	printNote(os.Stdout, "\nTry next:\n"+
		"  %[1]s                      start a node (run this in three terminals)\n"+
		"  %[1]s demo partition --ui  watch a network partition in your browser\n"+
		"  %[1]s learn 1              take the first lesson of the course\n", program)
}
