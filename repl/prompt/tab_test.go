package prompt

import (
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"parking/node/testkit"

	goprompt "github.com/c-bata/go-prompt"
	"pgregory.net/rapid"
)

// similar returns the suggestions that start with word, ignoring case and an opening quote, and treating - as _.
func similar(word string) (some []Suggestion) {
	for _, text := range []string{"kill-node", "track_entry", `"ABC 123"`, `"MÜ 1"`, `"MÜ 2"`, "東京", `"Ub 1"`, `"UB 2"`, "sub/"} {
		if plain := strings.TrimPrefix(text, `"`); word != "" && strings.HasPrefix(normalize(plain), normalize(word)) {
			some = append(some, Suggestion{Text: text})
		}
	}
	return some
}

func normalize(s string) string { return strings.ReplaceAll(strings.ToLower(s), "-", "_") }

func TestTabReplacesWord(t *testing.T) {
	s := startHelper(t, 16, 60, "")
	var lines []string
	for _, c := range []struct{ keys, line string }{
		{"pick A\t", `pick "ABC 123" `},
		{"pick track-en\t", "pick track_entry "},
		{"pick KILL_\t", "pick kill-node "},
		{"pick 東\t", "pick 東京 "},
		{"pick SU\t", "pick sub/"}, // a directory, so Tab adds no space
		{"pick sub/\t", "pick sub/"},
		{"pick m\t", `pick "MÜ `},
		{"pick ub\t", `pick "Ub 1"`}, // the common prefix is too short, so Tab selects the first entry
		{"pick ub\t\t", `pick "UB 2"`},
		{"pick ub\t\t\t", "pick ub"},
		{"pick ub\t x", `pick "Ub 1" x`},
		{"pick A 2" + left + left + "\tx", `pick "ABC 123" x2`},
		{"pick ub 2" + left + left + "\t\tx", `pick "UB 2"x 2`},
		{"pick Ax" + left + "\t", "pick Ax"}, // the cursor is inside a word, so Tab does nothing
	} {
		s.send(c.keys + "\r")
		lines = append(lines, c.line)
		s.waitExecuted(lines...)
		s.waitPrompt()
	}
}

// Tab must replace only the word before the cursor, with a menu entry or the entries' common prefix.
func TestTabKeepsLine(t *testing.T) {
	characters := rapid.SampledFrom([]rune(`aAbBéÜ東車 -_"/\`))
	texts := rapid.StringOfN(characters, 1, 6, -1)
	rapid.Check(t, func(t *rapid.T) {
		before := rapid.StringOfN(characters, 0, 8, -1).Draw(t, "before")
		word := rapid.StringOfN(characters, 0, 4, -1).Draw(t, "word")
		rest := rapid.SampledFrom([]string{"", " ", " x", " 東 x"}).Draw(t, "rest")
		m := menu{beforeCursor: before + word, word: word, afterCursor: rest}
		for _, text := range rapid.SliceOfN(texts, 1, 3).Draw(t, "entries") {
			m.entries = append(m.entries, goprompt.Suggest{Text: text})
		}
		b := goprompt.NewBuffer()
		b.InsertText(before+word+rest, false, true)
		b.CursorLeft(utf8.RuneCountInString(rest))
		if _, ok := m.replacement(); ok {
			(&completer{drawnMenu: m}).replaceWord(b)
		}
		line := b.Text()

		got, ok := strings.CutPrefix(line, before)
		got, tail := strings.CutSuffix(got, rest)
		if !ok || !tail {
			t.Fatalf("the line is %q, and was %q", line, before+word+rest)
		}
		if len(m.entries) == 1 {
			if text := m.entries[0].Text; got != text && got != text+" " {
				t.Fatalf("%q stands for the only entry, %q", got, text)
			}
			return
		}
		for _, e := range m.entries {
			if got != word && !strings.HasPrefix(e.Text, got) {
				t.Fatalf("%q stands where %q was, and is not how %q begins", got, word, e.Text)
			}
		}
	})
}

// Selecting a completion from the menu must leave the rest of the line alone.
func TestMenuReplacesWord(t *testing.T) {
	seed := testkit.Seed(t)
	random := rand.New(rand.NewPCG(seed, 0))
	s := startHelper(t, 16, 60, "")
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	var lines []string
	for range 15 {
		before, rest := "pick "+pick("", "x ", `"a b" `, "東 ")+pick("", "é "), pick("", " ", " x", " 東 x")
		word, entries, n := pick("ub", "UB", "Ub"), []string{`"Ub 1"`, `"UB 2"`}, random.IntN(2)
		s.send(before + word + rest + strings.Repeat(left, utf8.RuneCountInString(rest)) + strings.Repeat("\t", n+1) + "\r")
		lines = append(lines, before+entries[n]+rest)
		s.waitExecuted(lines...)
		s.waitPrompt()
	}
}
