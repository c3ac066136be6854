package tmux

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node/core/cluster"
	"parking/node/lab/fault"
	"parking/node/member"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/settings"
)

const (
	// labVariable holds a pane's number, starting at 1. It avoids the PARKING_ prefix, which is for settings.
	labVariable = "IN_PARKING_LAB"
	// titleInterval is how often ShowTitle polls the node.
	titleInterval = 300 * time.Millisecond
	// unreachableLabel introduces the unreachable peers in a title. borderFormat looks for it to turn the title red.
	unreachableLabel = "cannot reach"
)

// borderFormat returns the pane-border-format, which shows the node's name in its colour, a three-striped flag, and the
// rest of the pane's title. The stripes are derived from the replica's digest, so an audience can tell at a glance
// which nodes are in sync.
//
// The format picks the title apart with tmux's regexp substitution, #{s/PATTERN/NEW/:pane_title}.
func borderFormat(names []string) string {
	const name = "#{s/ .*//:pane_title}"
	color := ""
	for _, n := range names {
		color += fmt.Sprintf("#{?#{==:%s,%s},%d,}", name, n, repl.NodeColor(n))
	}
	flag := ""
	for _, rgb := range []string{`\1\2\3`, `\3\4\1`, `\4\1\2`} { // three of the title's four digest bytes make an RGB colour
		flag += "#[bg=###{s/^[^ ]+ +(..)(..) (..)(..).*/" + rgb + "/:pane_title}]    "
	}
	return "#[bold]#[fg=colour231]#[bg=colour" + color + "] " + name + " #[default] " + flag + "#[default] " +
		"#{?#{m:*" + unreachableLabel + "*,#{pane_title}},#[bold]#[fg=colour231]#[bg=colour161] ,}#{s/^[^ ]+ *//:pane_title} #[default]"
}

// Node is the subset of *node.Node that a pane's title needs.
type Node interface {
	Name() string
	Digest() crdt.Digest
	Spaces() lot.Spaces
	Members() []cluster.Member
	InForce() []fault.Fault
}

// ShowTitle keeps the pane's title up to date with n's state by writing escape sequences to the given terminal, until
// stop is called. It does nothing outside a lab.
func ShowTitle(env settings.Env, n Node, to io.Writer) (stop func()) {
	if !StartedByLab(env) {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	var writing sync.WaitGroup
	writing.Go(func() {
		shown := ""
		for {
			if title := paneTitle(n); title != shown {
				shown = title
				fmt.Fprintf(to, "\x1b]2;%s\a", title)
			}
			if !wait.For(ctx, titleInterval) {
				return
			}
		}
	})
	return func() {
		cancel()
		writing.Wait()
	}
}

// paneTitle returns a title such as "larry  3f9a c201  12 of 100 taken  cannot reach gary". Keep the layout in step with
// borderFormat, which parses it.
func paneTitle(n Node) string {
	spaces := n.Spaces()
	title := fmt.Sprintf("%s  %s  %d of %d taken", n.Name(), n.Digest(), spaces.Taken, spaces.Total)
	if names := unreachableMembers(n); len(names) > 0 {
		title += "  " + unreachableLabel + " " + strings.Join(names, " ")
	}
	return title
}

// unreachableMembers returns the peers that n has marked as failed or can't send to because of an injected cut.
func unreachableMembers(n Node) (names []string) {
	for _, m := range n.Members() {
		if m.Status == member.Failed {
			names = append(names, m.Name)
		}
	}
	for _, f := range n.InForce() {
		for _, link := range f.Cut() {
			if to, ok := strings.CutPrefix(link, n.Name()+">"); ok {
				names = append(names, to)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// MouseHint is added to a node's greeting if [IsFirstPane] is true.
const MouseHint = "Click a pane to switch to it. Scroll up for earlier output, and press q to return. " +
	"To select text, hold Shift and drag (Fn in Terminal.app, Option in iTerm2)."

// IsFirstPane reports whether env belongs to the first pane of a lab with a dedicated server. In the user's own server,
// the lab doesn't enable the mouse, so [MouseHint] wouldn't apply.
func IsFirstPane(env settings.Env, cluster string) bool {
	socket, _, _ := strings.Cut(env.Get("TMUX"), ",")
	return env.Get(labVariable) == "1" && filepath.Base(socket) == LabName(cluster)
}
