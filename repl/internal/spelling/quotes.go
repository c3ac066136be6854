package spelling

import (
	"strings"
	"unicode/utf8"
)

// The quotes that word processors put in place of " and '. Languages disagree about the sides, so “ and » have both.
const (
	OpeningQuotes = "“„«»"
	ClosingQuotes = "”“»"
	DoubleQuotes  = OpeningQuotes + "”" // the other closing quotes can open, too
	SingleQuotes  = "‘’‚"
)

// HasQuotes reports whether text has one of DoubleQuotes or SingleQuotes.
func HasQuotes(text string) bool { return strings.ContainsAny(text, DoubleQuotes+SingleQuotes) }

// Replacer returns a replacer that puts plain in place of each of the marks.
func Replacer(marks, plain string) *strings.Replacer {
	var pairs []string
	for _, mark := range marks {
		pairs = append(pairs, string(mark), plain)
	}
	return strings.NewReplacer(pairs...)
}

// closers has more pairs than word processors write, because a pair is seldom anything else.
var closers = map[rune]string{
	'“': "”“\"", '”': "”\"", '„': "“”\"", '‟': "”\"", '＂': "＂\"",
	'«': "»", '»': "«»",
	'‘': "’‘'", '’': "’'", '‚': "‘’'", '‛': "’'",
	'‹': "›", '›': "‹›", '´': "´`'", '`': "`´'", '′': "′", '″': "″", '「': "」", '『': "』",
}

// Closers returns the quotes that can close a typographic quote, the most usual first. It returns "" for other characters.
func Closers(opening rune) string { return closers[opening] }

// Unquote returns a value without the blanks around it, and without one pair of plain or typographic quotes around it.
func Unquote(value string) string {
	value = strings.TrimFunc(value, IsBlank)
	quote, size := utf8.DecodeRuneInString(value)
	ends := closers[quote]
	switch quote { // an editor may have replaced only one quote of the pair
	case '"':
		ends = `"”`
	case '\'':
		ends = `'’`
	}
	inner := value[size:]
	last, size := utf8.DecodeLastRuneInString(inner)
	if inner == "" || !strings.ContainsRune(ends, last) || strings.ContainsRune(inner[:len(inner)-size], quote) {
		return value
	}
	return strings.TrimFunc(inner[:len(inner)-size], IsBlank) // French has blanks inside the quotes
}
