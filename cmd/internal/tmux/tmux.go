// Package tmux builds the window for "parking lab", with one node per tmux pane.
//
// [Lab.Open], the place to start reading, lays out the window by running the tmux client. Each node then publishes its
// state as its pane's title with [ShowTitle], and tmux renders that in the pane's border.
package tmux

import (
	"bytes"
	"context"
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

// A Lab is a tmux window with one node per pane. Inside tmux, it opens in the user's current server. Otherwise it gets
// a dedicated server, isolated from the user's other sessions.
type Lab struct {
	Tmux       string       // path of the tmux executable
	Name       string       // name of the window if InsideTmux, otherwise of the server and session
	InsideTmux bool         // use the current server; see IsInside
	Env        settings.Env // environment for every node
	Exe        string       // path of the parking executable
	Flags      []string     // flags for every node
}

// paneScript supervises the node in a pane. $0 is the node's name, $1 the pane's number, and the rest its command line.
// A clean exit closes the pane. After a failure it stays open, so that the user can read the error and restart the node.
const paneScript = `command unset $` + unsetVariable + ` ` + unsetVariable + ` 2>/dev/null
export ` + labVariable + `="$1"
shift
until printf '\033]2;%s\a' "$0"; "$@"; do
	code=$?
	stty sane 2>/dev/null
	printf '\033]2;%s  has exited\a' "$0"
	[ -x "$1" ] || printf '\n%s no longer exists ("go run" deletes it). Run "go build", quit this lab and start a new one.' "$1"
	printf '\n%s exited with code %s. Press Enter to restart or Ctrl-C to close the pane. ' "$0" "$code"
	read -r _ || exit
done`

// LabName returns the [Lab.Name] to use for a cluster.
func LabName(cluster string) string { return "parking-" + cluster }

// FirstNodeTimeout is how long [Lab.Open] waits for a node to come up before it carries on regardless. Tests without
// real nodes shorten it.
var FirstNodeTimeout = 3 * time.Second

// Open creates the window and starts the named nodes. It polls isRunning for the first node before starting the rest,
// so that they join it. If Open fails, or ctx is done during that wait, it closes the window.
func (l *Lab) Open(ctx context.Context, names []string, isRunning func(name string) bool) (err error) {
	window, firstPane, err := l.createWindow()
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_, _ = l.Run("", "kill-window", "-t", window)
		}
	}()
	env, err := l.environmentFlags(firstPane)
	if err != nil {
		return err
	}
	startNode := func(i int, command ...string) []string {
		shell := []string{"/bin/sh", "-c", paneScript, names[i], strconv.Itoa(i + 1)}
		node := []string{l.Exe, "node", "--sname", names[i]}
		return slices.Concat(command, directoryFlag(), env, shell, node, l.Flags)
	}
	commands := append(l.windowSetup(window, firstPane, names), startNode(0, "respawn-pane", "-k", "-t", firstPane))
	if _, err := l.Script(commands...); err != nil {
		return err
	}
	await := func(name string) {
		deadline := time.Now().Add(FirstNodeTimeout)
		for !isRunning(name) && time.Now().Before(deadline) && ctx.Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
	}
	await(names[0])
	if ctx.Err() != nil {
		return ctx.Err()
	}
	layout := "even-vertical"
	if len(names) > 3 {
		layout = "tiled"
	}
	commands = nil
	for i := 1; i < len(names); i++ {
		commands = append(commands,
			startNode(i, "split-window", "-t", window),
			[]string{"select-layout", "-t", window, layout}, // make room for the next pane
		)
	}
	commands = append(commands, []string{"select-pane", "-t", firstPane})
	_, err = l.Script(commands...)
	if err == nil && l.InsideTmux { // we are about to exit, at which point "go run" deletes the executable
		await(names[len(names)-1])
	}
	return err
}

// directoryFlag returns the flag that starts a pane in our working directory, if that is known.
func directoryFlag() []string {
	dir, err := os.Getwd()
	if err != nil {
		return nil
	}
	return []string{"-c", strings.ReplaceAll(dir, "#", "##")} // escape tmux's format character
}

// Restart kills whatever is running in pane and starts its node again.
func (l *Lab) Restart(pane string) error {
	env, err := l.environmentFlags(pane) // tmux remembers a pane's command but not its environment
	if err != nil {
		return err
	}
	_, err = l.Script(append([]string{"respawn-pane", "-k", "-t", pane}, env...))
	return err
}

// Attach connects this terminal to the lab's dedicated server until the user detaches, the last pane closes, or ctx is
// done. It leaves the nodes running, unless tmux fails without ever having displayed the lab.
//
// While attached, onExit holds a function that restores the terminal, in case the program must exit abruptly.
func (l *Lab) Attach(ctx context.Context, onExit *atomic.Pointer[func()]) error {
	cmd := exec.CommandContext(ctx, l.Tmux, "-L", l.Name, "attach-session", "-t", l.Name)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // lets tmux restore the terminal
	cmd.WaitDelay = 2 * time.Second
	modes, err := term.GetState(int(os.Stdin.Fd()))
	if err != nil {
		return err
	}
	err = cmd.Start()
	switch {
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

// IsOpen reports whether the lab's dedicated server is running and has a session.
func (l *Lab) IsOpen() bool {
	_, err := l.Run("", "has-session")
	return err == nil
}
