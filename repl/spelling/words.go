// Package spelling copes with text as people really type and paste it. words.go handles invisible characters, dashes and
// typos, quotes.go typographic quotes, and encoding.go character encodings. Commands, settings, sessions and saved lots
// all use it, so they follow the same rules.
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

// VisibleText turns Unicode spaces into plain ones, and removes invisible characters such as soft hyphens.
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

// Printable replaces control characters with question marks, so that s is safe to print to a terminal.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) || unicode.Is(unicode.Join_Control, r) { // file names may contain no-break spaces and joiners
			return r
		}
		return '?'
	}, s)
}

// NormalizePlate applies [VisibleText] to a typed plate and converts it to NFC, because editors encode the same letter in
// different ways. If the plate is known only in another form, as recorded by a program, it returns that form instead.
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

// Canonical folds word for comparison: to NFC and lowercase, with every kind of dash replaced by an underscore.
func Canonical(word string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Pd, r) {
			return '_'
		}
		return r
	}, strings.ToLower(norm.NFC.String(word)))
}

// DidYouMean suggests the closest candidate within two edits of word (fewer for a short word), or else the only one that
// starts with word. If there is none, it returns fallback. Words are compared in their [Canonical] form.
func DidYouMean(word string, candidates []string, fallback string) string {
	best := ""
	distance := min(2, len(word)/2) + 1
	word = Canonical(word)
	var longer []string // such as "quit" for "q"
	for _, c := range candidates {
		if d := levenshtein.ComputeDistance(word, Canonical(c)); d < distance {
			best = c
			distance = d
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
