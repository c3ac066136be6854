package repl

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func suggestionTexts(all []Suggestion) (out []string) {
	for _, s := range all {
		out = append(out, s.Text)
	}
	return out
}

func TestComplete(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry, gary := l.start("larry"), l.start("gary")
		waitForMinute()
		for _, line := range []string{`track_entry "ABC 123" 1`, `track_entry abd 2`, `track_entry "3s" 3`, `track_entry 'say "hi"' 1`, `track_entry "it's" 1`} {
			gary.mustExec(line)
		}
		time.Sleep(time.Second)
		for before, want := range map[string]string{
			"ga":                        "gate|gates",
			"track-en":                  "track_entry",
			"KILL":                      "kill-node",
			"frob":                      "",
			"frob ":                     "",
			"# ga":                      "",
			"read # ":                   "",
			"set ":                      "spaces|gates|ack",
			"set s":                     "spaces",
			"set spaces ":               "",
			"gate ":                     "1|2|3|4",
			"gate 1 ":                   "enter|exit|crash|move",
			"gate 1 e":                  "enter|exit",
			"gate 1 enter ":             "",
			"gate 1 crash ":             "",
			"gate 1 exit a":             `"ABC 123"|abd`,
			"gate 1 move ":              "gary|larry",
			"gate 1 move g":             "gary",
			"gate 1 move gary ":         "",
			"kill-node ":                "gary|larry",
			"diff ":                     "gary",
			"diff gary ":                "",
			"why AB":                    `"ABC 123"|abd`,
			"track_entry ":              "",
			"track_entry X ":            "1|2|3|4",
			`track_entry "X Y" `:        "1|2|3|4",
			`track_entry "X Y`:          "",
			`track_exit `:               `"3s"|"ABC 123"|abd|"it's"|"say \"hi\""`,
			`track_exit AB`:             `"ABC 123"|abd`,
			`track_exit "ab`:            `ABC 123"|abd"`,
			`track_exit 'ABC 1`:         `ABC 123'`,
			`track_exit "`:              `3s"|ABC 123"|abd"|it's"|say \"hi\""`,
			`track_exit '`:              `3s'|ABC 123'|abd'|say "hi"'`,
			`track_exit "ABC 123"`:      "",
			`track_exit A\`:             "",
			`track_exit abd `:           "1|2|3|4",
			"await ":                    "converged|members|gates|vehicle|no",
			"await members ":            "2",
			"await gates ":              "2",
			"await no ":                 "vehicle",
			"await gates 2 ":            "nodes",
			"await vehicle ab":          `"ABC 123"|abd`,
			"await no vehicle AB":       `"ABC 123"|abd`,
			"await converged ":          "2",
			"await converged 2 ":        "nodes",
			"help ga":                   "gate|gates",
			"help gate ":                "",
			"watch ga":                  "gate|gates",
			"watch 500ms set ":          "spaces|gates|ack",
			"watch 1d ga":               "gate|gates",
			"watch 500ms watch 1s set ": "spaces|gates|ack",
			"partition ":                "gary|larry",
			"partition larry ":          "gary|||--keep",
			"partition larry | ":        "gary",
			"partition larry | gary ":   "||--keep",
			"isolate l":                 "larry",
			"isolate larry ":            "--keep",
			"isolate larry --k":         "--keep",
			"link ":                     "gary>|gary<>|larry>|larry<>",
			"link l":                    "larry>|larry<>",
			"link larry>":               "larry>gary",
			"link larry<>g":             "larry<>gary",
			"link bob>":                 "",
			"link larry>gary ":          "drop|delay|jitter|dup|cut",
			"link larry>gary d":         "drop|delay|dup",
			"link larry>gary drop ":     "pushes",
			"link larry>gary drop 5% ":  "delay|jitter|dup|cut|--keep",
			"link larry>gary cut ":      "drop|delay|jitter|dup|--keep",
			"heal ":                     "gary|larry",
			"heal gary>":                "gary>larry",
			"heal gary larry>":          "larry>gary",
			"clock l":                   "larry",
			"clock larry ":              "",
			"watch fau":                 "faults",
			"cookie ":                   "rotate|accept",
			"time o":                    "on|off",
			"read --l":                  "--limit",
			"read AB":                   `"ABC 123"|abd`,
			"read AB* ":                 "--limit",
			"read --limit ":             "",
			"read AB* --limit ":         "",
			strings.Repeat("x ", 1<<16): "",
		} {
			if got := strings.Join(suggestionTexts(larry.Complete(t.Context(), before)), "|"); got != want {
				t.Errorf("%.60q: %s, want %s", before, got, want)
			}
		}
		if got := suggestionTexts(larry.Complete(t.Context(), "")); len(got) != len(commands)+1 { // +1 for "exit", an alias of "quit"
			t.Errorf("an empty line can go on with %q", got)
		}
		for before, want := range map[string]string{
			"quit":            commands[len(commands)-1].Help,
			"track_exit abd":  "gate 2, gary, 00:0",
			"gate 1":          "running on larry",
			"kill-node larry": "this node",
			"kill-node gary":  "alive",
			"set spaces":      "currently 100",
			"await members":   "until exactly N nodes are alive",
			"await members 2": "2 nodes alive now",
		} {
			if got := larry.Complete(t.Context(), before); len(got) == 0 || !strings.HasPrefix(got[0].Description, want) {
				t.Errorf("%q: %q, want %q", before, got, want)
			}
		}
		gary.crash()
		time.Sleep(15 * time.Second)
		if got := suggestionTexts(larry.Complete(t.Context(), "kill-node ")); !slices.Equal(got, []string{"larry"}) {
			t.Errorf("after the crash of gary: %q", got)
		}
	})
}

// Tab types the common prefix of the suggestions, so a shortened list must include the match that differs earliest.
func TestCompleteKeepsTheLastOfManyMatches(t *testing.T) {
	check := func(t *testing.T, before string, all []Suggestion) {
		t.Helper()
		got := suggestionTexts(all)
		if len(got) != maxSuggestions || !slices.Contains(got, "CAR000") || !slices.Contains(got, "CAR149") {
			t.Errorf("completing %q: got %q, want %d suggestions that include CAR000 and CAR149", before, got, maxSuggestions)
		}
	}
	var names []string
	for i := range 150 {
		names = append(names, fmt.Sprintf("CAR%03d", i))
	}

	t.Run("plates", func(t *testing.T) {
		withCluster(t, func(t *testing.T, l *testCluster) {
			larry := l.start("larry")
			for _, name := range names {
				larry.mustExec("track_entry " + name + " 1")
			}
			for _, before := range []string{"read ", "read c", "track_exit C"} {
				check(t, before, larry.Complete(t.Context(), before))
			}
		})
	})
	t.Run("files", func(t *testing.T) {
		t.Chdir(t.TempDir())
		for _, name := range names {
			if err := os.WriteFile(name, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		_, all := newTestShell(Options{}).Complete(t.Context(), "load C")
		check(t, "load C", all)
	})
}

func TestCompleteFiles(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"one.txt", "two words.txt", ".hidden", "sub/inner"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	s := newTestShell(Options{})
	s.Expand = expandHome(dir)
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	for before, want := range map[string]string{
		"source ":              `one.txt|pipe|sub/|"two words.txt"`,
		"source o":             "one.txt",
		"source .":             ".hidden",
		"source sub/":          "sub/inner",
		"source ./t":           `"./two words.txt"`,
		`source "t`:            `two words.txt"`,
		`source "s`:            `sub/`,
		"source ~/o":           "~/one.txt",
		"source " + dir + "/o": dir + "/one.txt",
		"source pipe/":         "", // must not open the pipe, which would block
		"source nowhere/":      "",
		"source one.txt ":      "echo:source one.txt ", // "source" takes one file, so this falls through to the session
		"spaces ":              "echo:spaces ",
	} {
		if _, all := s.Complete(t.Context(), before); strings.Join(suggestionTexts(all), "|") != want {
			t.Errorf("%q: %q, want %s", before, suggestionTexts(all), want)
		}
	}
}

func TestSourceRefusesNamedPipes(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	s := newTestShell(Options{})
	if err := s.Exec(t.Context(), "source "+pipe); err == nil || !strings.HasSuffix(err.Error(), ": it is not a regular file") {
		t.Error(err)
	}
}

func TestCompleteSuggestsCommandsBeforeTheNodeIsReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &Engine{Node: newUnstartedNode(t)}
		for before, want := range map[string]string{"qu": "quit", "exi": "exit", "gate ": "", "kill-node ": "", "track_exit ": ""} {
			if got := strings.Join(suggestionTexts(e.Complete(t.Context(), before)), "|"); got != want {
				t.Errorf("%q: %s, want %s", before, got, want)
			}
		}
	})
}
