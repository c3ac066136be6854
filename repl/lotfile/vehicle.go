package lotfile

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strings"
	"time"

	"parking/lot"
	"parking/repl/spelling"
)

// This file decodes and validates one vehicle.

type entryFields struct {
	Plate lot.Plate  `json:"plate"` // a conflicting entry needs none
	Gate  lot.GateID `json:"gate"`
	Node  string     `json:"node"`
	Since timestamp  `json:"since"`
}

func (f *entryFields) entry() lot.Entry {
	return lot.Entry{Gate: f.Gate, Node: f.Node, Since: time.Time(f.Since)}
}

type vehicleFields struct {
	entryFields
	Conflicts conflicts      `json:"conflicts"`
	Unknown   jsontext.Value `json:",embed"`
}

func (f *vehicleFields) mayHaveMisspeltConflicts() bool {
	return len(f.Conflicts) == 0 && f.Unknown != nil
}

// vehicle validates f. If the plate is invalid as it stands, it first removes what an editor may have added.
func (f *vehicleFields) vehicle(latest time.Time) (lot.Vehicle, error) {
	v := lot.Vehicle{Plate: f.Plate, Entry: f.entry()}
	if !v.Plate.Valid() {
		v.Plate = lot.Plate(strings.TrimSpace(spelling.NormalizePlate(string(v.Plate), func(string) bool { return false })))
	}
	for _, c := range f.Conflicts {
		if c.Plate != "" && c.Plate != f.Plate {
			return v, fmt.Errorf(`the vehicle %.40q is inside its "conflicts"; move it to the list of vehicles`, c.Plate)
		}
		v.Conflicts = append(v.Conflicts, c.entry())
	}
	return v, checkVehicle(v, latest)
}

// maxConflicts limits the number of conflicting entries per plate.
const maxConflicts = 1000

var errTooManyConflicts = fmt.Errorf("it has more than %d conflicting entries", maxConflicts)

type conflicts []entryFields

// UnmarshalJSONFrom implements [json.UnmarshalerFrom]. It stops at the limit.
func (c *conflicts) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() == 'n' {
		return d.SkipValue()
	}
	if err := openList(d); err != nil {
		return err
	}
	for d.PeekKind() != ']' {
		var e entryFields
		if err := json.UnmarshalDecode(d, &e); err != nil {
			return err
		}
		if *c = append(*c, e); len(*c) > maxConflicts {
			return errTooManyConflicts
		}
	}
	_, err := d.ReadToken()
	return err
}

// A timestamp is a time in RFC 3339, or in one of the looser forms that databases and date(1) write.
type timestamp time.Time

var (
	errNoTime = errors.New("is not a time")
	errNoZone = errors.New("has no time zone")
)

// UnmarshalText implements [encoding.TextUnmarshaler].
func (t *timestamp) UnmarshalText(text []byte) error {
	const longest = 100 // an error from package time holds several copies of the text
	if len(text) > longest {
		return errNoTime
	}
	if (*time.Time)(t).UnmarshalText(text) == nil {
		return nil
	}
	value := strings.Replace(strings.ToUpper(string(text)), "T", " ", 1)
	for _, zone := range []string{"Z07:00", "Z0700", "Z07", " Z07:00", " Z0700", " Z07"} {
		if parsed, err := time.Parse(time.DateTime+zone, value); err == nil {
			*t = timestamp(parsed)
			return nil
		}
	}
	if _, err := time.Parse(time.DateTime, value); err == nil {
		return errNoZone
	}
	return errNoTime
}

// latestEntry returns the latest possible time of an entry. A clock fault can put a node a year ahead.
func latestEntry() time.Time { return time.Now().AddDate(2, 0, 0) }

func checkVehicle(v lot.Vehicle, latest time.Time) error {
	if len(v.Conflicts) > maxConflicts {
		return errTooManyConflicts
	}
	err := cmp.Or(lot.CheckPlate(v.Plate), checkEntry(v.Entry, latest))
	for _, e := range v.Conflicts {
		err = cmp.Or(err, checkEntry(e, latest))
	}
	return err
}

func checkEntry(e lot.Entry, latest time.Time) error {
	if err := cmp.Or(lot.CheckGate(e.Gate, lot.MaxGates), lot.CheckName("name", e.Node)); err != nil {
		return err
	}
	if e.Since.Unix() < 0 || e.Since.After(latest) {
		return fmt.Errorf("it came in at %s, which is not a possible time", e.Since.Format(time.RFC3339))
	}
	return nil
}

// Normalize rewrites the plates of validated vehicles in place as if they had been typed, since editors encode the same
// letter in different ways. It never merges two vehicles, because a lot can have both forms of a plate. known reports whether
// a plate is in the lot.
func Normalize(vehicles []lot.Vehicle, known func(plate string) bool) {
	var inFile map[lot.Plate]bool // rarely needed
	for i, v := range vehicles {
		typed := lot.Plate(spelling.NormalizePlate(string(v.Plate), known))
		if typed == v.Plate || !typed.Valid() {
			continue
		}
		if inFile == nil {
			inFile = make(map[lot.Plate]bool, len(vehicles))
			for _, v := range vehicles {
				inFile[v.Plate] = true
			}
		}
		if !inFile[typed] {
			vehicles[i].Plate = typed
			inFile[typed] = true
		}
	}
}
