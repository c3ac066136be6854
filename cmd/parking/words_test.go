package main

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parking/node/testkit"
)

// Errors must quote the user's input verbatim. Code that strips prefixes such as "node: " from errors could also mangle
// the input, so the test uses package names as input. Each must produce the same error as a nonsense word, apart from
// the word itself.
func TestErrorsKeepTheUsersWords(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	t.Parallel()
	const harmless = "zqzqzq"
	names := []string{"session", "node"}
	if testkit.Long {
		out, err := exec.Command("go", "list", "parking/...").Output()
		if err != nil {
			t.Fatal(err)
		}
		for i, pkg := range strings.Fields(string(out)) {
			if i%6 == 0 { // only a sample, since each name costs over a dozen processes
				names = append(names, path.Base(pkg))
			}
		}
		slices.Sort(names)
	}
	dir := testkit.ShortDir(t)
	h := &testHost{t, dir, testkit.Env(t, "HOME="+dir, "PARKING_RUNTIME_DIR="+filepath.Join(dir, "run"))}
	h.serve("larry").awaitReady()
	for _, c := range []struct {
		file  string // if set, the contents of a file named after the word
		args  []string
		forms []string // ways to embed the word in the input
	}{
		{"# no steps", []string{"demo", "WORD"}, []string{"WORD", "a: WORD: b"}},
		{"larry> read", []string{"demo", "WORD"}, []string{"WORD: b"}},
		{"# no steps", []string{"compare", "WORD"}, []string{"WORD"}},
		{"", []string{"story", "WORD/b"}, []string{"a: WORD: b"}},
		{"", []string{"--config", "WORD"}, []string{"a: WORD"}},
		{"", []string{"--spaces", "WORD"}, []string{"a: WORD: b"}},
		{"", []string{"--sname", "WORD"}, []string{"a: WORD: b"}},
		{"", []string{"attach", "WORD"}, []string{"a: WORD: b"}},
		{"frobnicate", []string{"attach", "larry", "-f", "WORD"}, []string{"WORD: b"}},
		{"no lot", []string{"attach", "larry", "-c", `load "WORD"`}, []string{"a: WORD: b"}},
		{"", []string{"attach", "larry", "-c", `track_exit "WORD"`}, []string{"WORD: b"}},
		{"", []string{"attach", "larry", "--format", "json", "-c", `track_exit "WORD"`}, []string{"WORD: b"}},
		{"", []string{"attach", "larry", "-c", `diff "WORD"`}, []string{"a: WORD: b"}},
	} {
		fail := func(word string) string {
			cmd := exec.Command("parking")
			for _, arg := range c.args {
				cmd.Args = append(cmd.Args, strings.ReplaceAll(arg, "WORD", word))
			}
			cmd.Env, cmd.Dir = h.env, t.TempDir()
			if c.file != "" {
				if err := os.WriteFile(filepath.Join(cmd.Dir, word), []byte(c.file), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			out, err := cmd.CombinedOutput()
			if err == nil {
				t.Fatalf("%q has succeeded: %s", cmd.Args, out)
			}
			return string(out)
		}
		for _, form := range c.forms {
			model := fail(strings.Replace(form, "WORD", harmless, 1))
			if !strings.Contains(model, strings.Replace(form, "WORD", harmless, 1)) {
				t.Errorf("%q does not repeat %q: %s", c.args, form, model)
			}
			for _, name := range slices.Compact(slices.Clone(names)) {
				if _, err := os.Stat("../../scripts/" + name + ".park"); err == nil && form == "WORD" {
					continue // the name is a built-in session, so the command would succeed
				}
				if got, want := fail(strings.Replace(form, "WORD", name, 1)), strings.ReplaceAll(model, harmless, name); got != want {
					t.Errorf("%q prints\n%swant\n%s", c.args, got, want)
				}
			}
		}
	}
}
