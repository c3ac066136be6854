package host

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/kballard/go-shellquote"
	"golang.org/x/term"

	"parking/cmd/internal/tmux"
	"parking/repl/console"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// RunLab starts the named nodes in tmux, where they outlive this process. If it is called outside tmux, it also attaches
// to them, and returns when the user detaches or the nodes exit. While attached, onExit holds a function that restores
// the terminal.
func RunLab(ctx context.Context, s *settings.Settings, names, flags []string, onExit *atomic.Pointer[func()]) error {
	path, err := exec.LookPath("tmux")
	if err != nil {
		const why = `lab needs tmux, which is not installed (try "apt-get install tmux" or "brew install tmux")`
		return printStartCommands(s, why, names, flags)
	}
	if !term.IsTerminal(int(os.Stdin.Fd())) || !term.IsTerminal(int(os.Stdout.Fd())) {
		for i, f := range flags { // mask the cookie, since the output may be logged
			if strings.HasPrefix(f, "--cookie=") {
				flags[i] = "--cookie=" + settings.MaskedCookie
			}
		}
		return printStartCommands(s, "lab needs a terminal", names, flags)
	}
	l := &tmux.Lab{
		Tmux:       path,
		Name:       tmux.LabName(s.Cluster),
		Env:        s.Env,
		Flags:      flags,
		InsideTmux: tmux.IsInside(path, s.Env),
	}
	toAttach := "tmux -L " + l.Name + " attach"
	toEnd := "tmux -L " + l.Name + " kill-server"
	if !l.InsideTmux && l.IsOpen() {
		return fmt.Errorf(`a lab is already open for cluster %s; run "%s" to return to it, or "%s" to stop it`, s.Cluster, toAttach, toEnd)
	}
	_, keys, err := openCookie(s, func(text string) { fmt.Fprintln(os.Stderr, text) })
	if err != nil {
		return err
	}
	isRunning := func(name string) bool {
		nodes, _ := RunningNodes(s.Env) // the lab's nodes will report the error
		id := rundir.ID{Name: name, Cluster: s.Cluster, Fingerprint: keys.Fingerprint()}
		return slices.ContainsFunc(nodes, func(n rundir.LiveNode) bool { return n.ID == id })
	}
	if i := slices.IndexFunc(names, isRunning); i >= 0 {
		attach := s.ProgramName() + " attach " + names[i]
		if _, err := FindNode(s.Env, names[i], ""); err != nil { // the name alone is ambiguous
			attach += " --cluster " + s.Cluster
		}
		return fmt.Errorf("%s is already running in cluster %s; to open a prompt on it, run: %s", names[i], s.Cluster, attach)
	}
	if l.Exe, err = os.Executable(); err != nil {
		return err
	}
	if err := l.Open(ctx, names, isRunning); err != nil {
		return err
	}
	if l.InsideTmux {
		fmt.Fprintf(os.Stderr, "started %s in tmux window %s\n", strings.Join(names, ", "), l.Name)
		if option := l.EndingOption(); option != "" {
			fmt.Fprintf(os.Stderr, "detaching will stop the nodes because the tmux option %s is on; "+
				"start the lab outside tmux to keep them running\n", option)
		}
		return nil
	}
	if err := l.Attach(ctx, onExit); err != nil {
		return err
	}
	if l.IsOpen() {
		fmt.Fprintf(os.Stderr, "the nodes are still running; use %q to return to them, or %q to stop them\n", toAttach, toEnd)
	}
	return nil
}

// printStartCommands explains why the lab can't start, and how to start the same nodes by hand.
func printStartCommands(s *settings.Settings, why string, names, flags []string) error {
	fmt.Fprintf(os.Stderr, "parking: %s; to start the nodes by hand, run each command in its own terminal:\n", why)
	for _, name := range names {
		fmt.Fprintf(os.Stderr, "  %s %s\n", s.ProgramName(), shellquote.Join(append([]string{"--sname", name}, flags...)...))
	}
	return console.ErrReported
}
