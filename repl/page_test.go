package repl

import (
	"strings"
	"testing"
)

// A page gets the first lines of a very long answer.
func TestLongAnswersAreShortened(t *testing.T) {
	const line = "ABC 123  1  larry\n"
	short, long := strings.Repeat(line, 10), strings.Repeat(line, maxAnswer/10)
	if got := shortenAnswer(short); got != short {
		t.Errorf("a short answer becomes %q", got)
	}
	got := strings.SplitAfter(shortenAnswer(long), "\n")
	last := len(got) - 2
	if len(got) < maxAnswer/len(line) || got[last-1] != line || !strings.HasPrefix(got[last], "... the rest") {
		t.Errorf("a long answer has %d lines and ends with %q", len(got), got[last-1:])
	}
}
