// Package tmux shows several nodes in one window of the program tmux, each in a pane of its own.
package tmux

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"parking/repl/settings"

	"golang.org/x/term"
)

// A Lab is a tmux window with a node in each pane. If the user runs parking lab inside tmux, the window belongs to the
// same tmux server. Otherwise the lab starts a separate server, which does not affect the user's other sessions.
type Lab struct {
	Tmux       string   // path of the tmux program
	Name       string   // name of the window; outside tmux, name of the tmux server and its session
	InsideTmux bool     // whether the user runs parking lab inside tmux
	Env        []string // -eNAME=VALUE for the panes; needed inside tmux, where panes inherit the server's environment
	Exe        string   // path of the parking program
	Flags      []string // flags for every node
}

// paneScript is the shell script that runs in each pane. It sets the title of the pane to the node's name, and the node
// adds its state. The pane closes if the node leaves without an error. After an error the pane stays open, so that the
// user can read the error and start the node again.
const paneScript = `export ` + labVariable + `=1
until printf '\033]2;%s\a' "$0"; "$@"; do
	code=$?
	stty sane 2>/dev/null
	printf '\033]2;%s  has ended\a' "$0"
	printf '\n%s ended with code %s; Enter starts it again, Ctrl-C closes this pane ' "$0" "$code"
	read -r _ || exit
done`

// LabName returns the name of a lab's window. If the lab has its own tmux server, the server has the same name.
func LabName(cluster string) string { return "parking-" + cluster }

// FirstNodeTimeout limits how long Open waits until the first node runs. Tests without nodes shorten it.
var FirstNodeTimeout = 3 * time.Second

const tmuxNeeded = "lab needs tmux 3.1 or later"

// Open creates the window and starts the first node. It waits until isRunning reports that this node runs, and then
// starts the other nodes, which join it. If an error occurs or ctx ends, Open closes the window.
func (l *Lab) Open(ctx context.Context, names []string, isRunning func(name string) bool) error {
	first := []string{"new-window", "-n", l.Name}
	if !l.InsideTmux {
		width, height, err := term.GetSize(int(os.Stdout.Fd()))
		if err != nil {
			return err
		}
		first = []string{"new-session", "-d", "-s", l.Name, "-n", "lab", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height)}
	}
	first = append(first, "-P", "-F", "#{window_id} #{pane_id}")
	ids, err := l.Script(l.paneCommand(first, names[0]))
	window, firstPane, ok := strings.Cut(strings.TrimSpace(ids), " ")
	if err == nil && !ok {
		err = fmt.Errorf("tmux answered %.40q; %s", ids, tmuxNeeded)
	}
	if err != nil {
		return err
	}
	for end := time.Now().Add(FirstNodeTimeout); !isRunning(names[0]) && time.Now().Before(end) && ctx.Err() == nil; {
		time.Sleep(10 * time.Millisecond)
	}
	layout := "even-vertical"
	if len(names) > 3 {
		layout = "tiled"
	}
	commands := [][]string{
		{"set-option", "-w", "-t", window, "pane-border-status", "top"},
		{"set-option", "-w", "-t", window, "pane-border-format", borderFormat(names)},
	}
	for _, name := range names[1:] {
		commands = append(commands,
			l.paneCommand([]string{"split-window", "-t", window}, name),
			[]string{"select-layout", "-t", window, layout}, // make room for the next pane
		)
	}
	commands = append(commands, []string{"select-pane", "-t", firstPane})
	if !l.InsideTmux {
		commands = append(commands,
			[]string{"set-option", "-t", window, "mouse", "on"},
			[]string{"set-option", "-t", window, "status-left-length", "60"},
			[]string{"set-option", "-t", window, "status-right-length", "60"},
			[]string{"set-option", "-t", window, "status-right", " #{prefix} o: next pane   #{prefix} d: detach "})
	}
	if err = ctx.Err(); err == nil {
		_, err = l.Script(commands...)
	}
	if err != nil {
		_, _ = l.Run("", "kill-window", "-t", window)
	}
	return err
}

// paneCommand adds arguments to a tmux command that creates a pane, so that the named node runs in this pane.
func (l *Lab) paneCommand(command []string, name string) []string {
	if dir, err := os.Getwd(); err == nil {
		command = append(command, "-c", strings.ReplaceAll(dir, "#", "##")) // ## stands for one #
	}
	command = append(command, l.Env...)
	return append(append(command, "/bin/sh", "-c", paneScript, name, l.Exe, "node", "--sname", name), l.Flags...)
}

// Attach shows the lab in this terminal until the user detaches the terminal, all nodes have left, or ctx ends. The
// nodes keep running after Attach has returned. But if tmux cannot show the lab at all, Attach ends the nodes. While
// Attach runs, onExit has a function that restores the terminal.
func (l *Lab) Attach(ctx context.Context, onExit *atomic.Pointer[func()]) error {
	cmd := exec.CommandContext(ctx, l.Tmux, "-L", l.Name, "attach-session")
	cmd.Stdin, cmd.Stdout = os.Stdin, os.Stdout
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // tmux then restores the terminal
	cmd.WaitDelay = 2 * time.Second
	modes, err := term.GetState(int(os.Stdin.Fd()))
	if err != nil {
		return err
	}
	switch err := cmd.Start(); {
	case ctx.Err() != nil && cmd.Process == nil:
		return nil
	case err != nil:
		return err
	}
	restore := func() {
		_ = cmd.Process.Kill()
		_ = term.Restore(int(os.Stdin.Fd()), modes)
	}
	onExit.Store(&restore)
	err = cmd.Wait()
	onExit.Store(nil)
	if err == nil {
		return nil
	}
	restore() // tmux may have died or stopped without restoring the terminal
	if ctx.Err() != nil {
		return nil
	}
	attached, attachedErr := l.Run("", "display-message", "-p", "-t", l.Name, "#{session_last_attached}")
	if attachedErr == nil && strings.TrimSpace(attached) == "" {
		_, _ = l.Run("", "kill-server")
		return tmuxError(err, stderr.String())
	}
	return nil
}

// IsOpen reports whether the separate tmux server of the lab runs.
func (l *Lab) IsOpen() bool {
	_, err := l.Run("", "has-session")
	return err == nil
}

// Script makes tmux run commands until one fails, and returns their output. It passes the commands through standard
// input, because they contain secrets, and every user can see the arguments of a process.
func (l *Lab) Script(commands ...[]string) (string, error) {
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

// Run runs tmux with this standard input and returns its output. The arguments must not contain secrets. Signals do
// not cancel the call, because tmux ends soon anyway.
func (l *Lab) Run(stdin string, args ...string) (string, error) {
	if !l.InsideTmux {
		args = append([]string{"-L", l.Name}, args...)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, l.Tmux, args...)
	cmd.Stdin = strings.NewReader(stdin)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.WaitDelay = time.Second // a new tmux server may keep the pipes open
	err := cmd.Run()
	switch {
	case err == nil:
		return stdout.String(), nil
	case ctx.Err() != nil:
		return "", errors.New("tmux does not answer; end it, or try again")
	case stderr.Len() == 0: // tmux prints errors of a script to standard output
		return "", tmuxError(err, stdout.String())
	}
	return "", tmuxError(err, stderr.String())
}

// tmuxError returns an error with the first line of tmux's output, and with advice for common errors.
func tmuxError(err error, output string) error {
	line, _, _ := strings.Cut(strings.TrimSpace(output), "\n")
	line = strings.TrimPrefix(line, "-:1: ") // the line number in standard input
	hint := ""
	switch {
	case line == "":
		return fmt.Errorf("the program tmux: %w", err)
	case strings.Contains(line, "no space"):
		hint = "; enlarge the terminal, or start fewer nodes"
	case strings.Contains(line, "unsuitable terminal"):
		hint = "; set TERM to a terminal that this host knows"
	case strings.Contains(line, "usage"), strings.Contains(line, "unknown"), strings.Contains(line, "invalid"),
		strings.HasPrefix(line, "-: "): // an old tmux looks for a file with the name -
		hint = "; " + tmuxNeeded
	}
	return fmt.Errorf("the program tmux: %.200s%s", line, hint)
}

// LabEnvironment returns the environment variables for a node in a tmux pane, each in the form -eNAME=VALUE.
func LabEnvironment(env settings.Env) []string {
	own := settings.EnvPrefix + "RUNTIME_DIR"
	dir, _, _ := env.RuntimeDir() // after an error, dir is empty, and the nodes report the error
	args := []string{"-e" + own + "=" + dir}
	for _, assignment := range env {
		name, _, _ := strings.Cut(assignment, "=")
		if name != own && strings.HasPrefix(name, settings.EnvPrefix) ||
			slices.Contains([]string{"HOME", "XDG_STATE_HOME", "NO_COLOR"}, name) {
			args = append(args, "-e"+assignment)
		}
	}
	slices.Sort(args)
	return args
}
