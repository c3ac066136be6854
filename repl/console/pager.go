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

// printPaged prints an answer. If the answer is longer than the window, printPaged uses a pager, and then prints the
// first lines again, because the pager may have cleared the screen. Without a pager, it prints only the first line
// again, because this line has scrolled out of the window.
func (c *Console) printPaged(ctx context.Context, answer []byte) {
	_, height := WindowSize()
	rows := bytes.SplitAfter(answer, []byte("\n"))
	count := len(rows) - 1 // the last row is empty, because the answer ends with a newline
	if count < height {
		_, _ = os.Stdout.Write(answer)
		return
	}
	if !runPager(ctx, c.Env, answer) {
		_, _ = os.Stdout.Write(append(answer, firstLine(answer)...))
		return
	}
	shown := max(1, height-3)    // leave room for the command and the next prompt
	const resetColor = "\x1b[0m" // needed if the last row ends in the middle of coloured text
	_, _ = fmt.Fprintf(os.Stdout, "%s%s ... and %s\n", bytes.Join(rows[:shown], nil), resetColor, repl.Count(count-shown, "more line"))
}

// firstLine returns the first line of an answer. A row that begins with two blanks continues the line before it.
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

// runPager shows the answer in $PAGER, a shell command that defaults to less. It returns false if there is no pager or it fails.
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
	shown := []byte(text.StripEscape(string(answer))) // most pagers would show colours as escape codes
	variable, _, hasEquals := strings.Cut(args[0], "=")
	setsVariable := hasEquals && !strings.Contains(variable, "/")
	needsShell := strings.ContainsAny(command, "|&;(\n") || args[0] == "exec" || args[0] == "command"
	switch {
	case needsShell:
		// Wait for the user to quit: without its shell, the pager would compete with the prompt for keys.
		ctx = context.WithoutCancel(ctx)
		script = "trap : INT; " + command
	case setsVariable:
		script = "exec env " + command
	case filepath.Base(args[0]) == "less": // -R doesn't go into LESS, because a lesskey file overrides that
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
	if _, isSet := env.Lookup("LESS"); !isSet { // without this text, less shows only a colon in the last row
		cmd.Env = append(slices.Clone(cmd.Env), "LESS=-PsPress Space for more, or q to return to the prompt$")
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // SIGTERM lets the pager restore the terminal
	cmd.WaitDelay = time.Second
	err = cmd.Run()                     // the shell or the pager prints the error
	unread, _ := io.Copy(io.Discard, r) // less refuses some bad flags with exit code 0, but then it reads nothing
	succeeded := err == nil && int(unread) < len(shown)
	return succeeded || ctx.Err() != nil
}
