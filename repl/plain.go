package repl

import (
	"regexp"
	"strings"

	"parking/repl/internal/spelling"
)

// packagePrefix matches package names such as "node: " at the start of an error's text.
var packagePrefix = regexp.MustCompile(`(^|: )(?:(?:attach|bench|cluster|connect|consensus|cookie|crdt|discover|dns|fault|gates|history|` +
	`inspect|lot|member|node|peer|prompt|repl|replicate|route|session|telemetry|tmux|watch): )+`)

// colonBreak matches a colon at the end of a line, and the indent of the next line.
var colonBreak = regexp.MustCompile(`:\n *`)

// Plain returns the text of an error as one line for people, without package names.
func Plain(err error) string {
	text := strings.ReplaceAll(colonBreak.ReplaceAllString(err.Error(), ": "), "\n", "; ")
	return spelling.Printable(packagePrefix.ReplaceAllString(text, "$1"))
}
