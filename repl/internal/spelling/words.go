// Package spelling has the rules for text as people type or paste it: in any encoding, with invisible characters, with
// the quotes and dashes of a word processor, and with typing mistakes. Commands, settings, sessions and saved lots
// share them.
package spelling

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/agnivade/levenshtein"
	"golang.org/x/text/unicode/norm"
)

// IsBlank reports whether r is white space or invisible, such as a no-break space or a byte-order mark.
func IsBlank(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// VisibleText returns text with ordinary blanks, and without invisible characters such as soft hyphens.
func VisibleText(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.Is(unicode.Cf, r):
			return -1
		case unicode.Is(unicode.Zs, r):
			return ' '
		}
		return r
	}, text)
}

// Printable replaces control characters by question marks, because they could change the terminal.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) || unicode.Is(unicode.Join_Control, r) { // names of files have no-break spaces and joiners
			return r
		}
		return '?'
	}, s)
}

// NormalizePlate returns a typed plate as the node records it: with ordinary blanks, without invisible characters,
// and in Unicode's composed form (NFC), because editors encode the same letter in different ways. If a program has
// recorded the plate in another form, and the node knows only that form, NormalizePlate returns it.
func NormalizePlate(typed string, known func(string) bool) string {
	if !utf8.ValidString(typed) {
		return typed // ParsePlate refuses invalid UTF-8
	}
	visible := VisibleText(typed)
	composed := norm.NFC.String(visible)
	for _, form := range []string{visible, norm.NFD.String(visible)} {
		if form != composed && !known(composed) && known(form) {
			return form
		}
	}
	return composed
}

// Canonical returns word in lower case, in the composed form of Unicode (NFC), and with _ for each dash. So
// different spellings of a word become equal.
func Canonical(word string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Pd, r) {
			return '_'
		}
		return r
	}, strings.ToLower(norm.NFC.String(word)))
}

// DidYouMean returns a question that suggests the candidate most similar to word, or fallback if no candidate is
// similar. It ignores case, and the difference between - and _.
func DidYouMean(word string, candidates []string, fallback string) string {
	best, distance := "", min(2, len(word)/2)+1
	word = Canonical(word)
	var longer []string // candidates that begin with word, such as "quit" if word is "q"
	for _, c := range candidates {
		if d := levenshtein.ComputeDistance(word, Canonical(c)); d < distance {
			best, distance = c, d
		}
		if strings.HasPrefix(Canonical(c), word) {
			longer = append(longer, c)
		}
	}
	switch {
	case best != "":
	case len(longer) == 1:
		best = longer[0]
	default:
		return fallback
	}
	if !strings.HasPrefix(best, "-") { // flags stay bare
		best = `"` + best + `"`
	}
	return "did you mean " + best + "?"
}
