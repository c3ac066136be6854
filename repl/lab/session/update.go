package session

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode"

	"github.com/tidwall/gjson"

	"parking/repl"
)

// sourceLines has the lines of a script with their line ends. After the method replace, an element can contain several
// lines.
type sourceLines []string

func splitLines(text string) sourceLines { return strings.SplitAfter(text, "\n") }

// Updated returns the number of lines that Save replaces.
func (r Report) Updated() (count int) {
	if r.Err != nil {
		return 0 // the answers of a failed session are not what the user wants
	}
	old := splitLines(r.source)
	for i, line := range r.updated {
		if line != old[i] {
			count++
		}
	}
	return count
}

// Save writes the script's file again, in UTF-8. The answers of a run with Config.Update replace the expectations
// that the nodes did not meet. Save returns an error if the file has changed since Parse.
func (r Report) Save(path string) error {
	if r.Updated() == 0 {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	now, err := readSource(f)
	if err != nil {
		return err
	}
	if string(now) != r.source {
		return fmt.Errorf("%s has changed while it was played; nothing is written", path)
	}
	if err := repl.ReplaceFile(path, []byte(strings.Join(r.updated, "")), 0o644); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}

// replace replaces an expectation by any number of new ones. The new ones get the indentation and the line end of the
// old one, \n or \r\n. In a Markdown page, the > of a quotation counts as indentation.
func (s sourceLines) replace(x expectation, texts ...string) {
	old := s[x.line-1]
	begin := strings.LastIndex(old, x.text)
	indent, end := old[:begin], old[begin+len(x.text):]
	s[x.line-1] = ""
	if len(texts) > 0 {
		s[x.line-1] = indent + strings.Join(texts, cmp.Or(end, "\n")+indent) + end // the last line of a file may lack \n
	}
}

// replaceExpectations replaces the expectations that the answer does not meet. In place of successive wrong
// expectations, the script gets the rows of the answer that lie between the match before these expectations and the
// match after them. It returns an error if the JSON document lacks an expected field.
func (s sourceLines) replaceExpectations(expected []expectation, a answer) error {
	rows := strings.Split(a.text, "\n")
	next := 0 // index of the row after the last match
	var wrong []expectation
	replaceWrong := func(end int) {
		for i, x := range wrong {
			var texts []string // all rows take the place of the first wrong expectation, and the others disappear
			if i == 0 {
				texts = rowsToExpectations(rows[next:end], trailingComment.FindString(x.text))
			}
			s.replace(x, texts...)
		}
		wrong = nil
	}
	for _, x := range expected {
		if len(x.expectedRows) > 0 {
			if m := x.findRows(rows, next); m.missing != "" {
				wrong = append(wrong, x)
			} else {
				replaceWrong(m.first)
				next = m.next
			}
			continue
		}
		if _, err := a.check([]expectation{x}); err != nil {
			var value bytes.Buffer
			if now := gjson.Get(a.document, x.path); !now.Exists() || json.Compact(&value, []byte(now.Raw)) != nil {
				return err
			}
			s.replace(x, x.before+value.String()+x.after)
		}
	}
	replaceWrong(len(rows))
	return nil
}

// rowsToExpectations converts rows of an answer to expectations. It adds the comment to the first expectation.
func rowsToExpectations(rows []string, comment string) (expected []string) {
	for _, row := range rows {
		if row = rowToExpectation(row); row != "" {
			expected = append(expected, row+comment)
			comment = ""
		}
	}
	return expected
}

var (
	// trailingComment matches a comment after words, and the blanks before it.
	trailingComment = regexp.MustCompile(`\s+#.*$`)
	// volatileValue matches a name and a value that differs from run to run, such as "process 42".
	volatileValue = regexp.MustCompile(`^(\s*(?:process|version)\s+|.*\bdigest\s+)(?:[0-9a-f]{4} [0-9a-f]{4}\b|\S+)`)
	// volatileWord matches words that differ from run to run: times, dates, durations,
	// incarnations, versions, and addresses with a port.
	volatileWord = regexp.MustCompile(`^(?:\d\d:\d\d:\d\d(?:\.\d+)?|\d{4}-\d\d-\d\d|(?:\d+(?:\.\d+)?(?:d|h|ms|µs|ns|m|s))+|` +
		`(?:[a-z0-9-]+/)?[0-9a-f]{16}(?:=\d+)?|[0-9a-f.:\[\]]+:\d+)$`)
	// repeatedEllipsis matches several ... in a row.
	repeatedEllipsis = regexp.MustCompile(`\.\.\.(?:\s+\.\.\.)+(\s|$)`)
	oneWord          = regexp.MustCompile(`[^\s\pZ\v\x{85}]+`)
)

// rowToExpectation writes ... instead of each word that differs from run to run, and puts quotes around words that
// have a special meaning in a script.
func rowToExpectation(row string) string {
	row = volatileValue.ReplaceAllString(strings.TrimRightFunc(row, unicode.IsSpace), "${1}...")
	first := true
	row = oneWord.ReplaceAllStringFunc(row, func(w string) string {
		switch plain := strings.Trim(w, punctuation); {
		case volatileWord.MatchString(plain), first && isField(w) && plain == "":
			w = anyWords
		case w[0] == '#', first && (isField(w) || numberRange.MatchString(w)):
			w = `"` + w + `"`
		}
		first = false
		return w
	})
	return repeatedEllipsis.ReplaceAllString(row, "...$1")
}
