package repl

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"parking/lot"
	"parking/repl/internal/spelling"
)

// A Reach says which nodes can run the lines that arrive at an entrance.
type Reach int

// The values of Reach.
const (
	OwnNode Reach = iota // a script, a scripted session, and every Session
	AnyNode              // a prompt in a terminal, a live page, and the browser tab
)

// Route decides which node runs a line that was typed at the prompt of the node at. It returns the line without its prefix.
// Nothing else may act on CommandLine.Prompt. If the prefix names another node:
//
//	AnyNode  that node runs the line
//	OwnNode  at runs it, with a note on remarks; but a line that would end at is refused
func (r Reach) Route(at string, line CommandLine, remarks io.Writer) (node string, _ CommandLine, err error) {
	target := cmp.Or(line.Prompt, at)
	line.Prompt = ""
	switch {
	case r == AnyNode:
		return target, line, nil
	case target == at, line.Command == nil:
		return at, line, nil
	case line.stopsItsNode():
		err = lot.Refuse(lot.Usage, "%s> is the prompt of another node; leave it out to end %s", target, at)
	default:
		_, err = fmt.Fprintf(remarks, "note: %s> is the prompt of another node; the command runs on %s; "+
			`to run commands on several nodes, use "parking demo FILE"`+"\n", target, at)
	}
	return at, line, err
}

// stopsItsNode reports whether the line ends the node that runs it, without naming it in an argument.
func (l CommandLine) stopsItsNode() bool {
	killsSelf := l.Name() == "kill-node" && strings.Join(l.Args, "") == ""
	return l.Name() == "quit" || killsSelf
}

// cutPrompt splits a pasted line such as "larry> read" into the name of the node and the command. The name is empty
// if the line does not begin with a prompt. If the line begins with several prompts, because the user has pasted and
// copied it more than once, cutPrompt returns the last name.
func cutPrompt(line string) (node, rest string) {
	for {
		begin := strings.TrimLeftFunc(line, spelling.IsBlank)
		if m := iexPrompt.FindStringSubmatch(begin); m != nil {
			node = cmp.Or(m[1], node)
			line = begin[len(m[0]):]
			continue
		}
		name, after, isPrompt := strings.Cut(begin, ">")
		next, _ := utf8.DecodeRuneInString(after)
		isWholeWord := after == "" || unicode.IsSpace(next)
		if !isPrompt || !lot.ValidName(name) || !isWholeWord {
			return node, line
		}
		node = name
		line = strings.TrimLeftFunc(after, unicode.IsSpace)
	}
}
