// Package spelling copes with text as people really type and paste it. words.go handles invisible characters, dashes and
// typos, quotes.go typographic quotes, and encoding.go character encodings. Commands, settings, sessions and saved lots
// all use it, so they follow the same rules.
package spelling

import (
	"regexp"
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

// ignorable matches the default ignorable code points that a stored plate may contain: fillers, the grapheme joiner and
// variation selectors. Group 1 matches an emoji with its selector instead. Go has no table of emoji, so any symbol counts.
var ignorable = regexp.MustCompile(`([\p{So}‼⁉ℹ↔⤴⤵◻-◾〰〽][\x{FE0E}\x{FE0F}]|[0-9#*]\x{FE0F}\x{20E3})|` +
	`[\x{34F}\x{115F}\x{1160}\x{17B4}\x{17B5}\x{180B}-\x{180F}\x{3164}\x{FE00}-\x{FE0F}\x{FFA0}\x{E0100}-\x{E01EF}]`)

// NormalizeTypedPlate is like [NormalizePlate], but also drops the characters that Unicode says to ignore, and returns ""
// for a plate that looks blank. A known plate keeps its spelling, so that its vehicle can leave.
func NormalizeTypedPlate(typed string, known func(string) bool) string {
	const blanks = " \u2800" // the empty Braille pattern is neither a space nor ignorable
	whole := NormalizePlate(typed, known)
	visible := ignorable.ReplaceAllString(whole, "$1")
	if strings.Trim(visible, blanks) == "" {
		visible = ""
	}
	if visible == whole || known(whole) {
		return whole
	}
	return NormalizePlate(visible, known)
}

// NormalizePlate applies [VisibleText] to a plate and converts it to NFC, because editors encode the same letter in
// different ways. If the plate is known only in another form, as recorded by a program, it returns that form instead.
func NormalizePlate(plate string, known func(string) bool) string {
	isASCII := utf8.RuneCountInString(plate) == len(plate)
	if isASCII || !utf8.ValidString(plate) { // ParsePlate refuses invalid UTF-8
		return plate
	}
	visible := VisibleText(plate)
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
