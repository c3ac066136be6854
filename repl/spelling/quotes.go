package spelling

import (
	"strings"
	"unicode/utf8"
)

// The quotes that word processors substitute for " and '. Depending on the language, “ and » can either open or close.
const (
	OpeningQuotes = "“„«»"
	ClosingQuotes = "”“»"
	DoubleQuotes  = OpeningQuotes + "”" // the other closing quotes can open, too
	SingleQuotes  = "‘’‚"
)

// HasQuotes reports whether text contains any of [DoubleQuotes] or [SingleQuotes].
func HasQuotes(text string) bool { return strings.ContainsAny(text, DoubleQuotes+SingleQuotes) }

// Replacer returns a replacer that turns each rune in marks into plain.
func Replacer(marks, plain string) *strings.Replacer {
	var pairs []string
	for _, mark := range marks {
		pairs = append(pairs, string(mark), plain)
	}
	return strings.NewReplacer(pairs...)
}

// closers maps an opening quote to the quotes that can close it. It goes beyond what word processors produce, because a
// matching pair is rarely anything but a quotation.
var closers = map[rune]string{
	'“': "”“\"", '”': "”\"", '„': "“”\"", '‟': "”\"", '＂': "＂\"",
	'«': "»", '»': "«»",
	'‘': "’‘'", '’': "’'", '‚': "‘’'", '‛': "’'",
	'‹': "›", '›': "‹›", '´': "´`'", '`': "`´'", '′': "′", '″': "″", '「': "」", '『': "』",
}

// Closers returns the quotes that can close a typographic quote, most common first, or "" if opening isn't one.
func Closers(opening rune) string { return closers[opening] }

// Unquote strips surrounding white space and one pair of plain or typographic quotes from value.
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
	return strings.TrimFunc(inner[:len(inner)-size], IsBlank) // French puts spaces inside the quotes
}
