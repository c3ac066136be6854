package repl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"parking/node"
	"parking/node/lab/fault"
	"parking/node/member"
)

// suggestLastWord is the root completer. It completes a command name or delegates to that command's completer.
func suggestLastWord(c completionRequest) []candidate {
	if len(c.args) == 0 {
		return suggestCommands(c)
	}
	cmd, err := findCommand(c.args[0])
	if err != nil || cmd.suggest == nil {
		return nil
	}
	c.args = c.args[1:]
	return cmd.suggest(c)
}

// argumentCompleter combines one completer per positional argument. Pass nil to skip a position.
func argumentCompleter(completers ...completer) completer {
	return func(c completionRequest) []candidate {
		n := len(c.args)
		if n >= len(completers) || completers[n] == nil {
			return nil
		}
		c.args = nil
		return completers[n](c)
	}
}

// A choice is a keyword that a command accepts, such as "enter" in "gate 1 enter".
type choice struct {
	word, description string
	argCompleters     []completer // for the arguments that follow it
}

// choiceCompleter completes a keyword and then that keyword's arguments.
func choiceCompleter(choices ...choice) completer {
	return func(c completionRequest) (out []candidate) {
		for _, o := range choices {
			if len(c.args) == 0 {
				out = append(out, candidate{word: o.word, description: o.description})
			} else if o.word == c.args[0] {
				c.args = c.args[1:]
				return argumentCompleter(o.argCompleters...)(c)
			}
		}
		return out
	}
}

func suggestCommands(completionRequest) (out []candidate) {
	for _, cmd := range commands {
		for _, name := range cmd.names() {
			out = append(out, candidate{word: name, description: cmd.Help})
		}
	}
	return out
}

// suggestPlates searches for both the NFC and NFD forms of the word, since a plate may be stored in either.
func suggestPlates(c completionRequest) (out []candidate) {
	composed, decomposed := norm.NFC.String(c.word), norm.NFD.String(c.word)
	const limit = 10 * maxSuggestions // with more matches than this, the menu shows a sample instead of the first ones
	reading := c.node.Read()
	found := reading.Search(composed, limit)
	if decomposed != composed {
		found = append(found, reading.Search(decomposed, limit)...)
	}
	now := time.Now()
	for _, p := range found {
		if v, in := c.node.Vehicle(p); in {
			about := fmt.Sprintf("gate %d, %s, %s", v.Gate, v.Node, formatClockTime(v.Since, now))
			out = append(out, candidate{word: string(p), description: about})
		}
	}
	return out
}

func memberCompleter(include func(node.Member) bool) completer {
	return func(c completionRequest) (out []candidate) {
		for _, m := range c.node.Members() {
			about := string(m.Status)
			if m.Self {
				about = "this node"
			}
			if include(m) {
				out = append(out, candidate{word: m.Name, description: about})
			}
		}
		return out
	}
}

var (
	suggestAliveNodes = memberCompleter(func(m node.Member) bool { return m.Status == member.Alive })
	suggestKnownNodes = memberCompleter(func(m node.Member) bool { return m.Status != member.Left })
	suggestOtherNodes = memberCompleter(func(m node.Member) bool { return m.Status != member.Left && !m.Self })
)

func suggestGates(c completionRequest) (out []candidate) {
	for _, g := range c.node.GateStates() {
		about := g.State()
		if len(g.Owners) > 0 {
			about += " on " + strings.Join(g.Owners, " ")
		}
		out = append(out, candidate{word: strconv.Itoa(int(g.Gate)), description: about})
	}
	return out
}

func suggestGateArguments(c completionRequest) []candidate {
	if len(c.args) == 0 {
		return suggestGates(c)
	}
	c.args = c.args[1:]
	return choiceCompleter(
		choice{"enter", "let a vehicle in, if there is room", nil},
		choice{"exit", "let a vehicle out", []completer{suggestPlates}},
		choice{"crash", "make the gate's process panic", nil},
		choice{"move", "hand the gate over to a node", []completer{suggestAliveNodes}},
	)(c)
}

func suggestSetting(c completionRequest) []candidate {
	return []candidate{
		{word: "spaces", description: fmt.Sprintf("currently %d", c.node.Spaces().Total)},
		{word: "gates", description: fmt.Sprintf("currently %d", c.node.Gates())},
		{word: "ack", description: "how many other nodes must confirm this terminal's changes"},
	}
}

func suggestRead(c completionRequest) (out []candidate) {
	followsOtherArg := len(c.args) == 1 && c.args[0] != limitOption
	if len(c.args) == 0 || followsOtherArg {
		out = append(out, candidate{word: limitOption, description: "show at most N vehicles", isSyntax: true})
	}
	if c.node.LedgerKind() == node.RaftLedger && !slices.Contains(c.args, staleOption) {
		out = append(out, candidate{word: staleOption, description: "show this node's copy without asking a majority", isSyntax: true})
	}
	if len(c.args) == 0 {
		out = append(out, suggestPlates(c)...)
	}
	return out
}

var suggestCondition = choiceCompleter(
	choice{"converged", "until all live nodes have the same digest",
		[]completer{suggestAliveCount, choiceCompleter(choice{"nodes", "until N nodes are alive and have the same lot", nil})}},
	choice{"members", "until exactly N nodes are alive", []completer{suggestAliveCount}},
	choice{"gates", "until every gate has one owner that answers",
		[]completer{suggestAliveCount, choiceCompleter(choice{"nodes", "until the gates are spread over N nodes", nil})}},
	choice{"vehicle", "until this node sees a vehicle in the lot", []completer{suggestPlates}},
	choice{"no", "until a vehicle is gone: await no vehicle PLATE",
		[]completer{choiceCompleter(choice{"vehicle", "until this node sees that the vehicle is gone", nil}), suggestPlates}},
)

func suggestAliveCount(c completionRequest) []candidate {
	n := len(membersWith(c.node, member.Alive))
	return []candidate{{word: strconv.Itoa(n), description: Count(n, "node") + " alive now"}}
}

var suggestCookie = choiceCompleter(
	choice{word: "rotate", description: "give the whole cluster a new cookie"},
	choice{word: "accept", description: "update this node after it missed a rotation"},
)

func suggestWatch(c completionRequest) []candidate {
	if len(c.args) > 0 {
		if _, err := parseDuration(c.args[0]); err == nil {
			c.args = c.args[1:]
		}
	}
	return suggestLastWord(c)
}

// suggestPartition offers the nodes not yet listed and, once a side has a node, "|" and --keep.
func suggestPartition(c completionRequest) (out []candidate) {
	for _, n := range suggestKnownNodes(c) {
		if !slices.Contains(c.args, n.word) {
			out = append(out, n)
		}
	}
	if len(c.args) > 0 && c.args[len(c.args)-1] != "|" {
		out = append(out, candidate{word: "|", description: "start the next side of the partition"})
		out = append(out, suggestKeep(c)...)
	}
	return out
}

func suggestKeep(c completionRequest) []candidate {
	if slices.Contains(c.args, fault.KeepOption) {
		return nil
	}
	return []candidate{{word: fault.KeepOption, description: "keep the fault when a node is killed or restarted", isSyntax: true}}
}

func suggestLink(c completionRequest) (out []candidate) {
	if len(c.args) == 0 {
		return suggestLinkNames(c)
	}
	used := c.args[1:]
	previous := ""
	if len(used) > 0 {
		previous = used[len(used)-1]
	}
	if previous == "drop" && c.node.LedgerKind() != node.RaftLedger {
		return []candidate{{word: "pushes", description: "drop only pushed changes; pulls still work"}}
	}
	effects := []candidate{
		{word: "drop", description: "lose a percentage of packets, such as 30%"},
		{word: "delay", description: "delay all traffic by a duration, such as 200ms"},
		{word: "jitter", description: "vary the delay by up to a duration, such as 50ms"},
		{word: "dup", description: "duplicate a percentage of packets, such as 5%"},
		{word: "cut", description: "block all traffic"},
	}
	for _, e := range effects {
		if !slices.Contains(used, e.word) {
			out = append(out, e)
		} else if e.word != "cut" && e.word == previous {
			return nil // this effect's value comes next
		}
	}
	if len(used) > 0 {
		out = append(out, suggestKeep(c)...)
	}
	return out
}

func suggestHeal(c completionRequest) []candidate {
	if strings.Contains(c.word, ">") {
		return suggestLinkNames(c)
	}
	return suggestKnownNodes(c)
}

// suggestLinkNames suggests "larry>" and "larry<>" for an empty word, and "larry>gary" for the word "larry>".
func suggestLinkNames(c completionRequest) (out []candidate) {
	all := suggestKnownNodes(c)
	if len(all) > 2 { // between two nodes, a wildcard saves nothing
		all = append(all, candidate{word: fault.Any, description: "all nodes"})
	}
	from, _, hasArrow := strings.Cut(c.word, ">")
	arrow := ">"
	if one, both := strings.CutSuffix(from, "<"); both {
		from = one
		arrow = "<>"
	}
	isFromKnown := slices.ContainsFunc(all, func(n candidate) bool { return n.word == from })
	for _, a := range all {
		switch {
		case !hasArrow && a.word == fault.Any:
			out = append(out, candidate{word: fault.Any, description: "every link", isSyntax: true})
		case !hasArrow && len(all) > 1:
			out = append(out,
				candidate{word: a.word + ">", description: "traffic from " + a.word, isPartial: true},
				candidate{word: a.word + "<>", description: "both directions", isPartial: true})
		case hasArrow && isFromKnown && a.word != from:
			out = append(out, candidate{word: from + arrow + a.word, description: a.description, isSyntax: true})
		}
	}
	return out
}
