package session

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"
	encoding "golang.org/x/text/encoding/unicode"

	"parking/repl"
	"parking/repl/spelling"
)

func TestParse(t *testing.T) {
	s, err := Parse("dir/two gates.park", strings.NewReader("# Two gates.\r\n\r\nstart larry gary --gates 2\t# both\r\n  # a comment\nlarry>gates\t# which\n    1-2   larry\n\n\t... running # so\n!gary\u00a0> track_exit \"# 1\"\nkill larry\nstart larry\nstop gary\nlarry> kill-node 'larry'"))
	if err != nil {
		t.Fatal(err)
	}
	if s.Name != "two gates" || s.Title != "Two gates." {
		t.Errorf("name %q, title %q", s.Name, s.Title)
	}
	var got []string
	for _, l := range s.lines {
		text := l.Prose
		if l.action != nil {
			text = stepText(l)
		}
		got = append(got, text)
	}
	want := []string{"Two gates.", "", "start larry gary --gates 2", "larry> gates\t# which", "", `gary> track_exit "# 1"`, "kill larry", "start larry", "stop gary", "larry> kill-node 'larry'"}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("lines\n%q, want\n%q", got, want)
	}
	gates := s.lines[3].command
	if len(gates.expected) != 2 || gates.expected[0].line != 6 || gates.expected[1].line != 8 {
		t.Errorf("expectations %+v", gates.expected)
	}
	if c := s.lines[5].command; !c.wantRefusal || gates.wantRefusal {
		t.Errorf("only track_exit should expect a refusal: %+v, %+v", c, gates)
	}
	if c := s.lines[9].command; c.stopsNode != "larry" {
		t.Errorf("kill-node ends %q", c.stopsNode)
	}
}

func TestParseErrors(t *testing.T) {
	for script, want := range map[string]string{
		"larry runs":                      `1: unknown step "larry"; expected "NAME> COMMAND", "! NAME> COMMAND", "start NAME...", "restart NAME", "kill NAME", "stop NAME" or "# TEXT"`,
		"pause gary":                      `1: "pause" is a command, so it needs a node's prompt; put "NAME>" before it`,
		"stert larry":                     `1: unknown step "stert"; did you mean "start"?`,
		"start a\nRestart a":              `2: unknown step "Restart"; did you mean "restart"?`,
		"start a\na read":                 `2: missing ">" after "a"; write: a> read`,
		"sleep 1s":                        `1: a session can't sleep; wait for a condition instead, with "NAME> await CONDITION"`,
		"start larry+":                    `1: invalid name "": use 1 to 32 lowercase letters, digits or hyphens`,
		"start larry+gary gary":           `1: gary is already running; use a different name, or write "restart gary"`,
		"restart":                         `1: "restart" takes one node name and optional flags, as in "restart larry"`,
		"start a b\nrestart a b":          `2: "restart" takes one node name and optional flags, as in "restart larry"`,
		"start larry\nrestart gary":       `2: can't restart "gary" because it was never started; write: start gary`,
		"start a\na> read\n  .x = 1\n  1": `4: can't check both text and JSON fields (.PATH = VALUE) in one answer; use one kind, or repeat the command`,
		"start a\na> read\n  1\n  .x = 1": `4: can't check both text and JSON fields`,
		"start a\na> read\n  .x 1":        `3: invalid field: expected .PATH = VALUE with a JSON value, such as .spaces.free = 99 or .code = "full"`,
		"start a\na> read\n  .x =":        `3: invalid field: expected .PATH = VALUE`,
		"start a\na> read\n  .= 1":        `3: invalid field: expected .PATH = VALUE`,
		"start a\na> read\n  .x = full":   `3: full is not valid JSON (`,
		"start a\na> read\n  .x = [1":     `3: [1 is not valid JSON (it is incomplete)`,
		"start a\na> read\n  .x = 1 2":    `3: unexpected "2" after the value; write one field per line`,
		"! start larry":                   `1: unknown step "!"`,
		"\n\nstart":                       `3: "start" takes node names followed by flags`,
		"start --spaces 3 larry":          `1: "start" takes node names followed by flags`,
		"start a --ledger RAFT":           `1: unknown ledger "RAFT": expected crdt or raft`,
		"start a --ledger raft\nrestart a --spaces 3 --ledger=crdt": `2: all nodes in a session must use the same ledger, and an earlier line has --ledger raft`,
		"start a\na> read\n  raft:":                                 `3: raft: must be followed by the expected output`,
		"start Larry":                                               `1: invalid name "Larry": use 1 to 32 lowercase letters, digits or hyphens`,
		"start larry gary larry":                                    `1: larry is already running`,
		"start larry\nkill larry\nlarry> read":                      `3: no nodes are running at this point; start "larry" first`,
		"start larry gary\nlary> read":                              `2: "lary" is not running at this point; start it first, or use a running node: gary, larry`,
		"start larry\nlarry>":                                       `2: missing command after "larry>"`,
		"start larry\nlarry> # read":                                `2: missing command after "larry>"`,
		"start larry\nlarry> quit\nstop larry":                      `3: no nodes are running at this point; start "larry" first`,
		"start a b\na> kill-node b\nb> read":                        `3: "b" is not running at this point; start it first, or use a running node: a`,
		"start a b\na> KILL_NODE(“b”);\nb> read":                    `3: "b" is not running at this point; start it first, or use a running node: a`,
		"start a b\nb> quit;\nb> read":                              `3: "b" is not running at this point; start it first, or use a running node: a`,
		"start larry\nkill":                                         `2: "kill" takes one node name, as in "kill larry"`,
		"start a b\nstop a b":                                       `2: "stop" takes one node name, as in "stop larry"`,
		"start larry\n   larry":                                     `2: an indented line is expected output`,
		"start a\na> read\n# so\n  1":                               `4: an indented line is expected output`,
		"start a\na> gates\n  4-1 a":                                `3: the range 4-1 is backwards; write 1-4, or quote it if it isn't a range`,
		"start a\n! a> quit\n! a> read\nb> read":                    `4: "b" is not running at this point; start it first, or use a running node: a`,
	} {
		_, err := Parse("x.park", strings.NewReader(script))
		if err == nil || !strings.HasPrefix(err.Error(), "x.park:"+want) {
			t.Errorf("%q\n gives %v\n want  x.park:%s", script, err, want)
		}
	}
	if _, err := Parse("x.park", strings.NewReader(strings.Repeat("\n", maxScriptSize+1))); err == nil {
		t.Error("a script that is too long is accepted")
	}
}

// A file without steps must be rejected, since it would always pass.
func TestParseFileWithoutSession(t *testing.T) {
	for _, text := range []string{"", "\ufeff", "\n\n", "# Only prose.\n", "   # a comment\n"} {
		if _, err := Parse("x.park", strings.NewReader(text)); err == nil || !strings.HasPrefix(err.Error(), "x.park: the session has no steps; ") {
			t.Errorf("%q gives %v", text, err)
		}
	}
	if _, err := Parse("x.md", strings.NewReader("```parking\n# Only prose.\n```\n")); !errors.Is(err, errEmpty) {
		t.Errorf("a page with an empty session gives %v", err)
	}
}

func TestParseEncodings(t *testing.T) {
	const text = "# Ü\nstart larry\nlarry> read\n   1 larry\n"
	utf16 := func(order encoding.Endianness) string {
		out, err := encoding.UTF16(order, encoding.UseBOM).NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	for name, saved := range map[string]string{
		"plain":      text,
		"UTF-8 mark": "\ufeff" + text,
		"Windows":    strings.ReplaceAll(text, "\n", "\r\n"),
		"UTF-16 LE":  utf16(encoding.LittleEndian),
		"UTF-16 BE":  utf16(encoding.BigEndian),
		"tabs":       strings.ReplaceAll(text, "   ", "\t"),
		"NBSP":       strings.ReplaceAll(text, "larry>", "larry\u00a0>\u00a0"),
	} {
		s, err := Parse("x.park", strings.NewReader(saved))
		if err != nil {
			t.Errorf("%s: Parse(%q): unexpected error: %v", name, saved, err)
			continue
		}
		if want := "Ü"; s.Title != want {
			t.Errorf("%s: parsed script has title %q, want %q", name, s.Title, want)
		}
		if len(s.lines) != 3 {
			t.Errorf("%s: parsed script has %d lines, want 3", name, len(s.lines))
			continue
		}
		c := s.lines[len(s.lines)-1].command
		if c.node != "larry" || c.line != "read" {
			t.Errorf(`%s: parsed script ends with command %q on node %q, want "read" on "larry"`, name, c.line, c.node)
		}
		if len(c.expected) != 1 {
			t.Errorf("%s: parsed command has %d expectations, want 1: %+v", name, len(c.expected), c.expected)
			continue
		}
		if got := c.expected[0].line; got != 4 {
			t.Errorf("%s: parsed expectation is on line %d, want 4", name, got)
		}
	}
}

// A step with invalid UTF-8 or a control character must be rejected with its line number. Invalid UTF-8 in a comment is
// tolerated.
func TestParseRefusesOtherEncodings(t *testing.T) {
	for text, want := range map[string]string{
		"# M\xfcnchen\nstart larry\nlarry> read M\xdc": "x.park:3: a letter here is not in UTF-8",
		"#\x00 \x00A\x00\n\x00":                        "x.park:1: this is not text in UTF-8, but perhaps UTF-16 without a byte-order mark",
		"start larry\x1b[2J\n":                         "x.park:1: this line contains a control character (U+001B)",
		"start larry\u0085\nlarry> read \u0085 x":      "x.park:2: this line contains a control character (U+0085)",
	} {
		if _, err := Parse("x.park", strings.NewReader(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestParseTypographicCharacters(t *testing.T) {
	s, err := Parse("x.park", strings.NewReader("start larry —spaces 3\nlarry> read\n   … “ABC 123” 1 … larry\n   1–2 ‘larry’\n"))
	if err != nil {
		t.Fatal(err)
	}
	if got := stepText(s.lines[0]); got != "start larry --spaces 3" {
		t.Errorf("the start is read as %q", got)
	}
	held, err := answer{text: "on larry \"ABC 123\" 1 of larry\n1 larry\n2 larry"}.check(s.lines[1].command.expected)
	if held != 3 || err != nil {
		t.Errorf("%d expectations hold, %v", held, err)
	}
	for text, want := range map[string]string{
		"start a\na> read\n .x = ‘y’":        `3: ‘y’ is not valid JSON (it contains curly quotes); strings need double quotes, as in .code = "full"`,
		"start a\na> track_entry \"\xdc\" 1": "2: a letter here is not in UTF-8, but in the code page of another system; save the file as UTF-8",
	} {
		if _, err := Parse("x.park", strings.NewReader(text)); err == nil || err.Error() != "x.park:"+want {
			t.Errorf("%q gives %v", text, err)
		}
	}
	if _, err := Parse("x.park", strings.NewReader("# \xdc, as it always was\nstart a\n")); err != nil {
		t.Errorf("prose in another code page: %v", err)
	}
}

const testPage = "The `lot`, briefly\n===\n\nProse.\n\n```console\nlarry> not this\n```\n\n## Skipped\n\n## First *look*\n\n```parking\n# Both.\nstart larry+gary moe\n```\n" +
	"- a list\n\n  ~~~~parking\n  larry> read\n    .spaces.free = 99\n  ~~~~\n\n## Then\n\n````markdown\n```parking\nkill larry\n```\n````\n\n```Parking\nstop larry\n```\n"

func TestParsePage(t *testing.T) {
	s, err := Parse("docs/lot.md", strings.NewReader("\ufeff"+testPage))
	if err != nil {
		t.Fatal(err)
	}
	if s.Name != "lot" || s.Title != "The lot, briefly" {
		t.Errorf("name %q, title %q", s.Name, s.Title)
	}
	var got []string
	for _, l := range s.lines {
		text := l.Title + l.Prose
		if l.action != nil {
			text = fmt.Sprint(l.number, " ", stepText(l))
		}
		got = append(got, text)
	}
	want := []string{"The lot, briefly", "", "First look", "Both.", "16 start larry+gary moe", "", "21 larry> read", "", "Then", "34 stop larry"}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("lines\n%q, want\n%q", got, want)
	}
	if c := s.lines[6].command; len(c.expected) != 1 || c.expected[0].line != 22 || c.expected[0].path != "spaces.free" {
		t.Errorf("fields %+v", c.expected)
	}
	for page, want := range map[string]string{
		"# A\n\n```\nstart larry\n```\n":                               "x.MD: no session found on this page; put the steps in code blocks that start with ```parking",
		"# A\n\n```parking\nstart larry\nstert gary\n```\n":            `x.MD:5: unknown step "stert"`,
		"```parking\nstart a\na> read\n```\n\n```parking\n   1\n```\n": "x.MD:7: an indented line is expected output",
		"A\n<!--parking\nstart a\n\nb> read\n-->\n":                    `x.MD:5: "b" is not running at this point`,
	} {
		if _, err := Parse("x.MD", strings.NewReader(page)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q\n gives %v\n want  %s", page, err, want)
		}
	}
}

// Steps in a <!--parking comment are hidden from readers, but must still be played.
func TestParseCommentsOfPage(t *testing.T) {
	const page = "# A\n\n<!--parking\nstart larry\n\nlarry> await members 1\n-->\n```parking\nlarry> read\n```\n\n<!-- larry> gates -->\n\n<!--parking\n-->\n"
	s, err := Parse("a.md", strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, l := range s.lines {
		if l.action != nil {
			got = append(got, fmt.Sprint(l.number, " ", stepText(l)))
		}
	}
	if want := []string{"4 start larry", "6 larry> await members 1", "9 larry> read"}; !slices.Equal(got, want) {
		t.Errorf("steps %q, want %q", got, want)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(false, "# T\nstart larry+moe gary --gates 2\nlarry> gates\n  1-4 larry\n! gary> quit # x\nkill larry\nstop gary\nrestart larry")
	f.Add(false, "start a\na> kill-node \"a\"\n\t0-0 ... ()\n")
	f.Add(false, "start a\na> read\n .a.#(b==\"=\")#.c|@reverse = [{\"a\":1e3}] # x\n .b = 1\n")
	f.Add(false, "!>\n> \n#\n \x00\n#\r\n\f")
	f.Add(false, "start a\r\r0")
	f.Add(false, "\xff\xfe#\x00\n\x01\r\x00\r\x000\x00") // UTF-16, with a 0x0a byte inside a character
	f.Add(true, testPage)
	f.Add(true, "> -\t<!--parking start a -->\n\n`<!--parking`\n>\t<p\n-\t```parking\n\ta> read")
	f.Fuzz(func(t *testing.T, page bool, text string) {
		file := "x.park"
		if page {
			file = "x.md"
		}
		s, err := Parse(file, strings.NewReader(text))
		if err != nil {
			line, ok := errors.AsType[*repl.LineError](err)
			hasLine := ok && line.Line >= 1 && line.Line <= countLines(t, text) && !strings.Contains(err.Error(), "\n")
			if !hasLine && !errors.Is(err, ErrNoSession) && !errors.Is(err, errEmpty) {
				t.Fatalf("the error %q has no line of the script", err)
			}
			return
		}
		for _, l := range s.lines {
			if l.command != nil {
				_, _ = answer{text: text, document: text}.check(l.command.expected)
			}
		}
	})
}

// countLines returns how many lines an editor would show. Carriage returns count only in a file without line feeds.
func countLines(t *testing.T, file string) int {
	t.Helper()
	text, err := io.ReadAll(spelling.DecodeText(strings.NewReader(file)))
	if err != nil {
		t.Fatal(err)
	}
	return 1 + cmp.Or(bytes.Count(text, []byte("\n")), bytes.Count(text, []byte("\r")))
}

func stepText(l line) string {
	if l.Node != "" {
		return l.Node + "> " + l.Command
	}
	return text.StripEscape(l.Command)
}
