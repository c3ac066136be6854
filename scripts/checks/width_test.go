package checks

import (
	"regexp"
	"testing"
)

// demo wraps each line of prose by itself, so a longer one would leave a word alone in a terminal of 80 columns.
func TestProseFitsTerminal(t *testing.T) {
	tooLong := regexp.MustCompile(`(?m)^# .{81,}`)
	for _, file := range glob(t, repoRoot, "scripts/*.park") {
		for _, line := range tooLong.FindAllString(readRepoFile(t, file), -1) {
			t.Errorf("%s: wrap this line:\n%s", file, line)
		}
	}
}
