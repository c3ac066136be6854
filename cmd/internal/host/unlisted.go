package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kballard/go-shellquote"

	"parking/node/wait"
	"parking/repl/rundir"
	"parking/repl/settings"
)

const runtimeDirVariable = settings.EnvPrefix + "RUNTIME_DIR"

// explainUnlisted looks for a running node that the runtime directory doesn't list, and says how to reach it. It returns
// "" if it finds none.
func explainUnlisted(env settings.Env, want rundir.ID) string {
	if why := explainHidden(env, want); why != "" || env.Get(runtimeDirVariable) != "" {
		return why
	}
	own, _, _ := env.RuntimeDir()
	for _, dir := range demoDirs(env) {
		if nodes := peekAtOthers(dir, want); len(nodes) > 0 && dir != own {
			return fmt.Sprintf("%s is running, but has a runtime directory of its own, like all nodes of a demo; "+
				"to get a prompt on it, run: %s=%s %s attach %[1]s",
				nodes[0].Name, runtimeDirVariable, shellquote.Join(dir), env.ProgramName())
		}
	}
	return ""
}

func peekAtOthers(dir string, want rundir.ID) []rundir.LiveNode {
	return filter(rundir.Peek(dir), func(e rundir.LiveNode) bool { return want.Matches(e) && e.PID != os.Getpid() })
}

// explainHidden is like explainUnlisted, but ignores the nodes of demos.
func explainHidden(env settings.Env, want rundir.ID) string {
	own, _, _ := env.RuntimeDir()
	usual := []string{own}
	if env.Get(runtimeDirVariable) == "" { // an explicit directory asks for isolation
		usual = append(usual, rundir.UsualDirs(env.Get("XDG_RUNTIME_DIR"))...)
	}
	for _, dir := range usual {
		if nodes := peekAtOthers(dir, want); len(nodes) > 0 && dir != own {
			return fmt.Sprintf("%s is running, but uses another runtime directory; to reach it, start parking with %s=%s",
				nodes[0].Name, runtimeDirVariable, shellquote.Join(dir))
		}
		if names := rundir.Unregistered(dir, want); len(names) > 0 {
			when := "within ten seconds"
			if _, err := os.Stat(filepath.Dir(dir)); err != nil {
				when = "when you log in again"
			} else if strings.HasPrefix(dir, "/tmp/parking-") {
				when += " (but a service with a private /tmp needs a " + runtimeDirVariable + " outside it)"
			}
			return fmt.Sprintf("a node called %s is running, but its files are missing from %s; unless it is paused, it restores them %s",
				names[0], dir, when)
		}
	}
	return ""
}

// demoDirs returns the directories that process.Open may have created.
func demoDirs(env settings.Env) (dirs []string) {
	for _, temp := range slices.Compact([]string{env.Get("TMPDIR"), "/tmp"}) {
		files, _ := os.ReadDir(temp)
		for _, f := range files {
			if strings.HasPrefix(f.Name(), "parking-") {
				dirs = append(dirs, filepath.Join(temp, f.Name()))
			}
		}
	}
	return dirs
}

// whereLooked returns a suffix for "no node is running" errors that names the runtime directory, unless the user set it.
func whereLooked(env settings.Env) string {
	if env.Get(runtimeDirVariable) != "" {
		return ""
	}
	dir, _, _ := env.RuntimeDir()
	return fmt.Sprintf(" (looked in %s; set %s to look elsewhere)", dir, runtimeDirVariable)
}

// noteUnlisted is called when the node starts a new lot. It warns if the user probably meant to join a running node that
// the runtime directory doesn't list. The caller must hold d.mu.
func (d *directory) noteUnlisted() {
	anyPeer := rundir.ID{Cluster: d.ownID.Cluster, Fingerprint: d.ownID.Fingerprint}
	if why := explainUnlisted(d.env, anyPeer); why != "" {
		// Prefer to report a node that has the same name as this one.
		d.note("note: this node found nobody to join: " + cmp.Or(explainUnlisted(d.env, d.ownID), why))
	}
}

const (
	refreshInterval = 10 * time.Second
	restoreInterval = time.Second // short, so that the node is back before a user who has just logged in looks for it
)

// refreshFiles recreates the node's files in the runtime directory if they disappear, until ctx is done. Other processes
// need them to find the node, and the system may delete them on logout or when it cleans temporary directories.
func (h *Node) refreshFiles(ctx context.Context) {
	var last error
	interval := refreshInterval
	for wait.For(ctx, interval) {
		restored, err := h.directory.Refresh(h.socket.Renew)
		isHidden := errors.Is(err, rundir.ErrNameTaken)
		hasRecovered := err == nil && last != nil
		switch {
		case isHidden && !errors.Is(last, rundir.ErrNameTaken):
			h.Events().Notice("this node (process %d) is hidden: its files in the runtime directory were removed, and a newer %s has "+
				"taken its place; stop that one, which parking attach %[2]s now reaches, and this node can be found again",
				os.Getpid(), h.Name())
		case err != nil && last == nil:
			h.log.Warn("this node cannot be found on this host: its files in the runtime directory are gone", "err", err)
		case restored || hasRecovered:
			h.log.Info("this node's files are back in the runtime directory; somebody had removed them")
		}
		last = err
		interval = refreshInterval
		if err != nil {
			interval = restoreInterval
		}
	}
}
