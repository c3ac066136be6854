package lot

// Upper bounds on a lot's settings and on names.
const (
	MaxGates  = 256
	MaxSpaces = 100_000_000
	MaxName   = 32 // bytes in a node or cluster name
)

// A GateID identifies a gate. Gates are numbered from 1.
type GateID int

// CheckGate returns a [Range] refusal unless 1 <= g <= gates.
func CheckGate(g GateID, gates int) error {
	if g < 1 || int(g) > gates {
		if gates == 1 {
			return Refuse(Range, "gate %d: this lot has gate 1 only", g)
		}
		return Refuse(Range, "gate %d: this lot has gates 1-%d", g, gates)
	}
	return nil
}

// CheckGates returns a [Range] refusal unless 1 <= n <= [MaxGates].
func CheckGates(n int) error { return checkSetting("gates", n, MaxGates) }

// CheckSpaces returns a [Range] refusal unless 1 <= n <= [MaxSpaces].
func CheckSpaces(n int) error { return checkSetting("spaces", n, MaxSpaces) }

func checkSetting(name string, value, highest int) error {
	if value < 1 || value > highest {
		return Refuse(Range, "%s %d: a lot has 1 to %d %s", name, value, highest, name)
	}
	return nil
}

// ValidName reports whether s is a valid node or cluster name: 1 to [MaxName] lowercase ASCII letters, digits or
// hyphens.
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

// CheckName returns a [Usage] refusal unless s satisfies [ValidName]. The message refers to s as kind, either "name" or
// "cluster".
func CheckName(kind, s string) error {
	if ValidName(s) {
		return nil
	}
	return Refuse(Usage, "invalid %s %.40q: use 1 to %d lowercase letters, digits or hyphens", kind, s, MaxName)
}
