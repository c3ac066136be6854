package session

import (
	"cmp"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parking/lot/phrase"
	"parking/repl/spelling"
)

// An expectation is an indented line below a command. It asserts either that a row (a line of the answer) contains
// certain words, or that a JSON field has a certain value.
type expectation struct {
	line         int              // line number
	text         string           // without indentation or raftPrefix
	expectedRows iter.Seq[string] // one row, or several from a range such as 1-4
	field                         // set only if expectedRows is nil
}

const (
	anyWords    = "..." // wildcard for zero or more words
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
	row := strings.ReplaceAll(strings.Join(words, " "), "…", anyWords) // undo a word processor's autocorrection
	m := numberRange.FindStringSubmatch(words[0])
	if m == nil {
		e.expectedRows = slices.Values([]string{row})
		return e, nil
	}
	first, _ := strconv.Atoi(m[1])
	last, _ := strconv.Atoi(m[2])
	if first > last {
		return e, fmt.Errorf("the range %s is backwards; write %s-%s, or quote it if it isn't a range", words[0], m[2], m[1])
	}
	e.expectedRows = func(yield func(string) bool) { // lazily, since a short line can stand for 999 rows
		for n := first; n <= last; n++ {
			if !yield(strconv.Itoa(n) + strings.TrimPrefix(row, words[0])) {
				return
			}
		}
	}
	return e, nil
}

type rowMatch struct {
	first, next int    // the matches lie within rows[first:next]
	foundRows   int    // number of expected rows matched
	missing     string // first expected row not found, if any
}

// findRows matches the expected rows against rows[from:]. They must appear in order but need not be adjacent.
func (e expectation) findRows(rows []string, from int) rowMatch {
	m := rowMatch{first: from, next: from}
	for want := range e.expectedRows {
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

// check matches the expectations in order and returns how many rows and fields passed. It stops at the first failure,
// with a *mismatchError.
func (a answer) check(expected []expectation) (matched int, err error) {
	rows := strings.Split(a.text, "\n")
	next := 0
	for _, e := range expected {
		if e.expectedRows == nil {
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

// containsWords reports whether want occurs in row as a contiguous run, treating anyWords as a wildcard.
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

// anyIncarnation is a wildcard suffix: larry/... matches larry/1a2b.
const anyIncarnation = "/" + anyWords

func isSameWord(got, want string) bool {
	if node, ok := strings.CutSuffix(want, anyIncarnation); ok && strings.HasPrefix(got, node+"/") {
		return true
	}
	return got == want || got == straighten(want)
}

// bareWords splits a line into normalized words and trims their surrounding punctuation. Wildcards survive intact.
func bareWords(line string) []string {
	words := strings.Fields(normalize(line))
	for i, w := range words {
		if b := strings.Trim(w, punctuation); b != "" && !strings.HasSuffix(w, anyIncarnation) {
			words[i] = b
		}
	}
	return words
}

// A mismatchError reports an unexpected answer.
type mismatchError struct {
	line                 int // line of the failed expectation, or 0 to blame the command
	what, expected, seen string
}

func (d *mismatchError) Error() string {
	seen := cmp.Or(strings.TrimRight(d.seen, "\n"), "nothing")
	indent := strings.NewReplacer("\n", "\n             ").Replace
	return fmt.Sprintf("%s\n  expected   %s\n  seen       %s", d.what, indent(d.expected), indent(seen))
}
