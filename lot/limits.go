package lot

// The limits for settings and names.
const (
	MaxGates  = 256         // the maximum number of gates in a lot
	MaxSpaces = 100_000_000 // the maximum number of spaces in a lot
	MaxName   = 32          // the maximum length of the name of a node or a cluster
)

// A GateID is the number of a gate. The first gate has number 1.
type GateID int

// CheckGate returns a refusal with code Range if the lot has no gate g. gates is the number of gates in the lot.
func CheckGate(g GateID, gates int) error {
	if g < 1 || int(g) > gates {
		if gates == 1 {
			return Refuse(Range, "gate %d: this lot has gate 1 only", g)
		}
		return Refuse(Range, "gate %d: this lot has gates 1-%d", g, gates)
	}
	return nil
}

// CheckGates returns a refusal with code Range unless n is from 1 to MaxGates.
func CheckGates(n int) error { return checkSetting("gates", n, MaxGates) }

// CheckSpaces returns a refusal with code Range unless n is from 1 to MaxSpaces.
func CheckSpaces(n int) error { return checkSetting("spaces", n, MaxSpaces) }

func checkSetting(name string, value, highest int) error {
	if value < 1 || value > highest {
		return Refuse(Range, "%s %d: a lot has 1 to %d %s", name, value, highest, name)
	}
	return nil
}

// ValidName reports whether s can name a node or a cluster: 1 to MaxName of the characters a-z, 0-9
// and the hyphen.
func ValidName(s string) bool {
	for _, c := range []byte(s) {
		isLetter := 'a' <= c && c <= 'z'
		isDigit := '0' <= c && c <= '9'
		if !isLetter && !isDigit && c != '-' {
			return false
		}
	}
	return s != "" && len(s) <= MaxName
}

// CheckName returns a refusal with code Usage if s cannot name a node or a cluster. The error text begins with kind,
// which is "name" or "cluster".
func CheckName(kind, s string) error {
	if ValidName(s) {
		return nil
	}
	return Refuse(Usage, "the %s %.40q is not 1 to %d of a-z, 0-9 and -", kind, s, MaxName)
}
