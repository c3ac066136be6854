package host

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"parking/cmd/internal/tmux"
	"parking/lot"
	"parking/node"
	"parking/node/core/cluster"
	"parking/node/member"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/settings"
)

// restart implements the "restart" command. It can only restart another node in the same tmux lab, by stopping it and
// rerunning it in its pane. For any other node, the error tells the user how to do it by hand.
func (h *Node) restart(ctx context.Context, name string) error {
	l, panes, err := h.findLab()
	if err != nil {
		return err
	}
	pane := panes[name]
	if pane == "" {
		return h.startError(ctx, name)
	}
	if program := os.Args[0]; !isProgram(program) { // every pane of the lab runs this path
		return lot.Refuse(lot.Refused, "cannot restart %s: %s is gone, as after go run; use go build, quit this lab and start a new one",
			name, program)
	}
	if name == h.Name() {
		return lot.Refuse(lot.Refused,
			`%s does not restart itself; type "restart %[1]s" at another node, or "kill-node" and Enter here`, name)
	}
	if err := h.stopNeighbour(ctx, name); err != nil {
		return err
	}
	return l.Restart(pane)
}

// findLab returns the tmux lab that this node runs in, and its pane IDs by node name. Outside a lab, both are nil.
func (h *Node) findLab() (*tmux.Lab, map[string]string, error) {
	env := h.settings.Env
	ownPane := env.Get("TMUX_PANE")
	isInsideTmux := ownPane != "" && env.Get("TMUX") != ""
	path, err := exec.LookPath("tmux")
	if !isInsideTmux || err != nil {
		return nil, nil, nil
	}
	l := &tmux.Lab{Tmux: path, InsideTmux: true, Env: env}
	list, err := l.Run("", "list-panes", "-t", ownPane, "-F", "#{pane_id} #{pane_pid} #{pane_title}")
	if err != nil && tmux.StartedByLab(env) { // for any other node, TMUX may just be stale
		return nil, nil, err
	}
	panes := map[string]string{}
	isLab := false
	for line := range strings.Lines(list) {
		f := strings.Fields(line) // the title begins with the node's name
		if len(f) < 3 {
			continue
		}
		pane, pid, name := f[0], f[1], f[2]
		// Every program in a pane inherits TMUX_PANE, so also check that the pane's shell is this process's parent.
		if pane == ownPane && pid == strconv.Itoa(os.Getppid()) && name == h.Name() {
			isLab = true
		}
		panes[name] = pane
	}
	if !isLab {
		return nil, nil, nil
	}
	return l, panes, nil
}

func (h *Node) isInLab() bool {
	l, _, _ := h.findLab()
	return l != nil
}

// stopNeighbour sends SIGTERM to the named local node, and waits up to 8 seconds for it to exit.
func (h *Node) stopNeighbour(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, 8*time.Second)
	defer cancel()
	signalled := 0
	for ctx.Err() == nil {
		neighbours, err := h.directory.Neighbours()
		if err != nil {
			return err
		}
		i := slices.IndexFunc(neighbours, func(n cluster.Neighbour) bool { return n.Name == name })
		if i < 0 {
			return nil
		}
		if pid := neighbours[i].PID; pid != signalled {
			signalled = pid
			if err := syscall.Kill(pid, syscall.SIGTERM); err == nil {
				_ = syscall.Kill(pid, syscall.SIGCONT) // a paused process cannot handle SIGTERM
			}
		}
		wait.For(ctx, 10*time.Millisecond)
	}
	return fmt.Errorf(`%s was told to leave and still runs; "kill-node %s" ends it at once`, name, name)
}

// startError returns the error for restarting a node outside the lab. For a node other than this one, it includes the
// shell command to run.
func (h *Node) startError(ctx context.Context, name string) error {
	if name == h.Name() {
		return lot.Refuse(lot.Refused, `%s does not restart itself; type "quit", and start it again as before`, name)
	}
	e := &repl.StartError{Why: fmt.Sprintf("%s was not started by the lab of %s", name, h.Name())}
	if slices.Contains(OtherMembers(h.Node), name) {
		e.Why += "; end it where it runs"
	}
	current, err := h.Cookie(ctx)
	if err != nil {
		return err
	}
	s := *h.settings
	secret := h.settings.Cookie
	switch {
	case s.UsesCookieSetting() && current.Fingerprint != h.fingerprint: // a rotation has replaced the cookie
		s.Sources = maps.Clone(s.Sources)
		secret = settings.MaskedCookie
		s.Sources["cookie"] = "flag --cookie"
		e.Note = "with the new cookie for " + settings.MaskedCookie
	case s.UsesCookieSetting() && s.OnCommandLine("cookie"):
		e.Note = "with the cookie of " + h.Name() + " for " + settings.MaskedCookie
	case s.UsesCookieSetting() && s.SourceKind("cookie") == "env":
		e.Note = "where " + settings.EnvVariable("cookie") + " is set"
	}
	e.Line = s.StartCommand(name, secret, h.Addr())
	e.Masked = s.StartCommand(name, settings.MaskedCookie, h.Addr())
	return e
}

// OtherMembers returns the names of all live members except this node.
func OtherMembers(n *node.Node) (names []string) {
	for _, m := range n.Members() {
		if m.Status == member.Alive && !m.Self {
			names = append(names, m.Name)
		}
	}
	return names
}
