package prompt

import "strings"

// A transcript filters pasted text so that users can paste commands together with their output. After the first line,
// it drops empty lines, comments and indented lines, which are assumed to be output. If the first line is itself
// indented, indented lines are kept.
type transcript struct {
	isPaste      bool // if false, nothing is filtered
	hasFirstLine bool // the first token has been seen
	allIndented  bool // the first line was indented
	inLine       bool // the next token continues a line
	skipping     bool // the current line is being dropped
}

// skips advances past token and reports whether to drop it.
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
