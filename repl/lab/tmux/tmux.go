// Package tmux shows several nodes in one window of the program tmux, each in a pane of its own.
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

// A Lab is a tmux window with a node in each pane. If the user runs parking lab inside tmux, the window belongs to the
// same tmux server. Otherwise the lab starts a separate server, which does not affect the user's other sessions.
type Lab struct {
	Tmux       string       // path of the tmux program
	Name       string       // name of the window; outside tmux, name of the tmux server and its session
	InsideTmux bool         // whether the user runs parking lab inside tmux
	Env        settings.Env // the environment of every node
	Exe        string       // path of the parking program
	Flags      []string     // flags for every node
}

// paneScript is the shell script that runs in each pane. It sets the title of the pane to the node's name, and the node
// adds its state. The pane closes if the node leaves without an error. After an error the pane stays open, so that the
// user can read the error and start the node again.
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

// LabName returns the name of a lab's window. If the lab has its own tmux server, the server has the same name.
func LabName(cluster string) string { return "parking-" + cluster }

// FirstNodeTimeout limits how long Open waits until the first node runs. Tests without nodes shorten it.
var FirstNodeTimeout = 3 * time.Second

// Open creates the window and starts the first node. It waits until isRunning reports that this node runs, and then
// starts the other nodes, which join it. If an error occurs or ctx ends, Open closes the window.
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
	if err == nil && l.InsideTmux { // this process is about to exit, and go run then deletes the program
		await(names[len(names)-1])
	}
	return err
}

// directoryFlag returns the flag with which a pane starts in the working directory of this process.
func directoryFlag() []string {
	dir, err := os.Getwd()
	if err != nil {
		return nil
	}
	return []string{"-c", strings.ReplaceAll(dir, "#", "##")} // ## stands for one #
}

// Restart ends what runs in a pane of the lab, and starts the pane's node again.
func (l *Lab) Restart(pane string) error {
	env, err := l.environmentFlags(pane) // tmux remembers the command of a pane, but not its variables
	if err != nil {
		return err
	}
	_, err = l.Script(append([]string{"respawn-pane", "-k", "-t", pane}, env...))
	return err
}

// Attach shows the lab in this terminal until the user detaches the terminal, all nodes have left, or ctx ends. The
// nodes keep running after Attach has returned. But if tmux cannot show the lab at all, Attach ends the nodes. While
// Attach runs, onExit has a function that restores the terminal.
func (l *Lab) Attach(ctx context.Context, onExit *atomic.Pointer[func()]) error {
	cmd := exec.CommandContext(ctx, l.Tmux, "-L", l.Name, "attach-session", "-t", l.Name)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // tmux then restores the terminal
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

// IsOpen reports whether the separate tmux server of the lab runs.
func (l *Lab) IsOpen() bool {
	_, err := l.Run("", "has-session")
	return err == nil
}
