package session

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parking/lot/phrase"
	"parking/repl/internal/spelling"
)

// An expectation is an indented line that says what the answer to a command must have: either a row with the given
// words, or a field of the JSON document with the given value.
type expectation struct {
	line         int      // number of the line in the script
	text         string   // the line without its indentation
	isForRaft    bool     // the line begins with raftPrefix, which text lacks
	expectedRows []string // the words of each expected row; only a range such as 1-4 expects several rows
	field                 // set only if expectedRows is empty
}

const (
	anyWords    = "..." // stands for any number of words
	punctuation = `.,;:()"'‹›` + spelling.DoubleQuotes + spelling.SingleQuotes
)

// numberRange matches a range of numbers, such as 1-4.
var numberRange = regexp.MustCompile(`^([1-9][0-9]{0,2})[-–]([1-9][0-9]{0,2})$`)

func newExpectation(line int, text string, words []string) (e expectation, err error) {
	e = expectation{line: line, text: text}
	if isField(text) {
		e.field, err = readField(text)
		return e, err
	}
	row := strings.ReplaceAll(strings.Join(words, " "), "…", anyWords) // word processors turn ... into this character
	m := numberRange.FindStringSubmatch(words[0])
	if m == nil {
		e.expectedRows = []string{row}
		return e, nil
	}
	first, _ := strconv.Atoi(m[1])
	last, _ := strconv.Atoi(m[2])
	if first > last {
		return e, fmt.Errorf("the range %s is backwards; write %s-%s, or quote it if it isn't a range", words[0], m[2], m[1])
	}
	for n := first; n <= last; n++ {
		e.expectedRows = append(e.expectedRows, strconv.Itoa(n)+strings.TrimPrefix(row, words[0]))
	}
	return e, nil
}

// countChecks returns the number of rows and fields that expectations name.
func countChecks(expected []expectation) (count int) {
	for _, e := range expected {
		count += max(1, len(e.expectedRows))
	}
	return count
}

// A rowMatch says which rows of an answer match an expectation.
type rowMatch struct {
	first, next int    // the first matching row, and the row after the last matching row
	foundRows   int    // number of expected rows that the answer has
	missing     string // the first expected row that the answer lacks; empty: the answer has all rows
}

// findRows searches for the expected rows in rows[from:].
func (e expectation) findRows(rows []string, from int) rowMatch {
	m := rowMatch{first: from, next: from}
	for _, want := range e.expectedRows {
		i := findRow(rows, m.next, bareWords(want))
		if i < 0 {
			m.missing = want
			return m
		}
		if m.foundRows == 0 {
			m.first = i
		}
		m.next = i + 1
		m.foundRows++
	}
	return m
}

// findRow returns the index of the first match in rows[from:], or -1.
func findRow(rows []string, from int, want []string) int {
	for i := from; i < len(rows); i++ {
		// The header counts as part of the denial, or the plate 100 would match "0 of 100 taken".
		if isDenied(want, rows, i) || isDenied(want, rows, i-1) {
			continue
		}
		if containsWords(bareWords(rows[i]), want) {
			return i
		}
	}
	return -1
}

// emptyRead matches the answer of a read that finds nothing, and captures the plate or the prefix. It goes by the header
// rather than the command, because source prints such answers too.
var emptyRead = regexp.MustCompile(`^\w+ on \S+ +digest .*\n(?:(.+)` + phrase.NotInLot + `|` + phrase.NoPlateBegins + `(.+))$`)

// isDenied reports whether want is just the plate that the read at rows[header] says is missing. Whoever expects
// "ABC 123" means that the vehicle is there, so "ABC 123 is not in the lot" must not match.
func isDenied(want, rows []string, header int) bool {
	if header < 0 || header+1 >= len(rows) {
		return false
	}
	m := emptyRead.FindStringSubmatch(rows[header] + "\n" + rows[header+1])
	if m == nil {
		return false
	}
	isWildcard := containsWords(nil, want)
	return !isWildcard && containsWords(bareWords(m[1]+m[2]), want)
}

// check returns the number of expected rows and fields that the answer has. If a row or a field is missing, the error
// is a *mismatchError.
func (a answer) check(expected []expectation) (matched int, err error) {
	rows := strings.Split(a.text, "\n")
	next := 0
	for _, e := range expected {
		if len(e.expectedRows) == 0 {
			if seen, ok := e.compare(a.document); !ok {
				seen += "\n" + shorten(strings.TrimSpace(a.document))
				return matched, &mismatchError{line: e.line, what: "unexpected answer", expected: e.text, seen: seen}
			}
			matched++
			continue
		}
		m := e.findRows(rows, next)
		matched += m.foundRows
		if m.missing != "" {
			return matched, &mismatchError{line: e.line, what: "unexpected answer", expected: m.missing, seen: a.text}
		}
		next = m.next
	}
	return matched, nil
}

// containsWords reports whether row contains the words of want, one directly after the other. The word ... in want
// stands for any number of words.
func containsWords(row, want []string) bool {
	if len(want) == 0 {
		return true
	}
	part := want
	var rest []string
	if i := slices.Index(want, anyWords); i >= 0 {
		part, rest = want[:i], want[i+1:]
	}
	for ; len(row) >= len(part); row = row[1:] {
		if slices.EqualFunc(row[:len(part)], part, isSameWord) {
			return containsWords(row[len(part):], rest)
		}
	}
	return false
}

// anyIncarnation ends a word such as larry/..., which matches each start of this node, such as larry/1a2b.
const anyIncarnation = "/" + anyWords

func isSameWord(got, want string) bool {
	if node, ok := strings.CutSuffix(want, anyIncarnation); ok && strings.HasPrefix(got, node+"/") {
		return true
	}
	return got == want || got == straighten(want)
}

// bareWords returns the words of a line, without the punctuation around them.
func bareWords(line string) []string {
	words := strings.Fields(normalize(line))
	for i, w := range words {
		if b := strings.Trim(w, punctuation); b != "" && !strings.HasSuffix(w, anyIncarnation) {
			words[i] = b
		}
	}
	return words
}

// A mismatchError is the error of a command whose answer was not as expected.
type mismatchError struct {
	line                 int // line of the expectation in the script; 0: the line of the command
	what, expected, seen string
}

func (d *mismatchError) Error() string {
	seen := cmp.Or(strings.TrimRight(d.seen, "\n"), "nothing")
	return fmt.Sprintf("%s\n  expected   %s\n  seen       %s", d.what, d.expected, strings.ReplaceAll(seen, "\n", "\n             "))
}
