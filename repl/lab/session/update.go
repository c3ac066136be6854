package session

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode"

	"parking/repl"
)

// sourceLines is a script being edited, with one element per original line, terminator included. An edited element may
// hold any number of lines, which keeps the original line numbers valid.
type sourceLines []string

func splitLines(text string) sourceLines { return strings.SplitAfter(text, "\n") }

// Updated returns the number of lines that [Report.Save] would change.
func (r Report) Updated() (count int) {
	if r.Err != nil {
		return 0 // don't trust a failed session's answers
	}
	old := splitLines(r.source)
	for i, line := range r.updated {
		if line != old[i] {
			count++
		}
	}
	return count
}

// Save writes the expectations corrected by [Options.Update], if any, back to the script's file, as UTF-8. It fails if
// the file has changed since it was parsed.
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
		return fmt.Errorf("%s was not updated because it changed while the session was playing", path)
	}
	if err := repl.ReplaceFile(path, []byte(strings.Join(r.updated, "")), 0o644); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}

// replace substitutes zero or more lines for an expectation. It preserves the line ending, everything before the
// expectation (indentation, blockquote markers, raftPrefix) and a --> that closes the enclosing comment.
func (s sourceLines) replace(x expectation, texts ...string) {
	old := strings.TrimRight(s[x.line-1], "\r\n")
	lineEnd := s[x.line-1][len(old):]
	content, closer := old, ""
	if at := strings.Index(old, commentEnd); at >= 0 && !strings.Contains(x.text, commentEnd) {
		content, closer = old[:at], old[at:]
	}
	begin := strings.LastIndex(content, x.text)
	indent := content[:begin]
	trailing := content[begin+len(x.text):]
	s[x.line-1] = ""
	switch {
	case len(texts) > 0:
		separator := cmp.Or(lineEnd, "\n") + indent // the file's last line may be unterminated
		s[x.line-1] = indent + strings.Join(texts, separator) + trailing + closer + lineEnd
	case closer != "":
		s[x.line-1] = raftIndent.ReplaceAllString(indent, "") + closer + lineEnd
	}
}

// raftIndent matches the raftPrefix part of what precedes an expectation.
var raftIndent = regexp.MustCompile(`(?i)` + raftPrefix + `.*`)

// replaceExpectations rewrites the expectations that the answer doesn't meet. As in a diff, those that match serve as
// anchors: each run of failures is replaced by the answer's rows between the surrounding anchors. A field expectation
// just gets a new value, and it is an error if the field doesn't exist.
func (s sourceLines) replaceExpectations(expected []expectation, a answer, state *runState) error {
	rows := strings.Split(a.text, "\n")
	masked := state.maskRows(a.text)
	next := 0 // index of the row after the last match
	var wrong []expectation
	replaceWrong := func(end int) {
		for i, x := range wrong {
			var texts []string // the first failure gets all the rows, and the rest are deleted
			if i == 0 {
				texts = rowsToExpectations(masked[next:end], x.text)
				noneLeft := len(texts) == 0 && len(wrong) == len(expected)
				if noneLeft && x.isForRaft {
					texts = []string{anyWords} // keep one "raft:" line, or the CRDT expectations would apply
				}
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
			value, ok := state.maskField(a.document, x.path)
			if !ok {
				return err
			}
			s.replace(x, x.before+strings.ReplaceAll(value, commentEnd, `--\u003e`)+x.after)
		}
	}
	replaceWrong(len(rows))
	return nil
}

// rowsToExpectations turns non-blank rows into expectations. The first inherits old's trailing comment.
func rowsToExpectations(rows []string, old string) (expected []string) {
	_, comment := cutComment(old)
	for _, row := range rows {
		row = rowToExpectation(row)
		if strings.TrimSpace(row) == "" {
			continue
		}
		if content, _ := cutComment(row + comment); content != row { // a quote in the comment pairs up with one in the row
			comment = strings.ReplaceAll(doubleQuotes.Replace(comment), `"`, "'")
		}
		expected = append(expected, row+comment)
		comment = ""
	}
	return expected
}

var (
	repeatedEllipsis = regexp.MustCompile(`(^|\s)\.\.\.(?:\s+\.\.\.)+(\s|$)`)
	oneWord          = regexp.MustCompile(`[^\s\pZ\v\x{85}]+`)
)

// rowToExpectation escapes words that the parser would take for syntax, by quoting them or, where that wouldn't help,
// replacing them with a wildcard.
func rowToExpectation(row string) string {
	first := true
	row = oneWord.ReplaceAllStringFunc(strings.TrimRightFunc(row, unicode.IsSpace), func(w string) string {
		onlyPunctuation := strings.Trim(w, punctuation) == ""
		specialIfFirst := isField(w) || numberRange.MatchString(w) || strings.EqualFold(w, raftPrefix)
		switch {
		case strings.Contains(w, commentEnd), strings.Contains(w, "…"), first && isField(w) && onlyPunctuation:
			w = anyWords
		case w[0] == '#', first && specialIfFirst:
			w = `"` + w + `"`
		}
		first = false
		return w
	})
	return repeatedEllipsis.ReplaceAllString(row, "$1...$2")
}
