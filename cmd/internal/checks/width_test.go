package checks

import (
	"regexp"
	"testing"
)

// Prose in a session file must fit in 80 columns. "parking demo" wraps each line separately, so a longer line would
// leave its last words on a line of their own.
func TestProseFitsTerminal(t *testing.T) {
	tooLong := regexp.MustCompile(`(?m)^# .{81,}`)
	for _, file := range glob(t, repoRoot, "scripts/*.park") {
		for _, line := range tooLong.FindAllString(readRepoFile(t, file), -1) {
			t.Errorf("%s: wrap this line:\n%s", file, line)
		}
	}
}
