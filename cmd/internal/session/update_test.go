package session

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"parking/node/testkit"
)

// update applies --update to s as if its first command had answered with text, and returns the new source and the notes.
func update(s *Script, text string) (source, notes string, err error) {
	p := &player{script: s, report: Report{updated: splitLines(s.source)}}
	p.cfg.Note = func(line string) { notes += line + "\n" }
	c := s.lines[slices.IndexFunc(s.lines, func(l line) bool { return l.command != nil })].command
	err = p.update(answer{text: text, document: text}, slices.Concat(c.expected, c.expectedOnRaft))
	return strings.Join(p.report.updated, ""), notes, err
}

// updateRead is like update, for a script in which expected follows a "read". It returns only the new expectations.
func updateRead(t *testing.T, expected, text string) (updated, notes string, err error) {
	t.Helper()
	const before = "start a\na> read\n"
	s, err := Parse("x.park", strings.NewReader(before+expected))
	if err != nil {
		t.Fatal(err)
	}
	source, notes, err := update(s, text)
	return strings.TrimPrefix(source, before), notes, err
}

func TestUpdate(t *testing.T) {
	const gates = " GATE   NODE\n 1      larry\n 2      gary\n 3      larry\n"
	for name, c := range map[string]struct{ script, answer, want string }{
		"expectations that hold stay": {
			"   1   larry # so\n\n  3 ... # too\n", gates,
			"   1   larry # so\n\n  3 ... # too\n"},
		"the rows between replace what does not hold": {
			"   1 larry\n   2 harry  # why\n   3 larry\n", gates,
			"   1 larry\n    2      gary  # why\n   3 larry\n"},
		"every comment stays": {
			"   1 larry\n   2 moe # a\n   # b\n   3 moe # c\n", gates,
			"   1 larry\n    2      gary # a\n   # b\n    3      larry # c\n"},
		"a bare wildcard doesn't take the wrong line's row": {
			"   1 larry\n   2 moe\n   ...\n", gates,
			"   1 larry\n    2      gary\n   ...\n"},
		"nor does any other loose line": {
			"   1 moe\n   larry\n", gates,
			"    GATE   NODE\n    1      larry\n    2      gary\n   larry\n"},
		"words that can vary stay if they were expected": {
			"   gates split gates 1-4 had two owners for ... partition\n",
			" gates   split  gates 1-4 ran on two nodes for 1.2 s (12:00:00-12:00:01), during partition a | b\n",
			"    gates   split  gates 1-4 ran on two nodes for ... partition ...\n"},
		"so do the peers of a read": {
			"   same on gary 2 of 100 taken\n", "crdt on larry   digest b557 0b10   same on gary   1 of 100 taken\n",
			"   crdt on larry   digest ...   same on gary   1 of 100 taken\n"},
		"and a row that only some runs print": {
			"   warning low on space\n", " node      larry\n warning   little space\n",
			"    node      larry\n    warning   ... space\n"},
		"an incarnation stays a wildcard": {
			"   larry/1a2b 3 own exit\n", " larry/ffee   3   12:00:00   own   entry\n",
			"    larry/...   3   ...   own   entry\n"},
		"several in a row, and a range": {
			"\t1-2 moe\n\t3 moe\n", gates,
			"\t GATE   NODE\n\t 1      larry\n\t 2      gary\n\t 3      larry\n"},
		"line ends stay": {
			"   5 gary\r\n   3 larry\r\n", " 2   gary\n 3   larry\n",
			"    2   gary\r\n   3 larry\r\n"},
		"no end at all": {
			"   5 larry", " 2   gary\n 3   larry\n",
			"    2   gary\n    3   larry"},
		"values that differ from run to run": {
			"   x\n", "crdt on larry   digest b557 0b10   same on gary   1 of 100 taken\n A   1   larry   01:44:15  1m00s\n version   larry/76f12f65817d9674=7 gary/76f12f65817d9674=8\n process   3593\n gary   127.0.0.1:39255   alive\nerror: not within 200ms: (since 2026-11-25 01:44:15)\nok   after 4ms\n",
			"   crdt on larry   digest ...   1 of 100 taken\n    A   1   larry   ...\n    version   ...\n    process   ...\n    gary   ...   alive\n   error: not within 200ms: (since ...\n   ok   after ...\n"},
		"words with a special meaning in a script": {
			"   nope\n", "1-4 larry #1\n.x = 1\n12:00:00.000  # gate 1\n",
			"   \"1-4\" larry \"#1\"\n   \".x\" = 1\n   ...  \"#\" gate 1\n"},
		"plates that look like what varies": {
			"   x\n", " 5ms   1   larry   01:44:15  0s\n raft:   1   larry   01:44:15  0s\n A…B   1   larry   01:44:15  0s\n",
			"    5ms   1   larry   ...\n    \"raft:\"   1   larry   ...\n    ...   1   larry   ...\n"},
		"fields that vary": {
			"   .digest = \"\"\n   .vehicles = []\n   .version.a* = 1\n", `{"digest":"ab","vehicles":[{"plate":"5ms","since":"x"}],"version":{"a/1":2}}`,
			"   .digest = ...\n   .vehicles = [{\"plate\":\"5ms\",\"since\":...}]\n   .version.a* = 2\n"},
		"fields": {
			"   .a  =  [1,  2]\n   .b=\"x\"  # why\n   .c.#.d = 3\n", `{"a":[1,2],"b":{"x": 1},"c":[{"d":1},{"d":2}]}`,
			"   .a  =  [1,  2]\n   .b={\"x\":1}  # why\n   .c.#.d = [1,2]\n"},
	} {
		if got, _, err := updateRead(t, c.script, c.answer); err != nil || got != c.want {
			t.Errorf("%s: updating\n%q\ngot (error: %v)\n%q\nwant\n%q", name, c.script, err, got, c.want)
		}
	}
}

// If the answer has nothing to put in an expectation's place, only the author can decide to delete it.
func TestUpdateDropsNoCheck(t *testing.T) {
	const gates = " 1   larry\n 2   gary\n"
	for name, c := range map[string]struct{ expected, answer string }{
		"a row is gone":           {"   5 moe\n   1 larry\n", gates},
		"the first row is gone":   {"   AAA\n   BBB\n", "PLATE GATE\nBBB 1\n"},
		"rows are in a new order": {"   2 gary\n   1 larry\n", gates},
		"two lines, one row":      {"   5 moe\n   6 moe\n   2 gary\n", gates},
		"a range is shorter":      {"   1-3 larry\n", gates},
		"an empty answer":         {"   ok\n", ""},
		"an empty answer on Raft": {"   raft: error\n", ""},
		"the whole row varies":    {"   12:00:00\n", "12:00:01\n"},
		"a row is left out":       {"   slow\n", " warning   little space\n"},
	} {
		got, _, err := updateRead(t, c.expected, c.answer)

		if want := "--update would have to drop a check"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: updating %q: got error %v, want %q", name, c.expected, err, want)
		}
		if got != c.expected {
			t.Errorf("%s: updating %q: got %q, want no change", name, c.expected, got)
		}
	}
}

func TestUpdateReportsEveryChange(t *testing.T) {
	const (
		changes = "x.park:3: note: --update changes this check\n"
		masks   = "x.park:3: note: --update changes this check and writes ... for values that vary; make sure that it still checks enough\n"
	)
	for name, c := range map[string]struct{ expected, answer, want string }{
		"no change":          {"   ok\n", "ok\n", ""},
		"another outcome":    {"   raft: error\n", "ok\n", changes + "  - error\n  + ok\n"},
		"a word that varies": {"   took 1ms\n", "took 2ms\n", masks + "  - took 1ms\n  + took ...\n"},
		"a field":            {"   .a = [1]\n", `{"a":[]}`, changes + "  - .a = [1]\n  + .a = []\n"},
		"a field that varies": {
			`   .leader = "a"`, `{"leader":"b"}`, masks + "  - .leader = \"a\"\n  + .leader = ...\n"},
	} {
		if _, notes, err := updateRead(t, c.expected, c.answer); err != nil || notes != c.want {
			t.Errorf("%s: updating %q: got notes %q and error %v, want notes %q", name, c.expected, notes, err, c.want)
		}
	}
}

func TestUpdatePage(t *testing.T) {
	for name, page := range map[string]string{
		"in a list":      "# Page\r\n\r\n   prose\r\n\r\n- list\r\n\r\n  ```parking\r\n  start a\r\n  a> read\r\n     x\r\n  ```\r\n\r\n   x\r\n",
		"in a quotation": "# Page\n\n> ```parking\n> start a\n> a> read\n>    x\n> ```\n\n   x\n",
		"in both":        "# Page\n\n1.\t>```parking\n\t>start a\n\t> a> read\n\t>\tx\n\t>```\n\n   x\n",
	} {
		s, err := Parse("x.md", strings.NewReader(page))
		if err != nil {
			t.Fatal(err)
		}
		got, _, err := update(s, "y\nz\n")
		if err != nil {
			t.Fatal(err)
		}
		before, after, _ := strings.Cut(page, "x")
		line := before[strings.LastIndex(before, "\n")+1:]
		end, _, _ := strings.Cut(after, "\n")
		if want := before + "y" + end + "\n" + line + "z" + after; got != want {
			t.Errorf("%s: the page is\n%q, want\n%q", name, got, want)
		}
	}
}

// When --update rewrites expectations inside an HTML comment, the closing --> must stay at the end, and any --> in the
// answer must not close the comment early.
func TestUpdateComment(t *testing.T) {
	const before = "<!--parking\nstart a\na> read\n"
	for _, c := range []struct{ old, answer, want string }{
		{"  x -->\r\n", "y\nz\n", "  y\r\n  z -->\r\n"},
		{"  y\n  x 1-->", "y\nz 1\n", "  y\n  z 1-->"},
		{"  -  -->\n", "a --> b\n", "  a ... b  -->\n"},
		{"  .a = 1 -->\n", `{"a":"-->"}`, `  .a = "--\u003e" -->` + "\n"},
		{"  raft: x -->\n", "y\nz\n", "  raft: y\n  raft: z -->\n"},
	} {
		s, err := Parse("x.md", strings.NewReader(before+c.old))
		if err != nil {
			t.Fatal(err)
		}
		if got, _, err := update(s, c.answer); err != nil || got != before+c.want {
			t.Errorf("%q becomes %q, %v; want %q", c.old, got, err, c.want)
		}
	}
}

func TestSave(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "x.park"), filepath.Join(dir, "link.park")
	const text = "start larry\nlarry> gates\n   9 larry\nlarry> gates\n   .gates.0.gate = 7\n   .gates.1.gate = 2\n"
	if err := errors.Join(os.WriteFile(file, []byte(text), 0o600), os.Chmod(file, 0o604)); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(file, link); err != nil {
		t.Fatal(err)
	}
	cfg := testConfig(t, new(strings.Builder))
	cfg.Update = true
	r := playScript(t.Context(), t, cfg, text)
	if r.Err != nil || r.Updated() != 2 {
		t.Fatal(r, r.Updated(), r.Err)
	}
	if err := r.Save(link); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(file)
	want := "start larry\nlarry> gates\n    1   larry   running\n    2   larry   running\n    3   larry   running\n    4   larry   running\nlarry> gates\n   .gates.0.gate = 1\n   .gates.1.gate = 2\n"
	if err != nil || string(got) != want {
		t.Errorf("the file is, %v\n%s", err, got)
	}
	if info, err := os.Lstat(file); err != nil || info.Mode() != 0o604 {
		t.Errorf("its mode is %v, %v", info.Mode(), err)
	}
	if info, err := os.Lstat(link); err != nil || info.Mode().Type() != os.ModeSymlink {
		t.Errorf("the link is %v, %v", info.Mode(), err)
	}
	if err := r.Save(file); err == nil || !strings.HasSuffix(err.Error(), "was not updated because it changed while the session was playing") {
		t.Errorf("a file that has changed: %v", err)
	}
	if err := r.Save(dir); err == nil || strings.Contains(err.Error(), "changed") {
		t.Errorf("a directory: %v", err)
	}
	if r = playScript(t.Context(), t, cfg, want); r.Updated() != 0 || r.Save(filepath.Join(dir, "none")) != nil {
		t.Error("Save writes although all expectations hold")
	}
}

// Under Raft, --update must change only "raft:" lines, because the others apply to the CRDT ledger too. If the session
// itself selects Raft, any expectation may change.
func TestUpdateUnderRaft(t *testing.T) {
	testkit.NeedsLong(t, "waits a second for each node to end")
	cfg := testConfig(t, new(strings.Builder))
	cfg.Update, cfg.Ledger = true, "raft"
	for script, want := range map[string]string{
		"start a\na> gates\n   9 moe\n   raft: 1 moe  # so\n   raft: 2-4 larry\n":             "start a\na> gates\n   9 moe\n   raft:  1   larry   running  # so\n   raft: 2-4 larry\n",
		"start a\na> gates\n   .gates.0.gate = 9\n   raft: .gates.0.gate = 7\n":               "start a\na> gates\n   .gates.0.gate = 9\n   raft: .gates.0.gate = 1\n",
		"start a --ledger raft\na> gates\n   1 moe\n   2-4 larry\n":                           "start a --ledger raft\na> gates\n    1   larry   running\n   2-4 larry\n",
		"start a\na> track_exit X\n   ok\n   raft: the lot is full\na> gates\n   1-4 larry\n": "start a\na> track_exit X\n   ok\n   raft: error: X is not in the lot\na> gates\n   1-4 larry\n",
	} {
		if r := playScript(t.Context(), t, cfg, script); r.Err != nil || strings.Join(r.updated, "") != want {
			t.Errorf("%q\n becomes %q\n want    %q, %v", script, strings.Join(r.updated, ""), want, r.Err)
		}
	}
	r := playScript(t.Context(), t, cfg, "start a\na> gates\n   1 moe\n")
	if want := "3: the answer differs under --ledger raft, but --update only changes lines that start with \"raft:\"\n"; r.Err == nil || !strings.Contains(r.Err.Error(), want) {
		t.Errorf("a line for both ledgers gives %v", r.Err)
	}
}

func FuzzUpdate(f *testing.F) {
	f.Add("1-4 larry # x\n.\n a ... b", " 1   larry 12:00:00\n#\n.x\n ...\n2-3\n\"#\" (1s)\n")
	f.Add("1 moe # x\n2-3 gary\n...", " 1   larry 12:00:00\n#\n.x\n ...\n2-3\n\"#\" (1s)\n")
	f.Fuzz(func(t *testing.T, expected, shown string) {
		var script strings.Builder
		script.WriteString("start a\na> read\n")
		for line := range strings.Lines(expected) {
			script.WriteString("  " + strings.TrimSpace(line) + "\n")
		}
		s, err := Parse("x.park", strings.NewReader(script.String()))
		if err != nil || !utf8.ValidString(shown) { // nodes always answer in UTF-8
			return
		}
		c := s.lines[1].command
		if c == nil || len(c.expected) == 0 || c.expected[0].path != "" || strings.ContainsFunc(strings.ReplaceAll(shown, "\n", ""), isControl) {
			return
		}
		if len(c.expectedOnRaft) > 0 {
			return
		}
		text, notes, err := update(s, shown)
		if err != nil { // it would have dropped a check
			return
		}
		if text != s.source && notes == "" {
			t.Fatalf("updating from the answer %q changed the script without a note:\n%s", shown, text)
		}
		now, err := Parse("x.park", strings.NewReader(text))
		if err != nil {
			t.Fatalf("after updating its expectations, the script no longer parses: %v\nscript:\n%s", err, text)
		}
		got, err := answer{text: shown}.check(now.lines[1].command.expected)
		if err != nil {
			t.Fatalf("expectations updated from the answer %q don't match that answer: %v\nscript:\n%s", shown, err, text)
		}
		want := 0
		for _, x := range c.expected {
			want += len(slices.Collect(x.expectedRows))
		}
		if got < want {
			t.Fatalf("updating from the answer %q left %d checks, want at least %d:\n%s", shown, got, want, text)
		}
	})
}
