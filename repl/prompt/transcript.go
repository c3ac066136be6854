package prompt

import "strings"

// A transcript finds the lines of a paste that are not commands, so that users can paste commands together with their
// answers. These are empty lines, comments, and answers. Answers are indented. But if the first line of the paste is
// also indented, all indented lines are commands.
type transcript struct {
	isPaste      bool // the user has pasted the text; otherwise all lines are commands
	hasFirstLine bool // the first line of the paste has begun
	allIndented  bool // the first line is indented
	inLine       bool // the current line has begun
	skipping     bool // the current line is not a command
}

// skips reports whether the prompt must ignore the next token.
func (t *transcript) skips(token string) bool {
	if t.isPaste && !t.inLine {
		isIndented := strings.HasPrefix(token, " ")
		if t.hasFirstLine {
			isOutput := isIndented && !t.allIndented
			t.skipping = token == enter || token[0] == '#' || isOutput
		} else {
			t.hasFirstLine = true
			t.allIndented = isIndented
		}
	}
	t.inLine = token != enter
	return t.skipping
}
