package session

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"parking/node/lab/testkit"
)

// updateScript returns script as --update would rewrite it if its first command answered with text.
func updateScript(t *testing.T, script, text string) string {
	t.Helper()
	s, err := Parse("x.park", strings.NewReader(script))
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range s.lines {
		if l.command == nil {
			continue
		}
		updated := splitLines(s.source)
		if err := updated.replaceExpectations(l.command.expected, answer{text: text, document: text}, new(runState)); err != nil {
			t.Fatal(err)
		}
		return strings.Join(updated, "")
	}
	t.Fatal("no command")
	return ""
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
		"nothing between": {
			"   1 larry\n   # so\n   5 larry\n   2 gary\n   3 larry\n", gates,
			"   1 larry\n   # so\n   2 gary\n   3 larry\n"},
		"several in a row, and a range": {
			"\t1-2 moe\n\t3 moe\n", gates,
			"\t GATE   NODE\n\t 1      larry\n\t 2      gary\n\t 3      larry\n"},
		"line ends stay": {
			"   5 larry\r\n   3 larry\r\n", " 2   gary\n 3   larry\n",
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
		const before = "start a\na> read\n"
		got := updateScript(t, before+c.script, c.answer)
		if want := before + c.want; got != want {
			t.Errorf("%s: the script is now\n%q\nwant\n%q", name, got, want)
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
		updated := splitLines(s.source)
		if err := updated.replaceExpectations(s.lines[3].command.expected, answer{text: "y\nz\n"}, new(runState)); err != nil {
			t.Fatal(err)
		}
		before, after, _ := strings.Cut(page, "x")
		line := before[strings.LastIndex(before, "\n")+1:]
		end, _, _ := strings.Cut(after, "\n")
		if got, want := strings.Join(updated, ""), before+"y"+end+"\n"+line+"z"+after; got != want {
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
		{"  y\n  x-->", "y\n", "  y\n  -->"},
		{"  -  -->\n", "a --> b\n", "  a ... b  -->\n"},
		{"  .a = 1 -->\n", `{"a":"-->"}`, `  .a = "--\u003e" -->` + "\n"},
		{"  raft: x -->\n", "", "  raft: ... -->\n"},
		{"  raft: y\n  raft: x -->\n", "y\n", "  raft: y\n  -->\n"},
	} {
		s, err := Parse("x.md", strings.NewReader(before+c.old))
		if err != nil {
			t.Fatal(err)
		}
		read, updated := s.lines[1].command, splitLines(s.source)
		err = updated.replaceExpectations(append(read.expected, read.expectedOnRaft...), answer{text: c.answer, document: c.answer}, new(runState))
		if got := strings.Join(updated, ""); err != nil || got != before+c.want {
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
		updated := splitLines(s.source)
		if err := updated.replaceExpectations(c.expected, answer{text: shown}, new(runState)); err != nil {
			t.Fatal(err)
		}
		text := strings.Join(updated, "")
		now, err := Parse("x.park", strings.NewReader(text))
		if err != nil {
			t.Fatalf("after updating its expectations, the script no longer parses: %v\nscript:\n%s", err, text)
		}
		if _, err := (answer{text: shown}).check(now.lines[1].command.expected); err != nil {
			t.Fatalf("expectations updated from the answer %q don't match that answer: %v\nscript:\n%s", shown, err, text)
		}
	})
}
