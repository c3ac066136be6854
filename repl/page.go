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

// maxPageAnswer caps the bytes of an answer sent to a live page. Reading a large lot can exceed it.
const maxPageAnswer = 1 << 20

// A PageReply is the response to a line typed on a live page.
type PageReply struct {
	Node   string   `json:"node,omitempty"` // where the line was routed
	Line   string   `json:"line,omitempty"` // the line as sent, matching that node's news.Typed event
	OK     bool     `json:"ok"`
	Answer string   `json:"answer"` // the output, or the error message
	Code   lot.Code `json:"code,omitempty"`
}

// ExecFromPage is the sending side of a live page's command. It strips the line's prefix and calls execOn for the node
// that it names. The parameter at is the node selected on the page, which runs lines without a prefix.
func ExecFromPage(
	ctx context.Context, at, typed string, execOn func(ctx context.Context, node, line string) (answer string, code lot.Code),
) PageReply {
	name, line := Parse(typed).Route(at)
	answer, code := execOn(ctx, name, line.Text)
	return PageReply{Node: name, Line: line.Text, OK: code == "", Answer: answer, Code: code}
}

// ExecForPage is the receiving side of a live page's command. It adapts exec, typically a [Session.Exec], to return the
// answer and remarks as one string. It refuses commands that reveal a secret or name a file, and calls die if exec
// returns [ErrDie].
func ExecForPage(exec func(context.Context, CommandLine, Options, io.Writer, io.Writer) error, die func(why string)) node.Exec {
	return func(ctx context.Context, typed string) (answer string, code lot.Code) {
		line := Parse(typed)
		if line.ShowsSecret() {
			return `the answer contains the key of the page; type "` + typed + `" in a terminal, where no audience sees it`, lot.Refused
		}
		if line.namesCookieFile() { // an Engine refuses the other commands with a FILE, which run at the terminal
			return `a page can't name a file; type this command at the node's prompt in a terminal`, lot.Refused
		}
		var out bytes.Buffer
		err := exec(ctx, line, Options{Format: Table}, &out, &out)
		switch {
		case errors.Is(err, ErrDie):
			time.AfterFunc(50*time.Millisecond, func() { die("") }) // give the reply time to get out
		case err != nil:
			return Plain(err), lot.CodeOf(err)
		}
		return truncateAnswer(out.String()), ""
	}
}

// truncateAnswer cuts an oversized answer at a line boundary.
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

// KeyWarning is shown before a live page's URL, which contains its access key.
const KeyWarning = "warning: this link controls every node, so keep it off shared screens"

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
