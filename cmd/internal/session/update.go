package session

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode"

	"parking/repl/safefile"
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
	if err := safefile.Replace(path, []byte(strings.Join(r.updated, "")), 0o644); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return nil
}

// apply gives each wrong line one new expectation, and the last one whatever remains.
func (s sourceLines) apply(c correction) {
	last := len(c.wrong) - 1
	for i, x := range c.wrong[:last] {
		s.replace(x, c.texts[i:i+1])
	}
	s.replace(c.wrong[last], c.texts[last:])
}

// replace substitutes one or more lines for an expectation. It preserves the line ending, everything before the
// expectation (indentation, blockquote markers, raftPrefix), its comment and a --> that closes the enclosing comment.
func (s sourceLines) replace(x expectation, texts []string) {
	old := strings.TrimRight(s[x.line-1], "\r\n")
	lineEnd := s[x.line-1][len(old):]
	content, closer := old, ""
	if at := strings.Index(old, commentEnd); at >= 0 && !strings.Contains(x.text, commentEnd) {
		content, closer = old[:at], old[at:]
	}
	begin := strings.LastIndex(content, x.text)
	indent := content[:begin]
	trailing := content[begin+len(x.text):]
	updated := indent + texts[0]
	if x.expectedRows != nil { // a field's new text already has the comment
		_, comment := cutComment(x.text)
		if row, _ := cutComment(texts[0] + comment); row != texts[0] { // a quote in the comment pairs up with one in the row
			comment = strings.ReplaceAll(doubleQuotes.Replace(comment), `"`, "'")
		}
		updated += comment
	}
	for _, text := range texts[1:] {
		updated += cmp.Or(lineEnd, "\n") + indent + text // the file's last line may be unterminated
	}
	s[x.line-1] = updated + trailing + closer + lineEnd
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
