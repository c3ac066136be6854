package repl

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"parking/lot"
	"parking/node"
)

// maxPageAnswer limits the answers that live pages get, in bytes. A list of all vehicles can be longer.
const maxPageAnswer = 1 << 20

// A PageReply is the result of a line that a user has typed on a page.
type PageReply struct {
	Node   string   `json:"node,omitempty"` // the node to which the line went
	Line   string   `json:"line,omitempty"` // what that node got, as its event about the command has it
	OK     bool     `json:"ok"`
	Answer string   `json:"answer"` // the text of the error, if the command has failed
	Code   lot.Code `json:"code,omitempty"`
}

// ExecFromPage routes a line that was typed on a page with the node at selected. execOn gets it without a prefix.
func ExecFromPage(
	ctx context.Context, at, typed string, execOn func(ctx context.Context, node, line string) (answer string, code lot.Code),
) PageReply {
	name, line, _ := AnyNode.Route(at, Parse(typed), io.Discard) // AnyNode refuses nothing
	answer, code := execOn(ctx, name, line.Text)
	return PageReply{Node: name, Line: line.Text, OK: code == "", Answer: answer, Code: code}
}

// ExecForPage returns a function that runs the commands which users type on live pages. It passes each command to exec,
// which is the method Exec of a Session.
func ExecForPage(exec func(context.Context, CommandLine, Options, io.Writer, io.Writer) error, die func(why string)) node.Exec {
	return func(ctx context.Context, typed string) (answer string, code lot.Code) {
		line := Parse(typed)
		if line.ShowsSecret() {
			return `the answer contains the key of the page; type "` + typed + `" in a terminal, where no audience sees it`, lot.Refused
		}
		var out bytes.Buffer
		err := exec(ctx, line, Options{Format: Table}, &out, &out)
		switch {
		case errors.Is(err, ErrDie):
			time.AfterFunc(50*time.Millisecond, func() { die("") }) // so that the answer arrives before the process ends
		case err != nil:
			return Plain(err), lot.CodeOf(err)
		}
		return truncateAnswer(out.String()), ""
	}
}

// truncateAnswer leaves out the last lines of an answer that is too long for a page.
func truncateAnswer(answer string) string {
	if len(answer) <= maxPageAnswer {
		return answer
	}
	end := strings.LastIndexByte(answer[:maxPageAnswer], '\n') + 1
	return answer[:end] + "... the rest is too long for a page; a terminal shows it\n"
}

var uiCommand = &Command{
	Name: "ui",
	Help: "address of the live page",
	More: "The page shows in a browser what happens on all nodes. Its address contains a key, so that other users of " +
		"this host cannot open the page.",
	group:          compareAndCheck,
	run:            showPage,
	answerIsSecret: true,
}

// KeyWarning precedes the address of a live page in a terminal.
const KeyWarning = "warning: this link controls every node, so keep it off shared screens"

// showPage answers with the address of this node's live page.
func showPage(c *call) (answer, error) {
	address := c.node.Page()
	if address == "" {
		return answer{}, lot.Refuse(lot.Refused, "%s serves no live page; start it with --ui 127.0.0.1:4000", c.node.Name())
	}
	if c.Width > 0 && c.Format != JSON {
		c.printRemark(KeyWarning)
	}
	return answer{object{{"page", address}}, address + "\n"}, nil
}
