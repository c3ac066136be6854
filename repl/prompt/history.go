package prompt

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxHistory is the maximum number of lines in TypedLines.
const MaxHistory = 1000

// TypedLines holds the lines that the user typed last, without duplicates. It is not safe for concurrent use: while
// Run is in progress, only Run may use it.
type TypedLines struct{ lines []string }

// NewTypedLines returns a history of the lines, which must be in order, oldest first.
func NewTypedLines(lines ...string) *TypedLines {
	h := &TypedLines{}
	for _, line := range lines {
		h.Add(line)
	}
	return h
}

// maxLine is the maximum length of a line in the history, in bytes.
const maxLine = 4096

// Recallable reports whether a history accepts the line. It rejects blank lines, very long lines and
// lines that could control the terminal. Such lines may come from a damaged history file.
func Recallable(line string) bool {
	return strings.TrimSpace(line) != "" && len(line) <= maxLine && isPrintable(line)
}

// ideographicSpace is the full-width space that East Asian keyboards produce.
const ideographicSpace = '\u3000'

// isPrintable reports whether the terminal can show s. If s has control characters or changes the
// direction of text, the result is false.
func isPrintable(s string) bool {
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) && r != ideographicSpace }
	return utf8.ValidString(s) && !strings.ContainsFunc(s, unprintable)
}

// Add adds line at the end, if Recallable accepts it. It removes an earlier copy of the line.
func (h *TypedLines) Add(line string) {
	if !Recallable(line) {
		return
	}
	if i := slices.Index(h.lines, line); i >= 0 {
		h.lines = slices.Delete(h.lines, i, i+1)
	}
	h.lines = append(h.lines, line)
	if n := len(h.lines); n > MaxHistory {
		h.lines = slices.Delete(h.lines, 0, n-MaxHistory)
	}
}

// Lines returns a copy of the lines, oldest first.
func (h *TypedLines) Lines() []string { return slices.Clone(h.lines) }
