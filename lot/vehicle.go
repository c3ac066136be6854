package lot

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// An Entry records when and where a vehicle came in.
type Entry struct {
	Gate  GateID    `json:"gate"`  // the gate that the vehicle passed
	Node  string    `json:"node"`  // the node whose replica recorded the entry
	Since time.Time `json:"since"` // the time of the entry by the clock of Node, to the millisecond
}

// A Vehicle is a vehicle in the lot. If several nodes record an entry of the same plate at once, the lot keeps all
// these entries until the vehicle leaves. The latest one is the embedded Entry; the others are Conflicts.
type Vehicle struct {
	Plate Plate `json:"plate"`
	Entry
	Conflicts []Entry `json:"conflicts"` // the other concurrent entries; almost always empty
}

// Spaces has the number of spaces in a lot, and how many of them are taken.
type Spaces struct {
	Total int // the number of spaces in the lot
	Taken int // the number of vehicles in the lot
}

// Free returns the number of free spaces, or 0 if the lot is overbooked.
func (s Spaces) Free() int { return max(0, s.Total-s.Taken) }

// Over returns the number of vehicles for which the lot has no space, or 0.
func (s Spaces) Over() int { return max(0, s.Taken-s.Total) }

// CheckAdmit returns a refusal with code Full if the lot has no free space.
func (s Spaces) CheckAdmit() error {
	if s.Free() > 0 {
		return nil
	}
	return Refuse(Full, "the lot is full: %d of %d spaces are taken; try again after an exit, or set spaces to more", s.Taken, s.Total)
}

// AlreadyIn returns the refusal (code Present) for an entry of v, which is already in the lot. The text includes the
// date of the earlier entry, unless that entry was on the same day as now.
func AlreadyIn(v Vehicle, now time.Time) error {
	since := v.Since.Local()
	layout := time.TimeOnly
	if since.Format(time.DateOnly) != now.Local().Format(time.DateOnly) {
		layout = time.DateTime
	}
	return Refuse(Present, "%s is already in the lot (gate %d on %s, since %s)",
		v.Plate, v.Gate, v.Node, since.Format(layout))
}

// NotInLot returns the refusal (code Absent) for an exit of p, which is not in the lot.
func NotInLot(p Plate) error {
	return Refuse(Absent, "%s is not in the lot; read lists the vehicles", p)
}

// MaxPlate is the maximum number of characters in a plate.
const MaxPlate = 16

// A Plate identifies a vehicle. It has 1 to 16 printable characters, without blanks at either end. Plates
// that differ only in upper and lower case are different.
type Plate string

// ParsePlate trims blanks from both ends of s and returns it as a plate. The
// error is a refusal with code Usage.
func ParsePlate(s string) (Plate, error) {
	p := Plate(strings.TrimSpace(s))
	if err := CheckPlate(p); err != nil {
		return "", err
	}
	return p, nil
}

// Valid reports whether p is a valid plate.
func (p Plate) Valid() bool { return CheckPlate(p) == nil }

// CheckPlate returns a refusal with code Usage if p is not a valid plate.
func CheckPlate(p Plate) error {
	if p.isValidASCII() {
		return nil
	}
	if p == "" {
		return Refuse(Usage, "the plate is empty; it has 1 to %d printable characters", MaxPlate)
	}
	if !utf8.ValidString(string(p)) {
		return Refuse(Usage, "the plate is not valid UTF-8; it has 1 to %d printable characters", MaxPlate)
	}
	if n := utf8.RuneCountInString(string(p)); n > MaxPlate {
		return Refuse(Usage, "the plate has %d characters; it may have %d at most", n, MaxPlate)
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

// isValidASCII reports whether p is a valid plate in ASCII. This check is fast and succeeds for almost all
// plates, so CheckPlate begins with it.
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
