package repl

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"

	"parking/lot"
	"parking/repl/spelling"
)

// Route returns the node that should run the line, and the line without its prefix. The parameter at names the node where
// the line was entered. Route doesn't check that the chosen node exists.
func (l CommandLine) Route(at string) (node string, _ CommandLine) {
	node = cmp.Or(l.Prompt, at)
	l.Prompt = ""
	return node, l
}

// CheckNode refuses a line whose prefix names a node other than at. It is for a [Session], which can reach only its own.
func (l CommandLine) CheckNode(at string) error {
	if node, _ := l.Route(at); node != at {
		return errOutOfReach(node, at)
	}
	return nil
}

func errOutOfReach(node, at string) error {
	return lot.Refuse(lot.Usage, `%s can't be reached from here; leave out "%[1]s>" to run the command on %s`, node, at)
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
