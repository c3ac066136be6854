package prompt

import (
	"fmt"
	"strings"
	"testing"

	goprompt "github.com/c-bata/go-prompt"
)

// The queue must keep the newest events, and report how many it dropped since the last Drain.
func TestEventQueueFillsAgainAndAgain(t *testing.T) {
	var q Events
	for round, n := range []int{maxEvents, maxEvents + 1, 1, 0, maxEvents + 2, 3 * maxEvents, 2} {
		var want strings.Builder
		switch dropped := n - maxEvents; {
		case dropped == 1:
			want.WriteString("… 1 event not shown\n")
		case dropped > 1:
			fmt.Fprintf(&want, "… %d events not shown\n", dropped)
		}
		for i := range n {
			line := fmt.Sprint("event ", round, " ", i)
			if q.Add(line); i >= n-maxEvents {
				want.WriteString(line + "\n")
			}
		}
		if got := q.Drain(); got != want.String() {
			t.Errorf("round %d with %d events: %d lines, which begin with %.60q, want %.60q", round, n, strings.Count(got, "\n"), got, want.String())
		}
	}
}

func TestLongestRecallableLine(t *testing.T) {
	for n, want := range map[int]bool{1: true, maxLine: true, maxLine + 1: false} {
		if got := Recallable(strings.Repeat("x", n)); got != want {
			t.Errorf("the history takes a line of %d bytes: %v", n, got)
		}
	}
}

// Tab must extend a word to the common prefix of its completions, unless that would lose what the user typed.
func TestReplacementOfWord(t *testing.T) {
	for _, c := range []struct {
		word, entries, want string // entries are separated by |; an empty want means no replacement
		change              func(*menu)
	}{
		{word: "re", entries: "read", want: "read"},
		{word: "read", entries: "read", want: "read"},
		{word: "dir/", entries: "dir/"},
		{word: "larry>", entries: "larry>"},
		{word: "la", entries: "larry>", want: "larry>"},
		{word: "", entries: ""},
		{word: "g", entries: "gate|gates", want: "gate"},
		{word: "gate", entries: "gate|gates"},
		{word: "ab", entries: "Ab 1|AB 2"},
		{word: "", entries: "read|gates"},
		{word: "", entries: "東京1|東京2|東方3", want: "東"},
		{word: `"`, entries: `"A\"1|"A\\2`, want: `"A`},
		{word: "a", entries: `abc\ d|abc\x`, want: "abc"},
		{word: "re", entries: "read", change: func(m *menu) { m.searching = true }},
		{word: "re", entries: "read", change: func(m *menu) { m.selected = true }},
	} {
		m := menu{word: c.word}
		for entry := range strings.SplitSeq(c.entries, "|") {
			if entry != "" {
				m.entries = append(m.entries, goprompt.Suggest{Text: entry})
			}
		}
		if c.change != nil {
			c.change(&m)
		}
		got, ok := m.replacement()
		if ok != (c.want != "") || ok && got != c.want {
			t.Errorf("%q with the entries %s: %q, %v, want %q", c.word, c.entries, got, ok, c.want)
		}
	}
}

// The cursor must be where the next character will appear, which is the next row if a wide character doesn't fit.
func TestPlaceOfCursor(t *testing.T) {
	for _, c := range []struct {
		before, rest string
		want         position
	}{
		{"", "", position{0, 0}}, {"123", "", position{0, 3}}, {"1234", "", position{1, 0}}, {"1234", "5", position{1, 0}}, {"123", "4", position{0, 3}},
		{"123", "東", position{1, 0}}, {"12", "東", position{0, 2}}, {"123東", "", position{1, 2}}, {"東京", "", position{1, 0}}, {"12345678", "", position{2, 0}},
		{"1e\u0301", "2", position{0, 2}}, {"12", "\u0301", position{0, 2}},
		{"❤\ufe0f", "", position{0, 2}}, {"123", "❤\ufe0f", position{1, 0}}, {"1\ufe0f\u20e3", "", position{0, 2}}, {"👍🏽", "", position{0, 2}},
	} {
		if got := cursorAt(c.before, c.rest, 4); got != c.want {
			t.Errorf("between %q and %q: %v, want %v", c.before, c.rest, got, c.want)
		}
	}
}

// Truncated menu text must exactly fill the width and keep its surrounding spaces. If no character fits, the result
// must be empty.
func TestShortenMenuText(t *testing.T) {
	for _, c := range []struct {
		text  string
		width int
		want  string
	}{
		{" abcdefgh ", 10, " abcdefgh "}, {" abcdefgh ", 9, " abcd... "}, {" abcdefgh ", 6, " a... "}, {" abcdefgh ", 5, ""}, {" abcdefgh ", -1, ""},
		{" 東京東京東京 ", 10, " 東京...  "}, {"", 0, ""}, {" " + strings.Repeat("❤\ufe0f", 8) + " ", 9, " ❤\ufe0f❤\ufe0f... "},
	} {
		if got := truncate(c.text, c.width); got != c.want {
			t.Errorf("%q in %d columns: %q, want %q", c.text, c.width, got, c.want)
		}
	}
}
