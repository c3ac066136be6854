package repl

import (
	"cmp"
	"fmt"
	"strings"

	"parking/lot"
	"parking/lot/phrase"
	"parking/node"
	"parking/repl/spelling"
)

var gateCommand = &Command{
	Name:    "gate",
	Args:    "N enter PLATE | N exit PLATE | N crash | N move NODE",
	Help:    "use a gate on any node",
	Example: `gate 2 enter "ABC 123"`,
	More: `"enter" and "exit" send a vehicle through the gate. "crash" makes the gate's process panic, and its node starts it ` +
		`again. "move" hands the gate over to another node. ` + plateRule,
	group:   startHere,
	minArgs: 2,
	maxArgs: 3,
	suggest: suggestGateArguments,
	run:     normalizePlates(useGate, inLot),
}

func useGate(c *call) (answer, error) {
	g, err := c.parseGate(c.Args[0])
	if err != nil {
		return answer{}, err
	}
	verb, rest := c.Args[1], c.Args[2:]
	if err := checkGateVerb(g, verb, rest); err != nil {
		return answer{}, err
	}
	switch verb {
	case "crash":
		err := c.node.Crash(c.ctx, g)
		return c.answerOK(c.withQuorumCause(err), "gate %d crashed; its supervisor starts it again", g)
	case "move":
		err := c.node.Move(c.ctx, g, rest[0])
		return c.answerOK(c.withQuorumCause(err), "gate %d runs on %s", g, rest[0])
	}
	p, err := lot.ParsePlate(rest[0])
	if err != nil {
		return answer{}, err
	}
	if verb == "exit" {
		err := c.node.Exit(c.ctx, g, p)
		return c.answerOK(err, "%s", describeFreeSpaces(c.node.Spaces()))
	}
	err = c.node.Enter(c.ctx, g, p)
	return c.answerEntry(c.node.Spaces(), err)
}

func checkGateVerb(g lot.GateID, verb string, rest []string) error {
	operands := map[string]string{"enter": "PLATE", "exit": "PLATE", "move": "NODE", "crash": ""}
	operand, known := operands[verb]
	switch {
	case !known:
		return lot.Refuse(lot.Usage, "unknown gate command %.40s; %s", spelling.Printable(verb),
			spelling.DidYouMean(verb, []string{"enter", "exit", "crash", "move"}, "a gate can enter, exit, crash or move"))
	case operand == "" && len(rest) > 0:
		return lot.Refuse(lot.Usage, `too many arguments: "gate %d crash" takes no more`, g)
	case operand != "" && len(rest) == 0:
		return lot.Refuse(lot.Usage, "missing argument: gate %d %s %s", g, verb, operand)
	}
	return nil
}

// withQuorumCause replaces the advice to retry at a gate with the Raft group's problem, since no gate runs without a majority.
func (c *call) withQuorumCause(err error) error {
	if lot.CodeOf(err) != lot.Unreachable || !strings.HasSuffix(err.Error(), phrase.TryAgain) {
		return err
	}
	return cmp.Or(c.node.CatchUp(c.ctx), err)
}

var rebalanceCommand = &Command{
	Name:  "rebalance",
	Help:  "spread gates over nodes",
	group: manageNodes,
	run:   rebalanceGates,
}

func rebalanceGates(c *call) (answer, error) {
	if err := c.node.CatchUp(c.ctx); err != nil { // without a majority, no gate runs, whatever the claims say
		return answer{}, err
	}
	moved, err := c.node.Rebalance(c.ctx)
	if err == nil && moved == 0 {
		return c.answerOK(nil, "the gates are already balanced")
	}
	return c.answerOK(err, "%s moved", Count(moved, "gate"))
}

var gatesCommand = &Command{
	Name: "gates",
	Help: "which node runs which gate",
	More: "EPOCH grows by one each time another node takes the gate over. IN and OUT count the vehicles that went " +
		`through the gate, on all nodes. "track_entry" does not count, because it only names a gate.`,
	group:         startHere,
	run:           showGates,
	hasLongAnswer: true,
}

func showGates(c *call) (answer, error) {
	_ = c.node.CatchUp(c.ctx) // best effort: without a majority, show the last known owners
	rows := mapSlice(c.node.GateStates(), func(g node.GateState) []cell {
		names := strings.Join(mapSlice(g.Owners, c.paintNode), " ")
		state := g.State()
		switch state {
		case "split":
			state = c.paintWarning(state)
		case "orphaned":
			names = "-"
			state = c.paintBad(state)
		}
		return []cell{
			plainCell("gate", g.Gate, "GATE"),
			{field{"owners", g.Owners}, "NODE", names},
			{field{"state", g.State()}, "STATE", state},
			plainCell("epoch", g.Epoch, "EPOCH"),
			plainCell("in", g.In, "IN"),
			plainCell("out", g.Out, "OUT"),
		}
	})
	return c.answerList("gates", rows), nil
}

// GatesLine summarizes gate placement for a node's greeting, as in "gates 1 2 3 4 run here (first node)".
func GatesLine(n Node) string {
	if len(n.Members()) == 1 && n.LedgerKind() == node.RaftLedger {
		return "the lot opens once 2 nodes run (first node)"
	}
	gates := make(map[string][]lot.GateID) // keyed by place, such as "here" or "on gary"
	var places []string
	for _, g := range n.GateStates() {
		place := "nowhere yet"
		if len(g.Owners) > 0 {
			place = "on " + g.Owners[0]
		}
		if place == "on "+n.Name() {
			place = "here"
		}
		if gates[place] == nil {
			places = append(places, place)
		}
		gates[place] = append(gates[place], g.Gate)
	}
	parts := mapSlice(places, func(place string) string { return describeRunningGates(gates[place]) + " " + place })
	line := strings.Join(parts, ", ")
	if len(n.Members()) == 1 {
		line += " (first node)"
	}
	return line
}

// describeRunningGates returns "gate 2 runs" or "gates 1 3 run".
func describeRunningGates(gates []lot.GateID) string {
	if len(gates) == 1 {
		return formatGates(gates) + " runs"
	}
	return formatGates(gates) + " run"
}

// formatGates returns "gate 2" or "gates 1 3". Runs of five or more collapse to a range, such as 5-12.
func formatGates(gates []lot.GateID) string {
	if len(gates) == 1 {
		return fmt.Sprintf("gate %d", gates[0])
	}
	list := "gates"
	for i := 0; i < len(gates); i++ {
		list += fmt.Sprintf(" %d", gates[i])
		j := i
		for j+1 < len(gates) && gates[j+1] == gates[j]+1 {
			j++
		}
		if j-i >= 4 {
			list += fmt.Sprintf("-%d", gates[j])
			i = j
		}
	}
	return list
}
