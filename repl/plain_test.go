package repl

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parking/node/testkit"
)

func TestPlainMakesOneLine(t *testing.T) {
	checkEqual(t, "the text", Plain(errors.New("it said:\n  one\ntwo\x1b[2J")), "it said: one; two?[2J")
}

// Plain strips package prefixes such as "node: " from errors, but must not alter printable user input that resembles
// one, even though an error can pass through Plain three times.
func TestPlainKeepsPrintableText(t *testing.T) {
	seed := testkit.Seed(t)
	r := rand.New(rand.NewPCG(seed, 0))
	parts := []string{"node", "session", "lot", "repl", "cookie", "a", ": ", ": ", ":", " ", `"`, "Ü", "\u202f", "\u200c"}
	for range 5000 {
		text := ""
		for range r.IntN(8) {
			text += parts[r.IntN(len(parts))]
		}
		if got := Plain(&LineError{"node", 1, errors.New(text)}); got != "node:1: "+text {
			t.Fatalf("%q becomes %q", text, got)
		}
	}
}

// Most errors can reach a user, so Plain must strip package prefixes such as "repl: ". The test scans the source for
// error messages and tries each one.
func TestPackageNamesReachNobody(t *testing.T) {
	exceptions := regexp.MustCompile(`^(history: |` + // reads as an ordinary word in "larry keeps no history: CAUSE"
		`session: Config|lot: $|prompt: |repl: quit|repl: the node is to die)`) // never shown to users
	begin := regexp.MustCompile("(?:errors\\.New\\(|Errorf\\(|Usagef\\(|Refuse\\([\\w.]+,|Error\\(\\) string \\{\\s*return)\\s*[\"`](\\w+: [^\"`]*)")
	packages, texts := make(map[string]bool), make(map[string]string) // texts maps each message to its file
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		packages[filepath.Base(filepath.Dir(path))] = true
		source, err := os.ReadFile(path)
		for _, match := range begin.FindAllSubmatch(source, -1) {
			texts[string(match[1])] = path
		}
		return err
	})
	if err != nil || texts[ErrGone.Error()] == "" {
		t.Fatalf("the search has found %v: %v", texts, err)
	}
	for text, path := range texts {
		name, words, _ := strings.Cut(text, ": ")
		if got := Plain(errors.New("it says: " + text)); packages[name] && !exceptions.MatchString(text) && got != "it says: "+words {
			t.Errorf("%s has an error that people see as %q", path, got)
		}
	}
}
