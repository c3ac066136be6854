package cookie

import (
	"strings"
	"testing"
)

func TestCaution(t *testing.T) {
	for cookie, want := range map[string]string{
		"limozeen":                     "",
		"limozeen\r\n":                 "",
		"lemon tree":                   "",
		"schön":                        "",
		"\x00\x9f\x01K4":               "", // random bytes
		"\xef\xbb\xbflimozeen\n":       "begins with a byte-order mark",
		"\xff\xfel\x00i\x00m\x00o\x00": "is saved as UTF-16",
		"\xfe\xff\x00l\x00i\x00m\x00o": "is saved as UTF-16",
		"limozeen \n":                  "ends with a blank",
		"limozeen\u00a0":               "ends with a blank",
		"\tlimozeen":                   "begins with a blank",
		"limozeen\n\n":                 "ends with an empty line",
		"\"limozeen\"\n":               "is in quotation marks",
		"\u201climozeen\u201d":         "is in quotation marks",
		"'":                            "",
		"scho\u0308n":                  "has letters and their accents apart",
		"limo\nzeen\n":                 "has more than one line",
		"limo\u200bzeen":               "has the invisible character U+200B",
		"\u200blimozeen":               "has the invisible character U+200B",
		"limozeen\u200b":               "has the invisible character U+200B",
		"l\x00i\x00m\x00o\x00":         "has the invisible character U+0000",
		"sch\xf6n":                     "is not saved as UTF-8",
	} {
		got := Caution(cookie)
		if !strings.HasPrefix(got, want) || want == "" && got != "" || strings.Contains(got, "\n") {
			t.Errorf("%q: %q, want %q", cookie, got, want)
		}
		if strings.Contains(got, "limo") {
			t.Errorf("%q tells the secret", got)
		}
	}
}
