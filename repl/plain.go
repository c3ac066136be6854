package repl

import (
	"regexp"
	"strings"

	"parking/repl/internal/spelling"
)

// colonBreak matches a colon at the end of a line, and the indent of the next line.
var colonBreak = regexp.MustCompile(`:\n *`)

// Plain returns the text of an error as one printable line. It removes no word, because it cannot tell ours from the user's:
// in "session: no such file", session may be the name of the file. So errors do not begin with the name of their package.
func Plain(err error) string { return plainText(err.Error()) }

func plainText(text string) string {
	return spelling.Printable(strings.ReplaceAll(colonBreak.ReplaceAllString(text, ": "), "\n", "; "))
}
