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
	"parking/node/core/wait"
	"parking/node/lab/fault"
	"parking/node/member"
	"parking/repl"
	"parking/repl/settings"
)

const (
	// labVariable numbers the panes of a lab from 1. It has no prefix PARKING_, because it is not a setting.
	labVariable = "IN_PARKING_LAB"
	// titleInterval is the interval at which ShowTitle checks the state of the node.
	titleInterval = 300 * time.Millisecond
	// unreachableLabel comes before the names of the nodes that a node cannot reach. A title with this text is red.
	unreachableLabel = "cannot reach"
)

// borderFormat returns the tmux format for the line above each pane of a lab. The line shows the node's name on the
// node's colour, then a flag with three coloured stripes, and then the rest of the title. The colours of the flag come
// from the digest of the node's list, so an audience sees from far away which nodes have the same list. In this format,
// #{s/PATTERN/NEW/:pane_title} returns the title after a replacement.
func borderFormat(names []string) string {
	const name = "#{s/ .*//:pane_title}"
	color := ""
	for _, n := range names {
		color += fmt.Sprintf("#{?#{==:%s,%s},%d,}", name, n, repl.NodeColor(n))
	}
	flag := ""
	for _, rgb := range []string{`\1\2\3`, `\3\4\1`, `\4\1\2`} { // each colour consists of three bytes of the digest
		flag += "#[bg=###{s/^[^ ]+ +(..)(..) (..)(..).*/" + rgb + "/:pane_title}]    "
	}
	return "#[bold]#[fg=colour231]#[bg=colour" + color + "] " + name + " #[default] " + flag + "#[default] " +
		"#{?#{m:*" + unreachableLabel + "*,#{pane_title}},#[bold]#[fg=colour231]#[bg=colour161] ,}#{s/^[^ ]+ *//:pane_title} #[default]"
}

// A Node tells what the title of its pane shows. A *node.Node is one.
type Node interface {
	Name() string
	Digest() crdt.Digest
	Spaces() lot.Spaces
	Members() []cluster.Member
	InForce() []fault.Fault
}

// ShowTitle shows the state of a node in the title of its pane, until the caller calls stop. Outside a lab, it does
// nothing.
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

// paneTitle returns a title such as "larry  3f9a c201  12 of 100 taken  cannot reach gary". The function
// borderFormat relies on this form.
func paneTitle(n Node) string {
	spaces := n.Spaces()
	title := fmt.Sprintf("%s  %s  %d of %d taken", n.Name(), n.Digest(), spaces.Taken, spaces.Total)
	if names := unreachableMembers(n); len(names) > 0 {
		title += "  " + unreachableLabel + " " + strings.Join(names, " ")
	}
	return title
}

// unreachableMembers returns the members that n considers as failed, and the members to which an injected fault cuts
// the link from n.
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

// MouseHint is a line of the greeting in the first pane of a lab.
const MouseHint = "Click a pane to switch to it. Scroll up for earlier output, and press q to return. " +
	"To select text, hold Shift and drag (Fn in Terminal.app, Option in iTerm2)."

// IsFirstPane reports whether this process runs in the first pane of a lab that has its own tmux server. Only this
// server has the settings of the mouse that MouseHint describes.
func IsFirstPane(env settings.Env, cluster string) bool {
	socket, _, _ := strings.Cut(env.Get("TMUX"), ",")
	return env.Get(labVariable) == "1" && filepath.Base(socket) == LabName(cluster)
}
