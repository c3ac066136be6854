package repl

import (
	"io"

	"parking/repl/internal/spelling"
)

// These functions offer the rules of repl/internal/spelling, which has the details, to packages outside repl.

// DecodeText returns a reader that converts UTF-16 to UTF-8, and removes a byte-order mark.
func DecodeText(r io.Reader) io.Reader { return spelling.DecodeText(r) }

// CheckText returns an error if text is not in UTF-8.
func CheckText(text []byte) error { return spelling.CheckText(text) }

// IsBlank reports whether r is white space or invisible.
func IsBlank(r rune) bool { return spelling.IsBlank(r) }

// VisibleText returns text with ordinary blanks, and without invisible characters.
func VisibleText(text string) string { return spelling.VisibleText(text) }

// HasTypographicQuotes reports whether text has a quote of a word processor.
func HasTypographicQuotes(text string) bool { return spelling.HasQuotes(text) }

// Unquote returns a value without the blanks and the pair of quotes around it.
func Unquote(value string) string { return spelling.Unquote(value) }

// DidYouMean returns a question that suggests the candidate most similar to word, or fallback if none is similar.
func DidYouMean(word string, candidates []string, fallback string) string {
	return spelling.DidYouMean(word, candidates, fallback)
}
