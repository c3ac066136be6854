package repl

import (
	"io"

	"parking/repl/spelling"
)

// These wrappers expose repl/spelling to packages that can't import it.

// DecodeText returns a reader that converts UTF-16 to UTF-8, and removes a byte-order mark.
func DecodeText(r io.Reader) io.Reader { return spelling.DecodeText(r) }

// CheckText returns an error unless text is UTF-8.
func CheckText(text []byte) error { return spelling.CheckText(text) }

// IsBlank reports whether r is white space or invisible.
func IsBlank(r rune) bool { return spelling.IsBlank(r) }

// VisibleText normalizes the spaces in text and removes invisible characters.
func VisibleText(text string) string { return spelling.VisibleText(text) }

// HasTypographicQuotes reports whether text contains curly quotes or the like.
func HasTypographicQuotes(text string) bool { return spelling.HasQuotes(text) }

// Unquote trims surrounding space and one pair of quotes from value.
func Unquote(value string) string { return spelling.Unquote(value) }

// DidYouMean returns a "did you mean" hint for the candidate closest to word, or fallback if none is close.
func DidYouMean(word string, candidates []string, fallback string) string {
	return spelling.DidYouMean(word, candidates, fallback)
}
