package session

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"parking/repl"
)

// An opener is a place on a page at which its author seems to begin a block of the session. Markdown may disagree, for
// example in the middle of a paragraph. Then the page must not pass, because nobody has played these lines.
type opener struct {
	offset  int    // index of the mark in the page
	delim   string // a fence, or the beginning of a comment
	word    string // parking, or a similar word
	isExact bool   // the word is parking, in the same line as the mark
}

var (
	fencePattern = regexp.MustCompile("```+|~~~+")
	// openerPattern matches a delim, and the word behind it. The language parking-answer is another word.
	openerPattern = regexp.MustCompile("(<!(?:--+|[–—])[\\s\\pZ]*|(?:```+|~~~+)[\\t\\pZ{.]*)([pP]\\pL*(?:-\\pL+)*)")
	blockEnd      = regexp.MustCompile("-->|<!--|```|~~~")
	// stepLine matches a line that looks like a step, also in a quotation, and indentedLine one that may be an expectation.
	stepLine     = regexp.MustCompile(`(?m)^[\s>:!?]*(?:[a-z0-9][a-z0-9-]*> *\pL|(?:start|restart|kill|stop) [a-z0-9+ -]+\r?$)`)
	indentedLine = regexp.MustCompile(`^\s*\n[ \t>]*[ \t]\S`)
)

// findOpeners returns the openers of a page in their order. An ordinary comment may begin with the word parking, too,
// so only <!--parking counts whatever follows it.
func findOpeners(source []byte) (all []opener) {
	for _, m := range openerPattern.FindAllSubmatchIndex(source, -1) {
		delim := string(source[m[2]:m[3]])
		word := string(source[m[4]:m[5]])
		body := source[m[1]:]
		if repl.DidYouMean(word, []string{sessionFence}, "") == "" {
			continue
		}
		if end := blockEnd.FindIndex(body); end != nil {
			body = body[:end[0]]
		}
		isExact := strings.EqualFold(word, sessionFence) && !bytes.Contains(source[m[0]:m[1]], []byte("\n"))
		isExplicit := isExact && delim == commentBegin
		hasExpectation := isExact && indentedLine.Match(body)
		if isExplicit || hasExpectation || stepLine.Match(body) {
			all = append(all, opener{m[0], delim, word, isExact})
		}
	}
	return all
}

// explain returns the error for an opener that begins no block.
func (o opener) explain() error {
	if !o.isExact || strings.ContainsAny(o.delim, "{.–—") {
		return fmt.Errorf("the steps after %q would be skipped; start the block with ```%s or <!--%[2]s", o.delim+o.word, sessionFence)
	}
	return fmt.Errorf("this %s%s doesn't start a Markdown block, so its steps would be skipped; "+
		"put it on its own line after a blank line, and close any block above it", o.delim, o.word)
}
