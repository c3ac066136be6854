package session

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"

	"parking/repl/spelling"
)

// An opener is text that looks like the start of a session block. Markdown may disagree, for example in the middle of
// a paragraph. Such a page is rejected, or it would pass without those steps ever running.
type opener struct {
	offset  int    // of delim, in bytes
	delim   string // code fence or start of a comment
	word    string // "parking" or a near miss
	isExact bool   // word is "parking" and on the same line as delim
	isKnown bool   // the AST accounts for it
}

var (
	fencePattern = regexp.MustCompile("```+|~~~+")
	// openerPattern captures a delimiter and the next word, hyphens included so that parking-answer stays distinct.
	openerPattern = regexp.MustCompile("(<!(?:--+|[–—])[\\s\\pZ]*|(?:```+|~~~+)[\\t\\pZ{.]*)([pP]\\pL*(?:-\\pL+)*)")
	blockEnd      = regexp.MustCompile("-->|<!--|```|~~~")
	// Heuristics for a step and an expectation, possibly inside a blockquote.
	stepLine     = regexp.MustCompile(`(?m)^[\s>:!?]*(?:[a-z0-9][a-z0-9-]*> *\pL|(?:start|restart|kill|stop) [a-z0-9+ -]+\r?$)`)
	indentedLine = regexp.MustCompile(`^\s*\n[ \t>]*[ \t]\S`)
)

// findOpeners returns a page's openers in order. An ordinary comment can start with "parking" too, so anything but an
// exact <!--parking counts only if its body looks like a session.
func findOpeners(source []byte) (all []opener) {
	for _, m := range openerPattern.FindAllSubmatchIndex(source, -1) {
		delim := string(source[m[2]:m[3]])
		word := string(source[m[4]:m[5]])
		body := source[m[1]:]
		if spelling.DidYouMean(word, []string{sessionFence}, "") == "" {
			continue
		}
		if end := blockEnd.FindIndex(body); end != nil {
			body = body[:end[0]]
		}
		isExact := strings.EqualFold(word, sessionFence) && !bytes.Contains(source[m[0]:m[1]], []byte("\n"))
		isExplicit := isExact && delim == commentBegin
		hasExpectation := isExact && indentedLine.Match(body)
		if isExplicit || hasExpectation || stepLine.Match(body) {
			all = append(all, opener{offset: m[0], delim: delim, word: word, isExact: isExact})
		}
	}
	return all
}

// explain returns an error that tells the author why o didn't start a block.
func (o opener) explain() error {
	if !o.isExact || strings.ContainsAny(o.delim, "{.–—") {
		return fmt.Errorf("the steps after %.40q would be skipped; start the block with ```%s or <!--%[2]s", o.delim+o.word, sessionFence)
	}
	return fmt.Errorf("this %.20s%s doesn't start a Markdown block, so its steps would be skipped; "+
		"put it on its own line after a blank line, and close any block above it", o.delim, o.word)
}
