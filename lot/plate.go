package lot

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxPlate is the maximum length of a plate, in runes.
const MaxPlate = 16

// A Plate identifies a vehicle. It is case-sensitive, and consists of 1 to [MaxPlate] printable characters with no
// leading or trailing spaces.
type Plate string

// ParsePlate trims surrounding white space from s and validates the result with [CheckPlate].
func ParsePlate(s string) (Plate, error) {
	p := Plate(strings.TrimSpace(s))
	if err := CheckPlate(p); err != nil {
		return "", err
	}
	return p, nil
}

// Valid reports whether [CheckPlate] accepts p.
func (p Plate) Valid() bool { return CheckPlate(p) == nil }

// CheckPlate returns a [Usage] refusal that explains why p is invalid, or nil if it is valid.
//
// Every decoder relies on this rule, so it is fixed. If it used Go's Unicode tables, which grow, a node built with one
// Go would drop vehicles that a node built with the next has confirmed. See [CheckNewPlate] for user input.
func CheckPlate(p Plate) error {
	if p.isValidASCII() {
		return nil
	}
	if p == "" {
		return Refuse(Usage, "the plate is empty; use 1 to %d printable characters", MaxPlate)
	}
	if !utf8.ValidString(string(p)) {
		return Refuse(Usage, "the plate is not valid UTF-8; it has 1 to %d printable characters", MaxPlate)
	}
	if n := utf8.RuneCountInString(string(p)); n > MaxPlate {
		return Refuse(Usage, "the plate is too long (%d characters); use at most %d", n, MaxPlate)
	}
	if err := p.checkCharacters(mayBePrintable); err != nil {
		return err
	}
	if strings.Trim(string(p), " ") != string(p) {
		return Refuse(Usage, "the plate %q has a blank at one end; leave it out", string(p))
	}
	return nil
}

// CheckNewPlate is like [CheckPlate], but also refuses code points that Go's Unicode tables list as unassigned.
func CheckNewPlate(p Plate) error {
	if p.isValidASCII() {
		return nil
	}
	if err := CheckPlate(p); err != nil {
		return err
	}
	return p.checkCharacters(unicode.IsPrint)
}

func (p Plate) checkCharacters(isAllowed func(rune) bool) error {
	for _, r := range string(p) {
		if !isAllowed(r) {
			return Refuse(Usage, "the plate has the unprintable character %U; it has 1 to %d printable ones", r, MaxPlate)
		}
	}
	return nil
}

// unprintable holds inclusive ranges: the control, format and private-use characters of Unicode 17, and all its
// separators except U+0020. Never change it, or nodes would disagree about which vehicles exist.
var unprintable = [][2]rune{
	{0x0000, 0x001F}, {0x007F, 0x00A0}, {0x00AD, 0x00AD}, {0x0600, 0x0605}, {0x061C, 0x061C}, {0x06DD, 0x06DD},
	{0x070F, 0x070F}, {0x0890, 0x0891}, {0x08E2, 0x08E2}, {0x1680, 0x1680}, {0x180E, 0x180E}, {0x2000, 0x200F},
	{0x2028, 0x202F}, {0x205F, 0x206F}, {0x3000, 0x3000}, {0xE000, 0xF8FF}, {0xFEFF, 0xFEFF}, {0xFFF9, 0xFFFB},
	{0x110BD, 0x110BD}, {0x110CD, 0x110CD}, {0x13430, 0x1343F}, {0x1BCA0, 0x1BCA3}, {0x1D173, 0x1D17A},
	{0xE0000, 0xE007F}, {0xF0000, 0x10FFFF},
}

func mayBePrintable(r rune) bool {
	return !slices.ContainsFunc(unprintable, func(span [2]rune) bool { return span[0] <= r && r <= span[1] })
}

// isValidASCII is CheckPlate's fast path, which covers almost all plates. A plate that fails it may still be valid.
func (p Plate) isValidASCII() bool {
	if p == "" || len(p) > MaxPlate {
		return false
	}
	if p[0] == ' ' || p[len(p)-1] == ' ' {
		return false
	}
	for i := range len(p) {
		if p[i] < ' ' || p[i] > '~' {
			return false
		}
	}
	return true
}
