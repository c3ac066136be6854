package spelling

import "testing"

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
