package console

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/repl"
	"parking/repl/settings"
)

// printPaged prints an answer, using a pager if it is taller than the window. The pager may clear the screen on exit,
// so the first screenful is then reprinted. Without a pager the first line scrolls away, so it is repeated at the end.
func (c *Console) printPaged(ctx context.Context, answer []byte) {
	_, height := WindowSize()
	rows := bytes.SplitAfter(answer, []byte("\n"))
	count := len(rows) - 1 // the trailing newline yields an empty last element
	if count < height {
		_, _ = os.Stdout.Write(answer)
		return
	}
	if !runPager(ctx, c.Env, answer) {
		_, _ = os.Stdout.Write(append(answer, firstLine(answer)...))
		return
	}
	shown := max(1, height-3)    // leave room for the command and the next prompt
	const resetColor = "\x1b[0m" // in case we cut off coloured text
	_, _ = fmt.Fprintf(os.Stdout, "%s%s ... and %s\n", bytes.Join(rows[:shown], nil), resetColor, repl.Count(count-shown, "more line"))
}

// firstLine returns answer's first line with its continuation rows, which are indented by two spaces.
func firstLine(answer []byte) []byte {
	end := 0
	for row := range bytes.Lines(answer) {
		if end > 0 && !bytes.HasPrefix(row, []byte("  ")) {
			break
		}
		end += len(row)
	}
	return answer[:end]
}

// runPager pipes answer to the shell command in $PAGER, or to less by default. It returns false if the pager is missing,
// disabled or broken, in which case the caller should print the answer itself.
func runPager(ctx context.Context, env settings.Env, answer []byte) bool {
	command, ok := env.Lookup("PAGER")
	if _, err := exec.LookPath("less"); !ok && err == nil {
		command = "less"
	}
	args := strings.Fields(command)
	if len(args) == 0 || strings.TrimSpace(command) == "cat" {
		return false
	}
	script := "exec " + command                       // so that SIGTERM reaches the pager
	shown := []byte(text.StripEscape(string(answer))) // most pagers would print the escape codes literally
	variable, _, hasEquals := strings.Cut(args[0], "=")
	setsVariable := hasEquals && !strings.Contains(variable, "/")
	needsShell := strings.ContainsAny(command, "|&;(\n") || args[0] == "exec" || args[0] == "command"
	switch {
	case needsShell:
		// SIGTERM would kill only the shell, leaving the pager to compete with the prompt for input. Let the user quit.
		ctx = context.WithoutCancel(ctx)
		script = "trap : INT; " + command
	case setsVariable:
		script = "exec env " + command
	case filepath.Base(args[0]) == "less": // pass -R as a flag, since a lesskey file would override $LESS
		script = "exec " + strings.Replace(command, args[0], args[0]+" -R", 1)
		shown = answer
	}
	r, w, err := os.Pipe()
	if err != nil {
		return false
	}
	defer r.Close()
	go func() {
		defer w.Close()
		_, _ = w.Write(shown)
	}()
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", script)
	cmd.Stdin = r
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.Env = env
	if _, isSet := env.Lookup("LESS"); !isSet { // less's default prompt is a bare colon
		cmd.Env = append(slices.Clone(cmd.Env), "LESS=-PsPress Space for more, or q to return to the prompt$")
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // SIGTERM lets the pager restore the terminal
	cmd.WaitDelay = time.Second
	err = cmd.Run()                     // the shell or pager prints its own errors
	unread, _ := io.Copy(io.Discard, r) // less rejects some bad flags with exit status 0, but without reading anything
	succeeded := err == nil && int(unread) < len(shown)
	return succeeded || ctx.Err() != nil
}
