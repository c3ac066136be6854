package repl

import (
	"strings"
	"testing"
)

func TestLongAnswersAreShortened(t *testing.T) {
	const line = "ABC 123  1  larry\n"
	short, long := strings.Repeat(line, 10), strings.Repeat(line, maxPageAnswer/10)
	if got := truncateAnswer(short); got != short {
		t.Errorf("a short answer becomes %q", got)
	}
	got := strings.SplitAfter(truncateAnswer(long), "\n")
	last := len(got) - 2
	if len(got) < maxPageAnswer/len(line) || got[last-1] != line || !strings.HasPrefix(got[last], "... the rest") {
		t.Errorf("a long answer has %d lines and ends with %q", len(got), got[last-1:])
	}
}
