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
)

func TestPlainMakesOneLine(t *testing.T) {
	checkEqual(t, "the text", Plain(errors.New("it said:\n  one\ntwo\x1b[2J")), "it said: one; two?[2J")
}

// An error passes Plain at the node, again in a LineError, and again at the terminal.
func TestPlainKeepsPrintableText(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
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

// Any error may reach people, and Plain removes nothing. So none may begin with the name of a package.
func TestNoErrorNamesItsPackage(t *testing.T) {
	exceptions := map[string]string{
		"../node/lab/history": "a noun, as in: larry keeps no history: CAUSE",
		"../repl/lab/session": "only for a wrong Config",
	}
	begin := regexp.MustCompile("(?:errors\\.New\\(|Errorf\\(|Usagef\\(|Refuse\\([\\w.]+,|Error\\(\\) string \\{\\s*return)\\s*[\"`](\\w+): ")
	packages, first := make(map[string]bool), make(map[string]string) // first has a file for each first word of an error
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		dir := filepath.Dir(path)
		packages[filepath.Base(dir)] = true
		source, err := os.ReadFile(path)
		for _, match := range begin.FindAllSubmatch(source, -1) {
			if exceptions[dir] == "" {
				first[string(match[1])] = path
			}
		}
		return err
	})
	if err != nil || first["unknown"] == "" {
		t.Fatalf("the search has found %v: %v", first, err)
	}
	for word, path := range first {
		if packages[word] {
			t.Errorf("%s has an error that begins with %q", path, word+": ")
		}
	}
}
