package repl

import (
	"parking/lot"
	"parking/node"
	"parking/node/member"
	"parking/repl/spelling"
)

var setCommand = &Command{
	Name:    "set",
	Args:    "spaces N | gates N | ack N",
	Help:    "set spaces, gates or acks",
	Example: "set spaces 120",
	More: "ack N applies only to this terminal: a command that changes the lot then waits until N other nodes have the " +
		"change. It is only for --ledger crdt.",
	group:         manageLot,
	minArgs:       2,
	maxArgs:       2,
	suggest:       argumentCompleter(suggestSetting),
	run:           changeSetting,
	runAtTerminal: setAtTerminal,
}

// changeSetting is the node side of "set", for the cluster-wide settings.
func changeSetting(c *call) (answer, error) {
	name := c.Args[0]
	change, limit := c.node.SetSpaces, lot.MaxSpaces
	switch name {
	case "spaces":
	case "gates":
		change, limit = c.node.SetGates, lot.MaxGates
	case "ack": // typed on a live page, which has no Shell to remember it
		return answer{}, lot.Refuse(lot.Usage, `"set ack" works only at a prompt in a terminal; or start the node with --ack N`)
	default:
		return answer{}, unknownSettingError(name)
	}
	v, err := parseNumber(c.Args[1], "the number of "+name)
	if lot.CodeOf(err) == lot.Range {
		err = lot.Refuse(lot.Range, "%s %.40s: a lot has 1 to %d %s", name, c.Args[1], limit, name)
	}
	if err == nil {
		err = change(c.ctx, v)
	}
	if over := c.node.Spaces().Over(); err == nil && over > 0 && name == "spaces" {
		c.printRemark("warning: the lot is over capacity by %d; parked vehicles can stay", over)
	}
	return c.answerOK(err, "%s %d, for all nodes", name, v)
}

var settingNames = []string{"spaces", "gates", "ack"}

func unknownSettingError(name string) error {
	return lot.Refuse(lot.Usage, "unknown setting %.40s; %s", spelling.Printable(name),
		spelling.DidYouMean(name, settingNames, `try "set spaces N", "set gates N" or "set ack N"`))
}

// setAtTerminal handles "set ack", which is per terminal, and forwards other settings to the node.
func setAtTerminal(c *call) (answer, error) {
	s := c.shell
	if c.Args[0] != "ack" {
		return answer{}, s.Session.Exec(c.ctx, c.CommandLine, s.Options, s.Out, s.Remarks)
	}
	n, err := parseNumber(c.Args[1], "ack")
	if err == nil {
		err = node.CheckAck(n)
	}
	if err != nil {
		return answer{}, err
	}
	var status struct{ Ledger string }
	_ = c.query("status", &status) // best effort: the next command will report an unreachable node
	isRaft := status.Ledger == node.RaftLedger
	if isRaft && n > 0 {
		return answer{}, lot.Refuse(lot.Usage,
			`"set ack" is only for --ledger crdt; with raft, a majority of the nodes confirms each write, so leave it out`)
	}
	s.Options.Ack = &n
	switch {
	case isRaft:
		return c.answerOK(nil, "writes from this terminal wait for a majority, as always with raft")
	case n == 0:
		return c.answerOK(nil, "writes from this terminal wait for no other node")
	case status.Ledger == node.Ledger:
		c.warnIfTooFewNodes(n)
	}
	return c.answerOK(nil, "writes from this terminal wait for %s", Count(n, "other node"))
}

func (c *call) warnIfTooFewNodes(acks int) {
	var list struct {
		Members []struct{ Status member.Status }
	}
	if err := c.query("members", &list); err != nil {
		return
	}
	others := -1 // the list includes this node
	for _, m := range list.Members {
		if m.Status == member.Alive {
			others++
		}
	}
	if others < acks {
		c.printRemark("warning: %s sees %s, so writes answer unknown until it sees %d", c.shell.Name, Count(others, "other node"), acks)
	}
}
