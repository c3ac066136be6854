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
		return fmt.Errorf("%s was not updated because it changed while the session was playing", path)
	}
	if err := repl.ReplaceFile(path, []byte(strings.Join(r.updated, "")), 0o644); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}

// replace replaces an expectation by any number of new ones. The new ones get the indentation and the line end of the
// old one, \n or \r\n. In a Markdown page, the > of a quotation counts as indentation, and a --> stays behind the last line.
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
		separator := cmp.Or(lineEnd, "\n") + indent // a file may lack the last \n
		s[x.line-1] = indent + strings.Join(texts, separator) + trailing + closer + lineEnd
	case closer != "":
		s[x.line-1] = raftIndent.ReplaceAllString(indent, "") + closer + lineEnd
	}
}

// raftIndent matches what stands between the indentation and an expectation for the ledger raft.
var raftIndent = regexp.MustCompile(`(?i)` + raftPrefix + `.*`)

// replaceExpectations replaces the expectations that the answer does not meet. In place of successive wrong
// expectations, the script gets the rows of the answer that lie between the match before these expectations and the
// match after them. It returns an error if the JSON document lacks an expected field.
func (s sourceLines) replaceExpectations(expected []expectation, a answer, state *runState) error {
	rows := strings.Split(a.text, "\n")
	masked := state.maskRows(a.text)
	next := 0 // index of the row after the last match
	var wrong []expectation
	replaceWrong := func(end int) {
		for i, x := range wrong {
			var texts []string // all rows take the place of the first wrong expectation, and the others disappear
			if i == 0 {
				texts = rowsToExpectations(masked[next:end], x.text)
				noneLeft := len(texts) == 0 && len(wrong) == len(expected)
				if noneLeft && x.isForRaft {
					texts = []string{anyWords} // without any line for raft, those for crdt would count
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

// rowsToExpectations converts rows of an answer to expectations. The first one gets the comment of the old expectation.
func rowsToExpectations(rows []string, old string) (expected []string) {
	_, comment := cutComment(old)
	for _, row := range rows {
		row = rowToExpectation(row)
		if strings.TrimSpace(row) == "" {
			continue
		}
		if content, _ := cutComment(row + comment); content != row { // a quote in the comment closes one in the row
			comment = strings.ReplaceAll(doubleQuotes.Replace(comment), `"`, "'")
		}
		expected = append(expected, row+comment)
		comment = ""
	}
	return expected
}

var (
	// repeatedEllipsis matches several ... in a row.
	repeatedEllipsis = regexp.MustCompile(`(^|\s)\.\.\.(?:\s+\.\.\.)+(\s|$)`)
	oneWord          = regexp.MustCompile(`[^\s\pZ\v\x{85}]+`)
)

// rowToExpectation puts quotes around words that have a special meaning in a script, or writes ... if quotes do not help.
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
