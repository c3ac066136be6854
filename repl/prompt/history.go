package prompt

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxHistory is the number of lines that a [TypedLines] retains.
const MaxHistory = 1000

// TypedLines is the command history: the most recent lines, without duplicates. It is not safe for concurrent use, so
// while [Run] is active only Run and its callbacks may touch it.
type TypedLines struct{ lines []string }

// NewTypedLines returns a history seeded with lines, given oldest first. It is like calling Add for each, but takes linear
// time, because the history file is reloaded for every command.
func NewTypedLines(lines ...string) *TypedLines {
	h := &TypedLines{}
	seen := make(map[string]bool)
	for _, line := range slices.Backward(lines) {
		if len(h.lines) < MaxHistory && !seen[line] && Recallable(line) {
			h.lines = append(h.lines, line)
			seen[line] = true
		}
	}
	slices.Reverse(h.lines)
	return h
}

// maxLine is the longest line that the history accepts, in bytes.
const maxLine = 4096

// Recallable reports whether line may be stored in the history. Blank, overlong and unprintable lines may not, so a
// corrupt history file can't inject escape sequences.
func Recallable(line string) bool {
	return strings.TrimSpace(line) != "" && len(line) <= maxLine && isPrintable(line)
}

// ideographicSpace is the full-width space that East Asian keyboards produce.
const ideographicSpace = '\u3000'

// isPrintable reports whether s is safe to write to the terminal. Control characters and bidi overrides are not.
func isPrintable(s string) bool {
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) && r != ideographicSpace }
	return utf8.ValidString(s) && !strings.ContainsFunc(s, unprintable)
}

// Add makes line the newest entry, removing any earlier duplicate. Lines that aren't [Recallable] are ignored.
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
