package spelling

import (
	"testing"
	"unicode"
)

func TestNormalize(t *testing.T) {
	const composed, decomposed = "HH \u00dc 7", "HH U\u0308 7"
	for _, c := range []struct{ typed, known, want string }{
		{composed, "", composed},
		{decomposed, "", composed},
		{composed, decomposed, decomposed}, // a Go program stored the decomposed form
		{decomposed, decomposed, decomposed},
		{decomposed, composed, composed},
		{"A\u00a0B\u00ad\u200b", "", "A B"},
		{"M\xdc", "", "M\xdc"}, // invalid UTF-8 is left for ParsePlate to reject
	} {
		if got := NormalizePlate(c.typed, func(s string) bool { return s == c.known }); got != c.want {
			t.Errorf("%+q with %+q known: %+q, want %+q", c.typed, c.known, got, c.want)
		}
	}
}

func nothingKnown(string) bool { return false }

func TestNormalizeTypedPlate(t *testing.T) {
	for _, c := range []struct{ name, typed, known, want string }{
		{"filler", "\u3164", "", ""},
		{"fillers and spaces", "\u3164 \uffa0", "", ""},
		{"blank Braille", "\u2800\u034f", "", ""},
		{"Braille words", "⠁\u2800⠃", "", "⠁\u2800⠃"},
		{"joiner before an accent", "U\u034f\u0308", "", "\u00dc"},
		{"twin of a known plate", "KA\u034f7", "KA7", "KA7"},
		{"known plate", "KA\u034f7", "KA\u034f7", "KA\u034f7"},
		{"known blank plate", "\u3164", "\u3164", "\u3164"},
		{"known decomposed plate", "\u00dc\u3164", "U\u0308\u3164", "U\u0308\u3164"},
		{"emoji", "❤\ufe0f❤\ufe0e‼\ufe0f↔\ufe0f1\ufe0f\u20e3", "", "❤\ufe0f❤\ufe0e‼\ufe0f↔\ufe0f1\ufe0f\u20e3"},
		{"second selector", "❤\ufe0f\ufe0f", "", "❤\ufe0f"},
		{"selector after a digit", "KA7\ufe0f", "", "KA7"},
		{"invalid UTF-8", "M\xdc", "", "M\xdc"},
	} {
		if got := NormalizeTypedPlate(c.typed, func(s string) bool { return s == c.known }); got != c.want {
			t.Errorf("%s: typing %+q with %+q known: got %+q, want %+q", c.name, c.typed, c.known, got, c.want)
		}
	}
}

// Typed plates lose every default ignorable code point, but saved plates keep those that a lot can hold. Unassigned code
// points are left for the node to refuse.
func TestOnlyTypedPlatesLoseIgnorableCharacters(t *testing.T) {
	for r := range rune(unicode.MaxRune) {
		if !unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector) || !unicode.IsPrint(r) {
			continue
		}
		plate := "KA" + string(r) + "7"
		if got := NormalizeTypedPlate(plate, nothingKnown); got != "KA7" {
			t.Errorf("NormalizeTypedPlate(%+q) = %+q, want KA7", plate, got)
		}
		if got := NormalizePlate(plate, nothingKnown); got != plate {
			t.Errorf("NormalizePlate(%+q) = %+q, want it unchanged", plate, got)
		}
	}
}
