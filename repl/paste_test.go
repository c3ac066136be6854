package repl

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"
)

func TestParseAcceptsPastedLines(t *testing.T) {
	for line, want := range map[string]string{
		"track_entry\u00a0\"ABC 123\"\u202f1":   "track_entry|ABC 123|1",
		"track_entry\u3000ABC\u30001":           "track_entry|ABC|1",
		"\u200btrack_\u00adentry A\u2060BC 1":   "track_entry|ABC|1",
		"read\u200b":                            "read",
		"track_entry “ABC 123” 1":               "track_entry|ABC 123|1",
		"track_entry „ABC 123“ 1":               "track_entry|ABC 123|1",
		"track_entry «ABC 123» 1":               "track_entry|ABC 123|1",
		"track_entry ‘O’BRIEN 1’ 1":             "track_entry|O’BRIEN 1|1",
		"track_entry “ABC 123\" 1":              "track_entry|ABC 123|1",
		"track_entry O’BRIEN 1":                 "track_entry|O’BRIEN|1",
		"track_entry '“2FAST4U”' 1":             "track_entry|“2FAST4U”|1",
		"track_entry \"A\u00a0B\" 1":            "track_entry|A\u00a0B|1",
		"read —limit 5":                         "read|--limit|5",
		"read A—limit":                          "read|A—limit",
		`track_entry "ABC 140", 1`:              "track_entry|ABC 140|1",
		`track_entry "ABC 140",1`:               "track_entry|ABC 140|1",
		`track_entry "ABC 140" , 1`:             "track_entry|ABC 140|1",
		"track_entry “ABC 140”, 1":              "track_entry|ABC 140|1",
		`track_entry ABC140, 1`:                 "track_entry|ABC140|1",
		`track_entry "ABC,140," 1`:              "track_entry|ABC,140,|1",
		`track_entry ABC,140 1`:                 "track_entry|ABC,140|1",
		`track_entry ABC\, 1`:                   "track_entry|ABC,|1",
		`track_entry("ABC 140", 1)`:             "track_entry|ABC 140|1",
		` track-entry( "A)", 1 ) `:              "track-entry|A)|1",
		`read()`:                                "read",
		`read();`:                               "read",
		`read ;`:                                "read",
		`read;; # all`:                          "read",
		"track_exit ´ABC 140´":                  "track_exit|ABC 140",
		`track_exit ABC; `:                      "track_exit|ABC",
		`track_exit "ABC 140";`:                 "track_exit|ABC 140",
		"track_exit “ABC 140”;":                 "track_exit|ABC 140",
		`track_exit "ABC;"`:                     "track_exit|ABC;",
		`track_exit A;B`:                        "track_exit|A;B",
		`track_entry A; 1`:                      "track_entry|A;|1",
		`track_entry A(1) 1`:                    "track_entry|A(1)|1",
		`track_entry (A) 1`:                     "track_entry|(A)|1",
		`partition larry, gary | harry`:         "partition|larry|gary|||harry",
		`link larry>gary drop 5%, delay 200ms,`: "link|larry>gary|drop|5%|delay|200ms",
	} {
		w, err := parse(line)
		if got := strings.Join(append([]string{w.name}, w.Args...), "|"); err != nil || got != want {
			t.Errorf("%q: %q, %v; want %q", line, got, err, want)
		}
	}
	if _, err := parse("read\nspaces"); err == nil {
		t.Error("a line end is a blank")
	}
	const one = "only one command is allowed per line; put the part after the semicolon on its own line"
	for _, line := range []string{"read; spaces", "read ; spaces;", `track_entry "A 1" 1; read`, "track_exit “A 1”; Track-Exit B"} {
		if _, err := parse(line); err == nil || err.Error() != one {
			t.Errorf("parse(%#q): got error %v, want %q", line, err, one)
		}
	}
}

// A completion must be quoted so that it parses back to exactly the intended word.
func TestParseReadsSuggestions(t *testing.T) {
	for _, word := range []string{"ABC", "ABC 123", "", "A,", "A,B", "A;", "A;B", "“A”", "’99", "O’BRIEN", "—limit", "3s", "#1", "--all", `a"b`, `a\b`, "it's", "A\u00a0B", "(A)", "京"} {
		text, ok := candidate{word: word}.quotedText(0)
		w, err := parse("x " + text + " 1")
		if !ok || err != nil || !slices.Equal(w.Args, []string{word, "1"}) {
			t.Errorf("%q is suggested as %s, which is read as %q, %v", word, text, w.Args, err)
		}
	}
	for before, want := range map[string]string{
		"x “AB": `ABC 1”`, "x „AB": `ABC 1“`, "x 'AB": `ABC 1'`, `x "AB`: `ABC 1"`, "x\u00a0AB": `"ABC 1"`,
		`x "A",`: `"ABC 1"`, `x A, `: `"ABC 1"`, `x A,`: `"ABC 1"`,
	} {
		_, word, quote, ok := splitLastWord(before)
		all := matchingSuggestions([]candidate{{word: "ABC 1"}}, word, quote)
		if !ok || len(all) != 1 || all[0].Text != want {
			t.Errorf("%q: %q, want %q", before, suggestionTexts(all), want)
		}
	}
}

// Commands must find a plate even if it's typed in one Unicode form and was stored, by a Go program, in another.
func TestCommandsFindPlatesInAnyUnicodeForm(t *testing.T) {
	withCluster(t, func(t *testing.T, l *testCluster) {
		larry := l.start("larry")
		if _, err := larry.node.TrackEntry(t.Context(), "U\u0308 1", 1); err != nil {
			t.Fatal(err)
		}
		larry.mustExec("await vehicle \"\u00dc\u00a01\" 1s")
		if got := larry.mustExec("read \u00dc*"); !strings.Contains(got, "U\u0308 1") {
			t.Errorf("read does not find the plate by its prefix:\n%s", got)
		}
		for _, typed := range []string{"\u00dc", "u\u0308", "\"\u00fc "} {
			if got := suggestionTexts(larry.Complete(t.Context(), "track_exit "+typed)); len(got) != 1 || !strings.HasSuffix(got[0], "U\u0308 1\"") {
				t.Errorf("%+q is completed to %+q", typed, got)
			}
		}
		larry.mustExec("track_exit \"\u00dc 1\"")
		larry.mustExec("larry> why \"U\u0308 1\"") // a line from the live page may include a pasted prompt
		larry.mustExec("track_entry \"U\u0308 1\" 1")
		larry.mustExec("gate 1 exit \"\u00dc 1\"")
	})
}

func TestExecIgnoresAPastedPrompt(t *testing.T) {
	s := newTestShell(Options{})
	s.Name = "larry"
	for _, line := range []string{"larry> read", "  larry>\u00a0spaces", "larry>", "larry> # nothing", "larry> larry> faults"} {
		if err := s.Exec(t.Context(), line); err != nil {
			t.Errorf("Exec(%q): unexpected error: %v", line, err)
		}
	}
	if got := strings.Join(s.echo.lines, "|"); got != "read|spaces|faults" {
		t.Errorf("%q was handed on", got)
	}
	checkEqual(t, "remarks", s.remarks.String(), "")
	if err := s.Exec(t.Context(), "larry> exit"); !errors.Is(err, ErrQuit) {
		t.Errorf("exit: %v", err)
	}
}

func TestRunReadsAllCommonTextFiles(t *testing.T) {
	const text = "read \u00dc\nspaces\ngates"
	wide := func(order binary.AppendByteOrder) string {
		b := order.AppendUint16(nil, 0xfeff)
		for _, unit := range utf16.Encode([]rune(text)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	for name, file := range map[string]string{
		"a mark":        "\ufeff" + text,
		"Windows":       strings.ReplaceAll(text, "\n", "\r\n"),
		"old Macintosh": strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16LE":      wide(binary.LittleEndian),
		"UTF-16BE":      wide(binary.BigEndian),
	} {
		for _, r := range []io.Reader{
			strings.NewReader(file),
			iotest.OneByteReader(strings.NewReader(file)), // like a slow pipe
			iotest.DataErrReader(strings.NewReader(file)),
		} {
			s := newTestShell(Options{})
			err := s.Run(t.Context(), "f", r)
			if want := "f:3: no gates"; err == nil || err.Error() != want {
				t.Errorf("%s: Run from a %T: got error %v, want %q", name, r, err, want)
			}
			if got, want := strings.Join(s.echo.lines, "|"), "read \u00dc|spaces|gates"; got != want {
				t.Errorf("%s: Run from a %T sent %q to the session, want %q", name, r, got, want)
			}
		}
	}
}

// A command that isn't valid UTF-8 must be rejected before it reaches the node. Latin-1 in a comment is tolerated.
func TestRunRefusesOtherEncodings(t *testing.T) {
	const codePage, noMark = "a letter here is not in UTF-8", "this is not text in UTF-8, but perhaps UTF-16 without a byte-order mark"
	for file, want := range map[string]string{
		"r\x00e\x00a\x00d\x00\n\x00":                   "f:1: " + noMark,
		"\x00r\x00e\x00a\x00d\x00\n":                   "f:1: " + noMark,
		"l\xfcster\n":                                  "f:1: " + codePage,
		"# M\xfcnchen\nread # \xdc\nread M\xdc\ngates": "f:3: " + codePage,
		"read # \xdc\nread \"M\xdc 1\"":                "f:2: " + codePage,
	} {
		s := newTestShell(Options{})
		err := s.Run(t.Context(), "f", strings.NewReader(file))
		if err == nil || !strings.HasPrefix(err.Error(), want) || !strings.HasSuffix(err.Error(), "; save the file as UTF-8") {
			t.Errorf("%q: %v, want %s", file, err, want)
		}
		if got := strings.Join(s.echo.lines, "|"); !utf8.ValidString(strings.ReplaceAll(got, "# \xdc", "")) {
			t.Errorf("%q: the node got %q", file, got)
		}
	}
}

func TestExecRunsEachLine(t *testing.T) {
	s := newTestShell(Options{})
	if err := s.Exec(t.Context(), "read\n  spaces\r\n\n# x\ngates\rstatus"); err == nil || err.Error() != "no gates" {
		t.Errorf(`Exec of several lines, of which "gates" fails: got error %v, want "no gates"`, err)
	}
	if got := strings.Join(s.echo.lines, "|"); got != "read|  spaces|gates" {
		t.Errorf("%q was handed on", got)
	}
}
