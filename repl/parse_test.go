package repl

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/kballard/go-shellquote"

	"parking/lot"
	"parking/node/testkit"
)

func TestParse(t *testing.T) {
	for line, want := range map[string][]string{
		``:                             nil,
		"  \t ":                        nil,
		`# a comment`:                  nil,
		`  # a comment`:                nil,
		`read`:                         {"read"},
		"  read\t ":                    {"read"},
		"read\r":                       {"read"},
		`track_entry "ABC 123" 1`:      {"track_entry", "ABC 123", "1"},
		`track_entry 'ABC 123' 1`:      {"track_entry", "ABC 123", "1"},
		`track_entry ABC\ 123 1`:       {"track_entry", "ABC 123", "1"},
		`track_entry AB"C 1"23 1`:      {"track_entry", "ABC 123", "1"},
		`track_entry "A # B" 1 # note`: {"track_entry", "A # B", "1"},
		`track_entry A#B 1 #note`:      {"track_entry", "A#B", "1"},
		`track_entry \#1 1`:            {"track_entry", "#1", "1"},
		`track_entry "say \"hi\"" 1`:   {"track_entry", `say "hi"`, "1"},
		`track_entry 'say "hi"' 1`:     {"track_entry", `say "hi"`, "1"},
		`track_entry "O'BRIEN" 1`:      {"track_entry", "O'BRIEN", "1"},
		`track_entry "C:\dir" 1`:       {"track_entry", `C:\dir`, "1"},
		`track_entry "" 1`:             {"track_entry", "", "1"},
		`x ''`:                         {"x", ""},
		`track_entry ÄÖÜ東京 1`:          {"track_entry", "ÄÖÜ東京", "1"},
	} {
		w, err := parse(line)
		if err != nil {
			t.Errorf("parse(%#q): got error %v, want %q", line, err, want)
			continue
		}
		var got []string
		if w.name != "" {
			got = append([]string{w.name}, w.Args...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}

func TestParseRefusesMalformedLines(t *testing.T) {
	for line, want := range map[string]string{
		`track_entry "ABC 1`:           `unclosed quote "; close it, as in "ABC 123"`,
		`track_entry O'BRIEN 1`:        `unclosed quote '; close it, as in "ABC 123"`,
		`track_entry A\`:               `the line ends in a backslash; double it, or quote the word`,
		`"" 1`:                         `unknown command ""; "help" lists the commands`,
		strings.Repeat("x", maxLine+1): `the line has 65537 bytes; 65536 is the most`,
	} {
		_, err := parse(line)
		if err == nil || err.Error() != want || !errors.Is(err, lot.Usage) {
			t.Errorf("%.40s: %v, want %s", line, err, want)
		}
	}
	if _, err := parse(strings.Repeat("x", maxLine)); err != nil {
		t.Errorf("the longest line: %v", err)
	}
}

func TestParseRecordsWhereArgumentsBegin(t *testing.T) {
	w, err := parse(`  watch "500ms"  track_entry 'A  B'  1 # so`)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{`"500ms"  track_entry 'A  B'  1 # so`, `track_entry 'A  B'  1 # so`, `'A  B'  1 # so`, `1 # so`, ``, ``} {
		if got := w.lineFrom(i); got != want {
			t.Errorf("from %d: %q, want %q", i, got, want)
		}
	}
	if w.lastArgQuoted() {
		t.Error("the last argument counts as quoted")
	}
	for line, want := range map[string]bool{`x 2s`: false, `x "2s"`: true, `x '2s' # c`: true, `x 2"s"`: true, `x "a" 2s`: false} {
		if w, _ := parse(line); w.lastArgQuoted() != want {
			t.Errorf("%s: quoted is %v", line, w.lastArgQuoted())
		}
	}
}

// hasOtherMeaning reports whether our parser might treat r differently from shellquote.
func hasOtherMeaning(r rune) bool {
	return r > unicode.MaxASCII || r != ' ' && r != '\t' && unicode.IsSpace(r)
}

// FuzzParse uses shellquote as an oracle for the syntax that the two parsers share.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{`a "b c" 'd e' f\ g`, `"`, `\`, `a # b`, "a\tb", `''`, `"\\"`, `a"b'c"d`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, line string) {
		w, err := parse(line)
		if err == nil {
			if len(w.offsets) != len(w.Args) {
				t.Fatalf("%q: %d places of %d arguments", line, len(w.offsets), len(w.Args))
			}
			for i := range w.Args {
				rest, err := parse("x " + w.lineFrom(i))
				if err != nil || !slices.Equal(rest.Args, w.Args[i:]) {
					t.Fatalf("%q: from its argument %d on %q, %v; want %q", line, i, rest.Args, err, w.Args[i:])
				}
			}
		}
		prompt, _ := cutPrompt(line)
		if len(line) > maxLine || strings.ContainsAny(line, "#`$\x00,;(") || strings.ContainsFunc(line, hasOtherMeaning) ||
			prompt != "" || rewriteRow(line) != line {
			return
		}
		want, wantErr := shellquote.Split(line)
		if wantErr == nil && len(want) > 0 && want[0] == "" {
			return // our parser rejects an empty command name
		}
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("%q: %v, want %v", line, err, wantErr)
		}
		var got []string
		if err == nil && w.name != "" {
			got = append([]string{w.name}, w.Args...)
		}
		if err == nil && !slices.Equal(got, want) {
			t.Fatalf("%q: %q, want %q", line, got, want)
		}
	})
}

// The parser must not copy the rest of the line for each character.
func TestLongWordAllocs(t *testing.T) {
	line := "read " + strings.Repeat("x", 10_000)
	testkit.CheckAllocs(t, 500, 1, func() { Parse(line) })
}

// The parser limits its lookahead after a semicolon. Long runs of semicolons or spaces must still parse correctly.
func TestParseFarBehindSemicolon(t *testing.T) {
	word := "A" + strings.Repeat(";", 1000) + "B"
	for line, want := range map[string]string{
		"x " + word:                                  word,
		"x A;" + strings.Repeat(" ", 1000):           "A",
		"x A" + strings.Repeat(";", 1000):            "A",
		"x A" + strings.Repeat("; ", 1000) + "# end": "A",
	} {
		if l, err := parse(line); err != nil || !slices.Equal(l.Args, []string{want}) {
			t.Errorf("%.20q has the arguments %.20q, %v", line, l.Args, err)
		}
	}
}

// These maximum-length lines expose any quadratic cost in the parser's lookahead.
func BenchmarkParseLongestLine(b *testing.B) {
	for name, part := range map[string]string{"letters": "x", "words": "x ", "semicolons": ";", "spaced": "; ", "statements": "x; "} {
		line := "read " + strings.Repeat(part, (maxLine-len("read x"))/len(part)) + "x"
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				Parse(line)
			}
		})
	}
}
