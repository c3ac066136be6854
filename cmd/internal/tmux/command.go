package tmux

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"
)

const tmuxNeeded = "lab needs tmux 3.1 or later"

// endOfScript is a sentinel that a script prints only if all its commands succeed.
const endOfScript = "end of parking's script"

// Script runs tmux commands in order, stopping at the first failure, and returns their output followed by a sentinel
// line. The commands may contain secrets, so they go through stdin: process arguments are visible to every user.
func (l *Lab) Script(commands ...[]string) (string, error) {
	printEnd := []string{"list-commands", "-F", endOfScript, "source-file"} // before tmux 3.3, display-message needs a session
	commands = append(slices.Clip(commands), printEnd)
	lines := make([]string, len(commands))
	for i, c := range commands {
		for _, word := range c {
			lines[i] += " " + quoteForTmux(word)
		}
	}
	args := []string{"source-file", "-"}
	if !l.InsideTmux {
		args = append([]string{"start-server", ";"}, args...)
	}
	return l.Run(strings.Join(lines, ";"), args...)
}

func quoteForTmux(word string) string {
	var b strings.Builder
	for _, c := range []byte(word) {
		if c < ' ' || c > '}' || strings.IndexByte(`"\$`, c) >= 0 {
			fmt.Fprintf(&b, `\%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return `"` + b.String() + `"`
}

// Run invokes tmux against the lab's server and returns its stdout. args must not contain secrets; use [Lab.Script] for
// those. Calls are short, so Run has a fixed timeout instead of a context.
func (l *Lab) Run(stdin string, args ...string) (string, error) {
	if !l.InsideTmux {
		args = append([]string{"-L", l.Name}, args...)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, l.Tmux, args...)
	cmd.Stdin = strings.NewReader(stdin)
	var stdout, stderr bytes.Buffer
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Second // a new tmux server may keep the pipes open
	err := cmd.Run()
	switch {
	case err == nil, strings.Contains(stdout.String(), endOfScript): // a user's failing hook also makes tmux exit nonzero
		return stdout.String(), nil
	case ctx.Err() != nil:
		return "", errors.New("tmux does not answer; end it, or try again")
	case stderr.Len() == 0: // script errors go to stdout
		return "", tmuxError(err, stdout.String())
	}
	return "", tmuxError(err, stderr.String())
}

// tmuxError builds an error from the first line of tmux's output, adding a remedy for common problems.
func tmuxError(err error, output string) error {
	line, _, _ := strings.Cut(strings.TrimSpace(output), "\n")
	line = strings.TrimPrefix(line, "-:1: ") // position in the script
	hint := ""
	switch {
	case line == "":
		return fmt.Errorf("the program tmux: %w", err)
	case strings.Contains(line, "no space"):
		hint = "; enlarge the terminal, or start fewer nodes"
	case strings.Contains(line, "unsuitable terminal"), strings.Contains(line, "terminfo database"):
		hint = "; set TERM to a terminal type that this machine supports"
	case strings.Contains(line, "usage"), strings.Contains(line, "unknown"), strings.Contains(line, "invalid"),
		strings.HasPrefix(line, "-: "): // old versions take "-" for a file name
		hint = "; " + tmuxNeeded
	}
	return fmt.Errorf("the program tmux: %.200s%s", line, hint)
}
