package session

import (
	"strings"
	"testing"
)

func TestContainsWords(t *testing.T) {
	const row = ` ABC 123   1     larry  12:02:01  9s  also gate 2 on gary, 12:02:01`
	for _, c := range []struct {
		want, line string
		holds      bool
	}{
		{"ABC 123 1 larry", row, true},
		{"  ABC   123\t1 larry ", row, true},
		{`"ABC 123" 1 larry`, row, true},
		{"ABC 123 2 gary", row, false}, // words must be adjacent
		{"1 larry 2 gary", row, false},
		{"ABC ... gate 2 on gary", row, true}, // "..." skips any words
		{"larry ... ABC", row, false},         // order matters
		{"... larry ...", row, true},
		{"... ... ABC", row, true},
		{"larr", row, false}, // whole words only
		{"Larry", row, false},
		{"larry larry", row, false},
		{"larry ... larry", row, false},
		{"already in the lot", "error: ABC 123 is already in the lot (gate 1 on larry, since 12:02:01)", true},
		{"gate 1 on larry", "error: ABC 123 is already in the lot (gate 1 on larry, since 12:02:01)", true},
		{"spaces 3 taken 97 free", "100 spaces: 3 taken, 97 free", true},
		{"()", "a ()", true}, // bare punctuation counts as a word
		{"()", "a", false},
		{"...", "", true},
		{"1", "", false},
	} {
		if got := containsWords(bareWords(c.line), bareWords(c.want)); got != c.holds {
			t.Errorf("%q holds in %q: %v", c.want, c.line, got)
		}
	}
}

func TestCheckWords(t *testing.T) {
	const text = "1 larry\n2 gary\n3 larry\n12-14 x\n"
	for _, c := range []struct {
		expected []string
		held     int
		missing  string // the unmet expectation, if any
	}{
		{nil, 0, ""},
		{[]string{"1 larry", "3 larry"}, 2, ""},
		{[]string{"larry", "larry"}, 2, ""},
		{[]string{"larry", "larry", "larry"}, 2, "larry"},
		{[]string{"3 larry", "1 larry"}, 1, "1 larry"},
		{[]string{"1-3"}, 3, ""},
		{[]string{"1-3 larry"}, 1, "2 larry"},
		{[]string{"2-2 gary"}, 1, ""},
		{[]string{"12-14 x"}, 0, "12 x"},
		{[]string{`"12-14" x`}, 1, ""},
		{[]string{"0-1"}, 0, "0-1"}, // not a range, since ranges start at 1
	} {
		var expected []expectation
		for i, wanted := range c.expected {
			e, err := newExpectation(i+1, wanted, splitWords(wanted))
			if err != nil {
				t.Fatal(err)
			}
			expected = append(expected, e)
		}
		held, err := answer{text: text}.check(expected)
		if held != c.held {
			t.Errorf("%q: %d held, want %d", c.expected, held, c.held)
		}
		switch want := "expected   " + c.missing + "\n"; {
		case c.missing == "" && err != nil:
			t.Errorf("checking %q against %q: got error %v, want a match", c.expected, text, err)
		case c.missing != "" && err == nil:
			t.Errorf("checking %q against %q: got a match, want an error containing %q", c.expected, text, want)
		case err != nil && !strings.Contains(err.Error(), want):
			t.Errorf("checking %q against %q: got error %q, want it to contain %q", c.expected, text, err, want)
		}
	}
}

func TestDifferenceToEmptyAnswer(t *testing.T) {
	d := &mismatchError{0, "unexpected answer", "1 larry", ""}
	if got, want := d.Error(), "unexpected answer\n  expected   1 larry\n  seen       nothing"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
