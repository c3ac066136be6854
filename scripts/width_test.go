package scripts_test

import (
	"path/filepath"
	"regexp"
	"testing"
)

// demo wraps each line of prose by itself, so a longer one would leave a word alone in a terminal of 80 columns.
func TestProseFitsTerminal(t *testing.T) {
	files, _ := filepath.Glob("*.park")
	if len(files) == 0 {
		t.Fatal("no sessions")
	}
	tooLong := regexp.MustCompile(`(?m)^# .{81,}`)
	for _, file := range files {
		for _, line := range tooLong.FindAllString(readFile(t, ".", file), -1) {
			t.Errorf("%s: wrap this line:\n%s", file, line)
		}
	}
}
