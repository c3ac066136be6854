package session

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"parking/lot"
	"parking/node"
	"parking/repl"
)

// CheckCommands returns a [*repl.LineError] for the first command that must succeed but never can. It isn't part of
// [Parse] because it only applies to real processes: in a browser tab, one node can restart another.
func (s *Script) CheckCommands() error { return s.checkCommandsExcept(nil) }

// CheckForComparison is like [Script.CheckCommands], but allows "ui". A comparison accepts any answer, and that refusal
// doesn't distort its results.
func (s *Script) CheckForComparison() error { return s.checkCommandsExcept(errNoPage) }

func (s *Script) checkCommandsExcept(allowed error) error {
	for _, l := range s.lines {
		c := l.command
		if c == nil || c.wantRefusal || c.mayRefuse || len(c.expectedOnRaft) > 0 {
			continue
		}
		if err := c.checkPlayable(); err != nil && !errors.Is(err, allowed) {
			return &repl.LineError{Source: s.File, Line: l.number, Err: err}
		}
	}
	return nil
}

func (c *command) checkPlayable() error {
	line := repl.Parse(c.line)
	word, args, _ := strings.Cut(strings.Join(splitWords(line.Text), " "), " ")
	switch name := cmp.Or(line.Name(), strings.ToLower(word)); name {
	case "start", "restart", "kill", "stop":
		step := name + " " + cmp.Or(args, "NAME")
		return fmt.Errorf(`in a session, %q is a step rather than a command; remove "%s>" and write "%s"`, name, c.node, step)
	case "sleep", "wait":
		return errSleep
	case "watch":
		return fmt.Errorf(`"watch" never finishes; write "%s> await CONDITION", or pass --stay and type "watch" afterwards`, c.node)
	case "ui":
		if !c.hasPage {
			return errNoPage
		}
	}
	return line.CheckUsage()
}

var (
	errNoPage = errors.New(`a session's nodes don't serve a live page; remove this line and run "parking demo" with --ui`)
	errSleep  = errors.New(`a session can't sleep; wait for a condition instead, with "NAME> await CONDITION"`)
)

// adviseOnRefusal returns the step to add if a command failed for lack of another node, or else "". The error's own advice is to
// start that node from a shell, where it wouldn't find the session's cluster.
func adviseOnRefusal(err error) string {
	if r, ok := errors.AsType[*lot.Refusal](err); ok && r.Code == lot.Unreachable && r.NodeToStart != "" {
		return fmt.Sprintf(`; to add a node to a session, write "start %s" above this line`, r.NodeToStart)
	}
	return ""
}

// noteBarePrefix warns about a line such as "larry> gary>", which would switch nodes at a real prompt.
func (c *command) noteBarePrefix(p *player) {
	if line := repl.Parse(c.line); line.Prompt != "" && line.Command == nil && line.Err == nil {
		p.note(c.number, `this line does nothing in a session; write "%s> COMMAND" instead`, line.Prompt)
	}
}

// anyRefusal is a generic error response. Expectations that it satisfies can't tell one error from another.
var anyRefusal = answer{text: "error:\n", document: `{"ok":false,"code":"","error":""}`}

// noteTypo warns when a usage error or an unknown node name passes as the expected refusal, unless the expectations
// ask for that error specifically.
func (c *command) noteTypo(p *player, got answer, want []expectation) {
	if _, err := anyRefusal.check(want); err != nil || got.refusal == nil {
		return
	}
	r, isRefusal := errors.AsType[*lot.Refusal](got.refusal)
	if lot.CodeOf(got.refusal) == lot.Usage || isRefusal && r.UnknownNode {
		p.note(c.number, "this line may be passing only because of a typo (%s); fix it, or add that error as its expected output",
			repl.Plain(got.refusal))
	}
}

// noteUnchecked warns about expectations that are dead because the session is pinned to the other ledger.
func (c *command) noteUnchecked(p *player) {
	var unchecked []expectation
	switch p.script.Ledger {
	case node.Ledger:
		unchecked = c.expectedOnRaft
	case node.RaftLedger:
		unchecked = c.expected
	}
	if len(unchecked) > 0 && len(c.expectedOnRaft) > 0 {
		p.note(unchecked[0].line, "this line is never checked because the session always uses --ledger %s; "+
			"remove the line or the flag", p.script.Ledger)
	}
}
