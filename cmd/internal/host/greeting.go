package host

import (
	"fmt"
	"net/netip"
	"os"
	"strings"

	"golang.org/x/term"

	"parking/cmd/internal/tmux"
	"parking/node/core/join"
	"parking/node/disk"
	"parking/repl"
	"parking/repl/console"
	"parking/repl/settings"
)

// GreetingText returns the startup banner, which lists the node, its peers and the gates. On a terminal it also suggests
// what to do next.
func GreetingText(h *Node, s *settings.Settings) string {
	n := h.Internals
	width := 0
	if s.Interactive() {
		width, _ = console.WindowSize()
	}
	lines := []string{repl.Line(width, "parking "+h.Version, n.Name()+" "+n.Addr(), "cluster "+n.Cluster(), "ledger "+n.LedgerKind())}
	joined := OtherMembers(h.Node)
	if len(joined) > 0 {
		lines = append(lines, "joined "+abbreviateNames(joined))
	}
	lines = append(lines, repl.GatesLine(n))
	addCommand := func(hint, command string) {
		separator := " "
		if width > 0 && len(hint)+1+len(command) > width {
			separator = "\n  "
		}
		lines = append(lines, hint+separator+command)
	}
	switch {
	case h.pageAddress == "":
	case s.Interactive() && !s.IsSet("ui"): // the address contains the key, and this screen may be projected
		lines = append(lines, `Type "ui" to get the live page's address.`)
	case !s.Interactive() && !term.IsTerminal(int(os.Stderr.Fd())): // the greeting is going to a log
		lines = append(lines, `Run "parking ui `+n.Name()+`" to get the live page's address.`)
	default:
		lines = append(lines, "live page "+h.pageAddress)
		if s.Interactive() {
			lines = append(lines, "  This link controls every node, so keep it off shared screens.")
		}
	}
	if at, err := netip.ParseAddrPort(n.Addr()); err == nil && !at.Addr().IsLoopback() {
		addCommand(s.Invitation(at))
	}
	if s.Interactive() {
		// On a network, another machine may take the suggested name before the command is run. Let the new node pick its
		// own there, unless it would inherit this node's name from a file or the environment.
		var name, addr string
		wouldInheritName := s.IsSet("sname") && !s.OnCommandLine("sname")
		if h.Address.ip.IsLoopback() || wouldInheritName {
			parent, _ := s.Expand(s.Data) // openData has reported the error
			name = join.SuggestName(n.View, disk.Lots(parent), disk.ForeignLots(parent, s.Cluster, s.Ledger)...)
		}
		if !s.JoinLocal {
			addr = n.Addr()
		}
		addCommand(`Type "help" for commands. To add a node, run:`, s.StartCommand(name, s.Cookie, addr))
		if tmux.IsFirstPane(s.Env, s.Cluster) {
			lines = append(lines, repl.Wrap(tmux.MouseHint, 2, width))
		}
	}
	return strings.Join(lines, "\n")
}

// abbreviateNames lists up to eight names and counts the rest.
func abbreviateNames(names []string) string {
	if more := len(names) - 8; more > 0 {
		return strings.Join(names[:8], " ") + fmt.Sprintf(" and %d more", more)
	}
	return strings.Join(names, " ")
}
