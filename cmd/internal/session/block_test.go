package session

import (
	"errors"
	"strings"
	"testing"

	"parking/repl"
)

const pageHead = "# Page\n\n```parking\nstart a\n```\n\n"

// findLastCheck returns the line number of a page's last step or expectation, or of the line that Parse rejects.
func findLastCheck(t *testing.T, page string) (number int, isRefused bool) {
	t.Helper()
	s, err := Parse("x.md", strings.NewReader(page))
	if refusal, ok := errors.AsType[*repl.LineError](err); ok {
		return refusal.Line, true
	} else if err != nil {
		t.Fatal(err)
	}
	for _, l := range s.lines {
		if l.action != nil {
			number = l.number
		}
		if l.command != nil && len(l.command.expected) > 0 {
			number = l.command.expected[len(l.command.expected)-1].line
		}
	}
	return number, false
}

// Anything in a Markdown page that looks like a step or an expectation must be played, or else rejected with its line number.
func TestNoLineOfPageIsDropped(t *testing.T) {
	const played, refused = false, true
	for _, c := range []struct {
		text      string
		line      int // line number, not counting pageHead
		isRefused bool
	}{
		{"<!--parking\na> read\n   7 taken -->\n", 3, played},
		{"<!--parking a> read -->\n", 1, played},
		{"<!--parking a> read\n   7 taken\n-->\n", 2, played},
		{"<!-- parking\na> read\n-->\n", 2, played},
		{"<!--- Parking: a> read-->", 1, played},
		{"<!--PARKING\na> read\n-->\n", 2, played},
		{"text\n<!--parking\na> read\n-->\ntext\n", 3, played},
		{"> <!--parking\n> a> read\n>    7 taken -->\n", 3, played},
		{"- item\n\n  <!--parking\n  a> read -->\n", 4, played},
		{"```parking title\na> read\n```\n", 2, played},
		{"```parking\na> read\n", 2, played},

		{"<!--parking   7 taken -->\n", 1, refused},
		{"<!-- parking\n   7 taken\n-->\n", 2, refused},
		{"<!--parking\na> read\n--> a> gates\n", 3, refused},
		{"<!--parking a> read --> <!--parking a> gates -->\n", 1, refused},
		{"<!-- note --> <!--parking a> gates -->\n", 1, refused},
		{"<!--parking\na> read\n", 1, refused},
		{"> <!--parking\n> a> read\na> gates\n-->\n", 1, refused},
		{"<!--parking\na> read # <!-- why -->\n   7 taken\n-->\n", 2, refused},
		{"text\nand <!--parking a> read --> more\n", 2, refused},
		{"- item <!--parking\n  a> read\n  -->\n", 1, refused},
		{"| x |\n|-|\n| <!--parking a> read --> |\n", 3, refused},
		{"## Heading <!--parking a> read -->\n", 1, refused},
		{"    <!--parking\n    a> read\n    -->\n", 1, refused},
		{"<!--\nparking\na> read\n-->\n", 1, refused},
		{"<!--parkign\na> read\n-->\n", 1, refused},
		{"<!—parking\na> read\n—>\n", 1, refused},
		{"<!-- note\n\n<!--parking\na> read\n-->\n", 3, refused},
		{"<!-- note\n\n```parking\na> read\n```\n", 3, refused},
		{"<details>\n```parking\na> read\n```\n</details>\n", 2, refused},
		{"<details>\n<!--parking\na> read\n-->\n", 2, refused},
		{"```console\nls\n\n```parking\na> read\n```\n", 4, refused},
		{"```console\nls\n\n<!--parking\na> read\n-->\n", 4, refused},
		{"```parking a> read\n```\n", 1, refused},
		{"```parking a> read```\n", 1, refused},
		{"```{.parking}\nkill a\n```\n", 1, refused},
		{"```park\na> read\n```\n", 1, refused},
		{"\ufeff```parking\na> read\n```\n", 1, refused},
		{"- item\n  ```parking\n  a> read\na> gates\n  ```\n", 4, refused},
		{"```parking\n# prose\u2028a> read\n```\n", 2, refused},
	} {
		for _, lineEnd := range []string{"\n", "\r\n"} {
			line, isRefused := findLastCheck(t, strings.ReplaceAll(pageHead+c.text, "\n", lineEnd))
			if line -= strings.Count(pageHead, "\n"); line != c.line || isRefused != c.isRefused {
				t.Errorf("%q with %q: line %d, refused: %v", c.text, lineEnd, line, isRefused)
			}
		}
	}
}

// Parse must ignore steps that a Markdown page only mentions, quotes or comments out.
func TestPageWithOtherText(t *testing.T) {
	for _, text := range []string{
		"<!-- parking is a teaching cluster -->\n", "<!-- Parking lots:\n   - one\n-->\n", "<!--parking-lot notes-->\n", "<!--parking-->\n",
		"Write `<!--parking a> read -->`, or a ```parking block.\n", "````markdown\n<!--parking\na> read\n-->\n```parking\na> read\n```\n````\n",
		"> ~~~html\n> <!--parking a> read -->\n> ~~~\n", "<!--\n```parking\na> read\n```\n-->\n", "```parking-answer\na> read\n```\n",
		"```\nparking demo\na> read\n```\n\nparking\na> read\n", "<!--parking\n-->\n\n```mermaid\nA --> B\n```\n",
	} {
		if line, isRefused := findLastCheck(t, pageHead+text); line != 4 || isRefused {
			t.Errorf("%q: line %d, refused: %v", text, line, isRefused)
		}
	}
}

func TestNoLineOfLessonIsDropped(t *testing.T) {
	l, err := parseLesson("01.md", []byte(pageHead+"<!--parking a> read -->\n\n```Parking\na> gates\n```\n"))
	if err != nil || l.Steps() != 3 {
		t.Errorf("the lesson has %d steps, %v", l.Steps(), err)
	}
	_, err = parseLesson("01.md", []byte(pageHead+"- item\n  ```parking\n  a> read\n  ```\n"))
	if err == nil || !strings.HasPrefix(err.Error(), "01.md:9: a lesson can't play steps inside a list") {
		t.Errorf("a block in a list gives %v", err)
	}
}

// A # inside quotes must not start a comment, which would hide the rest of the expectation.
func TestCommentSignInQuotes(t *testing.T) {
	for expected, holds := range map[string]bool{`"A #1" 2 gary`: true, `"A #1" 2 larry`: false, `“A #1” 3`: false, `"A" # 1 "larry"`: true} {
		const output = " A #1   2   gary"
		e, _ := newExpectation(1, expected, splitWords(expected)) // a row can only fail to parse as a range
		switch _, err := (answer{text: output}).check([]expectation{e}); {
		case holds && err != nil:
			t.Errorf("checking %#q against %q: got error %v, want a match", expected, output, err)
		case !holds && err == nil:
			t.Errorf("checking %#q against %q: got a match, want an error", expected, output)
		}
	}
}
