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

// A Reach is a routing policy: it determines whether a prefix such as "gary>" can send a line to another node.
type Reach int

// The values of Reach.
const (
	OwnNode Reach = iota // it can't: scripts, every Session, and a scripted session once it has picked a line's node
	AnyNode              // it can: interactive prompts, live pages and the browser tab
)

// Route returns the node that should run line, and the line without its prefix. The parameter at names the node where the
// line was entered. Route doesn't check that the chosen node exists. Every way of entering commands must use Route rather
// than interpret [CommandLine.Prompt] itself.
//
// [AnyNode] obeys the prefix and never fails. [OwnNode] stays on the current node. If the prefix names another, it writes
// a note to remarks, or refuses the line if running it would stop the wrong node.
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

// stopsItsNode reports whether the line stops whichever node runs it.
func (l CommandLine) stopsItsNode() bool {
	killsSelf := l.Name() == "kill-node" && strings.Join(l.Args, "") == ""
	return l.Name() == "quit" || killsSelf
}

// cutPrompt splits "larry> read" into "larry" and "read". node is empty if there is no prefix. Repeated copying and
// pasting can stack up several prompts, in which case the last one wins.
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
