package lot

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// An Entry records when and where a vehicle came in.
type Entry struct {
	Gate  GateID    `json:"gate"`
	Node  string    `json:"node"`  // the node that recorded the entry
	Since time.Time `json:"since"` // according to Node's clock, with millisecond precision
}

// A Vehicle is a plate that is currently in the lot. If several nodes record its entry concurrently, all of those
// entries are kept until it leaves. The latest is the embedded Entry, and the rest are Conflicts.
type Vehicle struct {
	Plate Plate `json:"plate"`
	Entry
	Conflicts []Entry `json:"conflicts"` // almost always empty
}

// Spaces describes a lot's occupancy. Taken can exceed Total.
type Spaces struct {
	Total int // capacity
	Taken int // vehicles in the lot
}

// Free returns the number of free spaces, or 0 if the lot is overbooked.
func (s Spaces) Free() int { return max(0, s.Total-s.Taken) }

// Over returns the number of vehicles in excess of capacity, or 0 if they all fit.
func (s Spaces) Over() int { return max(0, s.Taken-s.Total) }

// CheckAdmit returns a [Full] refusal if there is no room for another vehicle.
func (s Spaces) CheckAdmit() error {
	if s.Free() > 0 {
		return nil
	}
	return Refuse(Full, `the lot is full: %d of %d spaces are taken; wait for a vehicle to leave, or add room with "set spaces N"`,
		s.Taken, s.Total)
}

// AlreadyIn returns the [Present] refusal for a second entry of v. The message says when v came in, and omits the date
// if that was on the same local day as now.
func AlreadyIn(v Vehicle, now time.Time) error {
	since := v.Since.Local()
	layout := time.TimeOnly
	if since.Format(time.DateOnly) != now.Local().Format(time.DateOnly) {
		layout = time.DateTime
	}
	return Refuse(Present, "%s is already in the lot (gate %d on %s, since %s)",
		v.Plate, v.Gate, v.Node, since.Format(layout))
}

// NotInLot returns the [Absent] refusal for an attempted exit of p.
func NotInLot(p Plate) error {
	return Refuse(Absent, `%s is not in the lot; "read" lists the vehicles`, p)
}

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
	for _, r := range string(p) {
		if !unicode.IsPrint(r) {
			return Refuse(Usage, "the plate has the unprintable character %U; it has 1 to %d printable ones", r, MaxPlate)
		}
	}
	if strings.TrimSpace(string(p)) != string(p) {
		return Refuse(Usage, "the plate %q has a blank at one end; leave it out", string(p))
	}
	return nil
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
