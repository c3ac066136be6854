package prompt

import (
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func TestTokenizer(t *testing.T) {
	for _, test := range []struct {
		name string
		in   string
		want []string
	}{
		{"text", "read 駐車", []string{"read 駐車"}},
		{"line ends", "a\rb\nc\r\n", []string{"a", enter, "b", enter, "c", enter}},
		{"control keys", "a\x01\x7f\x03\x04", []string{"a", "\x01", backspace, ctrlC, ctrlD}},
		{"keys without meaning", "a\x00\x11\x13\x16\x1a\x1cb", []string{"ab"}},
		{"arrows", "\x1b[A\x1bOB\x1b[1;5C", []string{up, "\x1bOB", "\x1b[1;5C"}},
		{"Alt", "\x1bb\x1bx\x1bé", []string{"\x1bb"}},
		{"Esc before Enter", "\x1b\r", []string{escape, enter}},
		{"unknown sequences", "a\x1b[99~\x1b[?1;2c\x1bOXb", []string{"ab"}},
		{"Linux console", "\x1b[[Bx", []string{"\x1b[[B", "x"}},
		{"sequence broken off", "\x1b[1\rx", []string{enter, "x"}},
		{"terminal's answers", "a\x1b]11;rgb:0/0/0\x07\x1bP1$r0m\x1b\\b", []string{"ab"}},
		{"invalid UTF-8 and C1", "a\xffb\u009b31mc", []string{"ab31mc"}},
		{"blanks and invisible characters of web pages", "a\u00a0b\u202fc\u00ad\u200b\u3000d", []string{"a b c\u3000d"}},
		{"Tab", "ga\t", []string{"ga", tab}},
		{"Tabs", "\t\t", []string{tab, tab}},
		{"pasted tab", "a\t\tb\t\rc\td\r", []string{"a  b ", enter, "c d", enter}},
		{"Tab typed ahead", "ga\t2\r", []string{"ga", tab, "2", enter}},
		{"paste", "\x1b[200~a\tb\n\x1b[31mc\x01\x04\t\x1b[201~\t", []string{"a b", enter, "c ", tab}},
		{"pasted transcript", "\x1b[200~read\n   A 1\n\n\tB 2\n# why\nspaces\n   3 free\x1b[201~ x", []string{"read", enter, "spaces", enter, " x"}},
		{"transcript from an old terminal", "read\r   A 1\r\rspaces\r   3 free", []string{"read", enter, "spaces", enter}},
		{"pasted indented commands", "\x1b[200~  read\n\n  gates\n\x1b[201~", []string{"  read", enter, "  gates", enter}},
		{"two transcripts", "\x1b[200~read\r   A 1\x1b[201~\x1b[200~gates\r   1\x1b[201~\r", []string{"read", enter, "gates", enter, enter}},
		{"pasted Enter", "\x1b[200~\n\x1b[201~", []string{enter}},
		{"indented command", "  read\r", []string{"  read", enter}},
		{"Ctrl-C in a paste", "\x1b[200~a\x03\x04", []string{"a", ctrlC, ctrlD}},
	} {
		t.Run(test.name, func(t *testing.T) {
			var tok tokenizer
			if got := tok.feed([]byte(test.in)); !slices.Equal(got, test.want) {
				t.Errorf("feed(%q) = %q, want %q", test.in, got, test.want)
			}
			if len(tok.incomplete) > 0 {
				t.Errorf("left over: %q", tok.incomplete)
			}
		})
	}
}

func TestEscapePending(t *testing.T) {
	var tok tokenizer
	if got := tok.feed([]byte("a\x1b")); len(got) != 1 || !tok.escapePending() {
		t.Fatalf("feed = %q, Esc pending %v", got, tok.escapePending())
	}
	if got := tok.feed([]byte("[A")); !slices.Equal(got, []string{up}) || tok.escapePending() {
		t.Errorf("a sequence in two reads: %q, Esc pending %v", got, tok.escapePending())
	}
}

// Tokens must not depend on how the input is split into reads, and text tokens must not contain control characters.
func FuzzTokenizer(f *testing.F) {
	for _, seed := range []string{
		"track_entry \"ABC 123\" 1\n", "\x1b[200~one\ntwo\x1b[201~", "\x1b[A\x1bOB\x1b[1;5C",
		"駐車\xff\xe9", "\x1b]0;x\x07\x1bP\x1b\\", "\x1b\x1b[[A\x03\x1b",
	} {
		f.Add(seed, 3)
	}
	f.Fuzz(func(t *testing.T, in string, cut int) {
		// Remove Tab and "\r", because how they are tokenized depends on what else arrives in the same read.
		in = strings.NewReplacer("\t", "", "\r", "").Replace(in)
		if len(in) > maxControlString || cut < 0 || cut > len(in) {
			return
		}
		var once, twice tokenizer
		want := once.feed([]byte(in))
		got := joinText(append(twice.feed([]byte(in[:cut])), twice.feed([]byte(in[cut:]))...))
		if !slices.Equal(got, want) || once.pasting != twice.pasting || string(once.incomplete) != string(twice.incomplete) {
			t.Errorf("cut at %d: %v, in one read: %v", cut, got, want)
		}
		for _, tok := range want {
			if isTextToken(tok) && (!utf8.ValidString(tok) || strings.ContainsFunc(tok, unicode.IsControl)) {
				t.Errorf("text %q", tok)
			}
		}
	})
}

func joinText(tokens []string) (joined []string) {
	for _, t := range tokens {
		if last := len(joined) - 1; last >= 0 && isTextToken(t) && isTextToken(joined[last]) {
			joined[last] += t
			continue
		}
		joined = append(joined, t)
	}
	return joined
}
