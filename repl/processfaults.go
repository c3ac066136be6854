package repl

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/node/member"
)

var killNodeCommand = &Command{
	Name:    "kill-node",
	Args:    "[NODE]",
	Help:    "crash this node or another",
	Example: "kill-node gary",
	group:   startHere,
	maxArgs: 1,
	suggest: argumentCompleter(suggestAliveNodes),
	run:     killNode,
}

// killNode kills another node directly. For this node it returns [ErrDie], so that the answer is written before it exits.
func killNode(c *call) (answer, error) {
	self := c.node.Name()
	if len(c.Args) > 0 && c.Args[0] != "" && c.Args[0] != self {
		err := c.node.Kill(c.ctx, c.Args[0])
		return c.answerOK(err, "%s was killed", c.Args[0])
	}
	a, err := c.answerOK(c.node.CheckFaults(), "%s dies", self)
	return a, cmp.Or(err, ErrDie)
}

var restartCommand = &Command{
	Name:    "restart",
	Args:    "NODE",
	Help:    "restart a node of a lab",
	Example: "restart gary",
	More: "If the node still runs, it leaves first. Then it starts again in its pane, with the same flags. For a node " +
		`that was not started by a lab or a demo, "restart" prints the command that starts it again.`,
	group:   causeFaults,
	minArgs: 1,
	maxArgs: 1,
	suggest: argumentCompleter(suggestOtherNodes),
	run:     restartNode,
}

func restartNode(c *call) (answer, error) {
	name := c.Args[0]
	if err := cmp.Or(c.node.CheckFaults(), lot.CheckName("name", name)); err != nil {
		return answer{}, err
	}
	if err := c.node.Consents(c.ctx, name); lot.CodeOf(err) == lot.Refused {
		return answer{}, err
	}
	err := c.engine.Restart(c.ctx, name)
	e, isByHand := errors.AsType[*StartError](err)
	switch {
	case isByHand && c.Width > 0 && c.Format != JSON:
		fmt.Fprintln(c.remarks, e.Line) // printed separately because errors are word-wrapped, which breaks copy and paste
		text := e.Why + "; the line above starts it in a terminal"
		if e.Line == e.Masked {
			text = strings.TrimSpace(text + " " + e.Note)
		}
		err = lot.Refuse(lot.Refused, "%s", text)
	case isByHand:
		err = &lot.Refusal{Code: lot.Refused, Text: Plain(err), NodeToStart: name}
	}
	return c.answerOK(err, "%s starts again", name)
}

// A StartError is returned by [Engine.Restart] when the user has to start the node by hand.
type StartError struct {
	Why    string // why it can't be started automatically
	Line   string // the shell command to run, which may contain the cookie
	Masked string // Line with the cookie replaced by SECRET
	Note   string // optional qualifier, such as "where PARKING_COOKIE is set"
}

// Error uses the masked command, so it is safe to log.
func (e *StartError) Error() string {
	return strings.TrimSpace(e.Why+"; this starts it in a terminal "+e.Note) + ": " + e.Masked
}

var pauseCommand = &Command{
	Name:    "pause",
	Args:    "NODE [DURATION]",
	Help:    "freeze a node's process",
	Example: "pause gary 5s",
	More: "A node on this host is frozen. A node on another host keeps running, but all its messages are dropped. Without a " +
		`duration, the pause lasts until you type "resume" or "heal".`,
	group:   causeFaults,
	minArgs: 1,
	maxArgs: 2,
	suggest: argumentCompleter(suggestAliveNodes),
	run:     pauseNode,
}

func pauseNode(c *call) (answer, error) {
	name := c.Args[0]
	until := fmt.Sprintf(`until "resume %s"`, c.Args[0])
	var d time.Duration
	if len(c.Args) == 2 {
		var err error
		if d, err = parseDuration(c.Args[1]); err != nil {
			return answer{}, lot.Refuse(lot.Usage, `"pause" takes a duration such as 5s, not %.40q`, c.Args[1])
		}
		if d == 0 {
			return answer{}, lot.Refuse(lot.Usage, `a pause must be longer than 0s; without a duration it lasts until "resume %s"`, name)
		}
		until = "for " + d.String()
	}
	isolated, err := c.node.Pause(c.ctx, name, d, "pause "+strings.Join(c.Args, " "))
	if c.engine.IsInTab {
		return c.answerOK(err, "all traffic of %s is cut, %s: a browser tab cannot stop one node", name, until)
	}
	if isolated {
		return c.answerOK(err, "%s runs on another host: its process goes on, and all its traffic is cut, %s", name, until)
	}
	return c.answerOK(err, "%s's process is stopped, %s%s", name, until,
		c.foregroundHint(`; after the pause, type "fg" in %s's terminal if it shows the shell`, name))
}

// foregroundHint formats a reminder to type "fg", since a shell takes the terminal back when its job is stopped. It
// returns "" unless the output is a screen.
func (c *call) foregroundHint(format, name string) string {
	if c.Width == 0 {
		return ""
	}
	return fmt.Sprintf(format, name)
}

var resumeCommand = &Command{
	Name:    "resume",
	Args:    "NODE",
	Help:    "continue a paused node",
	Example: "resume gary",
	group:   causeFaults,
	minArgs: 1,
	maxArgs: 1,
	suggest: argumentCompleter(suggestAliveNodes),
	run:     resumeNode,
}

func resumeNode(c *call) (answer, error) {
	name := c.Args[0]
	if err := c.node.Resume(c.ctx, name); err != nil {
		return answer{}, err
	}
	return c.answerOK(nil, "%s is running again, %s%s", name, c.describeRejoin(name),
		c.foregroundHint(`; type "fg" in %s's terminal if it shows the shell`, name))
}

// describeRejoin returns a clause that confirms the resumed nodes are back, or points out the first that isn't.
func (c *call) describeRejoin(resumed ...string) string {
	for _, name := range resumed {
		if !c.hasRejoined(name) {
			return fmt.Sprintf(`but %s does not see %s: check "faults", or type "cookie accept" at %[2]s if it has missed a rotation`,
				c.node.Name(), name)
		}
	}
	return "and the nodes see each other"
}

// hasRejoined reports whether a resumed node has rejoined. The member list isn't enough: a node that has missed a cookie rotation
// can look alive for a moment, although it fails every new handshake.
func (c *call) hasRejoined(name string) bool {
	if slices.Contains(membersWith(c.node, member.Failed), name) {
		return false
	}
	err := c.node.Consents(c.ctx, name) // used as a ping: even a refusal proves that the node is reachable
	return !errors.Is(err, lot.Unreachable)
}

var clockCommand = &Command{
	Name:    "clock",
	Args:    "NODE OFFSET",
	Help:    "shift a node's wall clock",
	Example: "clock gary +5m",
	More: "OFFSET is at most 365 days, forwards or backwards, and replaces an earlier one. 0s corrects the clock. The " +
		"node then writes wrong times into its changes, but no promise depends on these times.",
	group:   causeFaults,
	minArgs: 2,
	maxArgs: 2,
	suggest: argumentCompleter(suggestAliveNodes),
	run:     shiftClock,
}

func shiftClock(c *call) (answer, error) {
	name, offset := c.Args[0], c.Args[1]
	d, err := parseDuration(offset)
	if err != nil {
		return answer{}, lot.Refuse(lot.Usage, `"clock" takes a duration of up to 365 days, such as +5m, -30s or +300d, not %.40q`, offset)
	}
	err = c.node.SetClock(c.ctx, name, d, "clock "+strings.Join(c.Args, " "))
	if d == 0 {
		return c.answerOK(err, "%s's clock is right", name)
	}
	return c.answerOK(err, "%s's clock is off by %s", name, offset)
}
