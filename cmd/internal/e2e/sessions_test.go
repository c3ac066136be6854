package e2e

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parking/cmd/internal/session"
	"parking/node"
	"parking/node/testkit"
)

var update = flag.Bool("update", false, "replace wrong expectations in sessions and pages by the real answers")

// playSlots is a semaphore that limits how many sessions play at once.
var playSlots = make(chan struct{}, 3)

// playInParallel is like t.Parallel, but also holds one of playSlots until the test ends.
func playInParallel(t *testing.T) {
	t.Parallel()
	playSlots <- struct{}{}
	t.Cleanup(func() { <-playSlots })
}

func sessionFiles(t *testing.T) (all []string) {
	t.Helper()
	for _, pattern := range []string{"scripts/*.park", "README.md", "docs/*.md", "docs/*/*.md"} {
		paths, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, paths...)
	}
	return all
}

// eachFile runs test in a parallel subtest for each built-in session, and for each documentation page that contains a
// session. Pages under docs/ are skipped without -tags long or -update.
func eachFile(t *testing.T, test func(t *testing.T, path string)) {
	t.Helper()
	found := 0
	for _, path := range sessionFiles(t) {
		s, err := parse(path)
		if errors.Is(err, session.ErrNoSession) {
			continue
		}
		if found++; err != nil {
			t.Error(err)
			continue
		}
		if s.Title == s.Name {
			t.Errorf("%s has no title", path)
		}
		t.Run(filepath.Base(path), func(t *testing.T) {
			if strings.HasPrefix(path, "docs/") && !*update {
				testkit.NeedsLong(t, "plays a page of the manual")
			}
			playInParallel(t)
			test(t, path)
		})
	}
	if found < 9 {
		t.Errorf("only %d files have a session", found)
	}
}

func parse(path string) (*session.Script, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return session.Parse(path, f)
}

func wantPass(t *testing.T, path string, flags ...string) {
	t.Helper()
	startDemo(t, append(flags, path)...).wantPass(t, path)
}

// wantPass waits for d to exit, and checks that the session at path passed with nothing unexpected on stderr.
func (d *demoProcess) wantPass(t *testing.T, path string) {
	t.Helper()
	got := d.awaitExit(t, 0)
	name := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
	if !regexp.MustCompile(`\n` + name + `: [0-9]+ steps, [0-9]+ checks?, [0-9]+\.[0-9] s, ok\n`).MatchString(got) {
		t.Errorf("the transcript is\n%s", got)
	}
	if d.stderr.Len() > 0 {
		t.Errorf("stderr has %s", d.stderr.String())
	}
}

// steadySessions lists the sessions that pass reliably with real processes, even on a very busy machine.
var steadySessions = []string{"scripts/walkthrough.park", "scripts/crash.park", "scripts/disk.park", "README.md"}

// Every session must pass under the ledger it specifies, which defaults to the CRDT. Normally only steadySessions use
// real processes, and the rest run in virtual time or are skipped. With -tags long or -update, all use real processes,
// and sessions that specify no ledger also run under Raft.
func TestSessions(t *testing.T) {
	t.Parallel()
	eachFile(t, func(t *testing.T, path string) {
		if !testkit.Long && !*update && !slices.Contains(steadySessions, path) {
			if needsProcesses.MatchString(readRepoFile(t, path)) {
				testkit.NeedsLong(t, "races the timeouts of real processes")
			}
			if notes := wantSimulatedPass(t, path); notes != "" {
				t.Error(notes)
			}
			return
		}
		s, err := parse(path)
		if err != nil {
			t.Fatal(err)
		}
		ledgers := []string{cmp.Or(s.Ledger, node.Ledger)}
		if s.Ledger == "" && (testkit.Long || *update) {
			ledgers = append(ledgers, node.RaftLedger)
		}
		if *update {
			for _, ledger := range ledgers { // sequentially, since each run rewrites the file
				d := startDemo(t, "--update", "--ledger", ledger, path)
				d.awaitExit(t, 0)
				t.Log(d.stderr.String())
			}
			return
		}
		var playing []*demoProcess
		for _, ledger := range ledgers {
			playing = append(playing, startDemo(t, "--ledger", ledger, path))
		}
		for i, d := range playing {
			t.Log("with --ledger", ledgers[i])
			d.wantPass(t, path)
		}
	})
}

// releases has one subdirectory per release, named after its commit. The last release's holds its sessions, stripped of
// their prose.
const releases = "cmd/internal/e2e/testdata/releases"

// Sessions that users wrote for the last release must keep passing. If you change an answer on purpose, give the upgrade
// step in the changelog and apply it to the stored session.
func TestSessionsOfLastRelease(t *testing.T) {
	testkit.NeedsLong(t, "plays the sessions of the last release")
	t.Parallel()
	content := func(path string) string {
		var text strings.Builder
		lines, _ := readSession(t, path)
		for _, l := range lines {
			fmt.Fprintln(&text, l.isAnswer, strings.Fields(comment.ReplaceAllString(l.text, "")))
		}
		return text.String()
	}
	isCurrent := make(map[string]bool) // by content; TestSessions plays these
	for _, path := range sessionFiles(t) {
		isCurrent[content(path)] = true
	}
	stored, err := filepath.Glob(releases + "/*/*.park")
	if err != nil || len(stored) < 30 {
		t.Fatalf("listing the stored sessions: got %d and error %v, want at least 30", len(stored), err)
	}

	for _, path := range stored {
		if isCurrent[content(path)] {
			continue
		}
		t.Run(filepath.Base(path), func(t *testing.T) {
			playInParallel(t)
			if needsProcesses.MatchString(readRepoFile(t, path)) {
				wantPass(t, path)
			} else if notes := wantSimulatedPass(t, path); notes != "" {
				t.Errorf("playing %s: got notes, want none:\n%s", path, notes)
			}
		})
	}
}

// A sessionLine is a step or an expected answer in a session file.
type sessionLine struct {
	index    int // zero-based line number
	text     string
	isAnswer bool
}

var (
	fencePattern = regexp.MustCompile("^(\\s*)(```+|~~~+)\\s*(.*?)\\s*$")
	fieldPattern = regexp.MustCompile(`^(\s+\.[^.].* = ).*$`)
	comment      = regexp.MustCompile(`\s+#.*$`)
)

func (e sessionLine) falsified() string {
	if fieldPattern.MatchString(e.text) {
		return fieldPattern.ReplaceAllString(e.text, `$1"falsified"`)
	}
	return comment.ReplaceAllString(e.text, "") + " falsified"
}

// readSession returns the steps and expected answers in a session file or Markdown page, along with all of its raw lines.
func readSession(t *testing.T, path string) (all []sessionLine, lines []string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	lines = strings.Split(string(b), "\n")
	page := filepath.Ext(path) == ".md"
	fence, margin, info := "", "", ""
	for i, line := range lines {
		words := strings.TrimSpace(line)
		if m := fencePattern.FindStringSubmatch(line); page && m != nil {
			switch {
			case fence == "":
				margin, fence, info = m[1], m[2], m[3]
				continue
			case strings.HasPrefix(m[2], fence) && m[3] == "":
				fence = ""
				continue
			}
		}
		switch {
		case page && fence == "" && words == "<!--parking":
			margin, fence, info = "", "-->", "parking"
			continue
		case fence == "-->" && words == fence:
			fence = ""
			continue
		}
		if page && (fence == "" || info != "parking") || words == "" || words[0] == '#' {
			continue
		}
		line = strings.TrimPrefix(line, margin)
		all = append(all, sessionLine{i, line, strings.TrimLeft(line, " \t") != line})
	}
	return all, lines
}

// falsify copies a session and makes the first expected answer that matches kind wrong. It returns the copy's path, the
// text before and after the altered line, and that line's number.
func falsify(t *testing.T, path string, kind *regexp.Regexp) (file, before, after string, line int) {
	t.Helper()
	all, lines := readSession(t, path)
	// Pick the first answer, so that the session fails early.
	first := slices.IndexFunc(all, func(l sessionLine) bool { return l.isAnswer && kind.MatchString(l.text) })
	if first < 0 {
		t.Fatalf("%s has no expected answer that matches %s", path, kind)
	}
	wrong := all[first]
	before, after = strings.Join(lines[:wrong.index], "\n"), strings.Join(lines[wrong.index+1:], "\n")
	lines[wrong.index] = wrong.falsified()
	file = filepath.Join(t.TempDir(), filepath.Base(path))
	if err := errors.Join(os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600), os.Chmod(file, 0o640)); err != nil {
		t.Fatal(err)
	}
	return file, before, after, wrong.index + 1
}

// A wrong expectation must fail the session with a clear message, and --update must correct that line and nothing else.
func TestWrongExpectation(t *testing.T) {
	testkit.NeedsLong(t, "plays three sessions three times")
	t.Parallel()
	textPattern := regexp.MustCompile(`^\s+[^.\s]`)
	for _, c := range []struct {
		name, path string
		kind       *regexp.Regexp
	}{
		{"text", "scripts/crash.park", textPattern},
		{"a JSON field", "scripts/full.park", fieldPattern},
		{"a Markdown page", "docs/scripting.md", textPattern},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			file, before, after, line := falsify(t, c.path, c.kind)
			d := startDemo(t, file)
			if got := d.awaitExit(t, 1); !strings.Contains(got, ", failed\n") {
				t.Errorf("the transcript is\n%s", got)
			}
			want := fmt.Sprintf("%s:%d: unexpected answer\n  expected   ", file, line)
			if got := d.stderr.String(); !strings.HasPrefix(got, want) || !strings.Contains(got, "falsified\n  seen     ") && !strings.Contains(got, "\"falsified\"\n  seen     ") {
				t.Errorf("stderr has\n%s\nwant\n%s...", got, want)
			}

			d = startDemo(t, "--update", file)
			d.awaitExit(t, 0)
			if want := fmt.Sprintf("%s:%d: note: --update changes this check", file, line); !strings.HasPrefix(d.stderr.String(), want) {
				t.Errorf("with --update, stderr has\n%s\nwant\n%s...", d.stderr.String(), want)
			}
			now, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if got := string(now); !strings.HasPrefix(got, before) || !strings.HasSuffix(got, after) || strings.Contains(got, "falsified") {
				t.Errorf("the updated file is\n%s", got)
			}
			if info, err := os.Stat(file); err != nil || info.Mode() != 0o640 {
				t.Errorf("the file's mode is now %v, %v", info.Mode(), err)
			}
			wantPass(t, file)
		})
	}
}

// A step marked "!" is expected to fail, so a typo in it could pass unnoticed. The demo must warn about such a typo,
// but stay quiet when a valid command is refused.
func TestNoteAboutTypingMistake(t *testing.T) {
	t.Parallel()
	d := startDemo(t, sessionFile(t, "start larry\n! larry> gaet 1 enter A\n! larry> isolate gray\n! larry> read --stal\n! larry> track_exit A\n"))
	d.awaitExit(t, 0)
	notes := regexp.MustCompile(`(?m)^\S+:(\d): note: .* typo .*\n`).ReplaceAllString(d.stderr.String(), "$1")
	if notes != "234" {
		t.Errorf("stderr has\n%s", d.stderr.String())
	}
}

func TestInvalidUpdate(t *testing.T) {
	t.Parallel()
	d := startDemo(t, "--update", "failover")
	const refusal = "parking: cannot update the built-in session failover; pass the path of a session file\n"
	if got := d.awaitExit(t, 1); got != "" || d.stderr.String() != refusal {
		t.Errorf("the output is\n%s%s", got, d.stderr.String())
	}
	for name, text := range map[string]string{
		"a refusal":     "start larry\nlarry> spaces\n   7 spaces\nlarry> track_exit A\n",
		"misspelled":    "start larry\nlarry> track_entry A 1\nlarry> read\n   .vehicles.#.palte = [\"B\"]\n",
		"no such field": "start larry\nlarry> spaces\n   7 spaces\nlarry> spaces\n   .space = 1\n",
	} {
		file := sessionFile(t, text)
		startDemo(t, "--update", file).awaitExit(t, 1)
		if now, err := os.ReadFile(file); err != nil || string(now) != text {
			t.Errorf("%s: the file is now, %v\n%s", name, err, now)
		}
	}
}
