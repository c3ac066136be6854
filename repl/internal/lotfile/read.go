package lotfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/tidwall/gjson"

	"parking/lot"
	"parking/repl/internal/spelling"
)

// Read reads a saved lot and checks all values. name is the name of the file, for errors.
func Read(name string, r io.Reader) (s Lot, err error) {
	content, err := io.ReadAll(io.LimitReader(spelling.DecodeText(r), MaxSize+1))
	if err != nil {
		return s, lot.Refuse(lot.Usage, "cannot read the lot in %q: %v", name, err)
	}
	if len(content) > MaxSize {
		return s, TooLarge(name)
	}
	refuse := func(format string, args ...any) (Lot, error) {
		return Lot{}, lot.Refuse(lot.Usage, "%q %s; nothing was loaded", name, fmt.Sprintf(format, args...))
	}
	if !beginsLikeSavedLot(content) && !damagedHead.Match(content[:min(len(content), 1<<10)]) {
		return refuse("%s", describeForeignFile(name, content))
	}
	if line, err := spelling.CheckLines(content); err != nil {
		return refuse("has an error in line %d: %v", line, err)
	}
	syntax, text := findSyntaxError(content), string(content)
	switch {
	case syntax == nil:
	case endsEarly(content):
		return refuse("ends too early in line %d, so a part of the lot is missing", lineAt(text, len(strings.TrimRight(text, "\r\n"))))
	default:
		at, reason := explainSyntaxError(text, syntax)
		return refuse("has an error in line %d: %s", lineAt(text, at), reason)
	}
	root := gjson.Parse(text)
	lineOf := func(field string) int { return lineAt(text, findField(root, field).Index) }
	if !beginsLikeSavedLot(content) {
		return refuse(`is not a saved lot: line %d lacks "format":%q`, lineOf("format"), Format)
	}
	content, list := cutVehicles(text, root)
	// Check the version first, because a file from a newer program may have other fields.
	var head struct{ Version any }
	_ = json.Unmarshal(content, &head) // the syntax is right, and every value fits
	if version, isNumber := head.Version.(float64); isNumber && version != Version {
		return refuse("has format version %v in line %d, and this program reads version %d; use the version of parking that saved it",
			version, lineOf("version"), Version)
	}
	var file struct {
		Lot
		Vehicles []json.RawMessage `json:"vehicles"`
	}
	if field, err := unmarshalFields(withStrictTimes(content), &file, "version", "spaces", "gates", "vehicles"); err != nil {
		return refuse("has an error in line %d: %v", lineOf(field), err)
	}
	s = file.Lot
	if err := lot.CheckSpaces(s.Spaces); err != nil {
		return refuse("has a wrong value in line %d: %v", lineOf("spaces"), err)
	}
	if err := lot.CheckGates(s.Gates); err != nil {
		return refuse("has a wrong value in line %d: %v", lineOf("gates"), err)
	}
	if s.Vehicles, err = parseVehicles(text, list); err != nil {
		return refuse("%v", err)
	}
	return s, nil
}

// TooLarge returns the error for a file above MaxSize.
func TooLarge(name string) error {
	return lot.Refuse(lot.Usage, "%q is too large: a saved lot has at most %d MiB; nothing was loaded", name, MaxSize>>20)
}

// cutVehicles takes the vehicles out of the JSON object in text, and leaves an empty list. So the checks of the other
// fields need not scan and copy the vehicles.
func cutVehicles(text string, root gjson.Result) (rest []byte, list gjson.Result) {
	if list = findField(root, "vehicles"); !list.IsArray() {
		return []byte(text), gjson.Result{}
	}
	return []byte(text[:list.Index] + "[]" + text[list.Index+len(list.Raw):]), list
}

// parseVehicles decodes and checks a list of vehicles in text. The error completes a sentence about the file.
func parseVehicles(text string, list gjson.Result) (all []lot.Vehicle, err error) {
	const shortestVehicle = 60 // bytes; keeps a list of other values from taking much memory
	count := min(int(list.Get("#").Int()), len(list.Raw)/shortestVehicle)
	all, known := make([]lot.Vehicle, 0, count), make(map[lot.Plate]struct{}, count)
	for _, value := range list.ForEach {
		var v lot.Vehicle
		object := []byte(value.Raw)
		if err = json.Unmarshal(object, &v); err != nil {
			object = withStrictTimes(object)
			err = json.Unmarshal(object, &v)
		}
		if err == nil {
			err = checkVehicle(v)
		}
		// unmarshalFields is slow. In a valid vehicle, it can only find a fifth field that should be "conflicts".
		at := value.Index
		if err != nil || v.Conflicts == nil && value.Get("@keys.#").Int() > 4 {
			if field, wrong := unmarshalFields(object, &v, "plate", "gate", "node", "since"); wrong != nil {
				at, err = findField(value, field).Index, wrong
			}
		}
		switch _, isKnown := known[v.Plate]; {
		case err != nil && v.Plate.Valid():
			return nil, fmt.Errorf("has an error in line %d at %s: %w", lineAt(text, at), v.Plate, err)
		case err != nil:
			return nil, fmt.Errorf("has an error in line %d at vehicle %d: %w", lineAt(text, at), len(all)+1, err)
		case isKnown:
			return nil, fmt.Errorf("has a wrong value in line %d: %s is in the list twice", lineAt(text, at), v.Plate)
		}
		all, known[v.Plate] = append(all, v), struct{}{}
	}
	return all, nil
}

var timeWithBlank = regexp.MustCompile(`("(?i:since|saved)"\s*:\s*"\d{4}-\d\d-\d\d) `)

// withStrictTimes puts a T between the date and the time in the fields of a JSON object. RFC 3339 also allows a blank, which
// spreadsheets and databases write, but package time does not.
func withStrictTimes(object []byte) []byte { return timeWithBlank.ReplaceAll(object, []byte("${1}T")) }

// Recognize reports whether r begins like a saved lot, even if the rest is damaged. The command save replaces only
// such files, and load reads only such files.
func Recognize(r io.Reader) bool {
	first, _ := io.ReadAll(io.LimitReader(r, 1<<10))
	if beginsLikeSavedLot(first) {
		return true
	}
	content, _ := io.ReadAll(io.LimitReader(io.MultiReader(bytes.NewReader(first), r), MaxSize))
	return beginsLikeSavedLot(content) // another program may have put the field "format" behind the vehicles
}

func beginsLikeSavedLot(content []byte) bool {
	isObject := bytes.HasPrefix(bytes.TrimSpace(content), []byte("{"))
	return isObject && gjson.GetBytes(content, "format").Raw == strconv.Quote(Format)
}

// checkVehicle returns an error if a field has a value that is impossible for a vehicle.
func checkVehicle(v lot.Vehicle) error {
	if _, err := lot.ParsePlate(spelling.NormalizePlate(string(v.Plate), func(string) bool { return false })); err != nil {
		return err
	}
	if len(v.Conflicts) > maxConflicts {
		return fmt.Errorf("it has more than %d conflicting entries", maxConflicts)
	}
	for _, e := range append([]lot.Entry{v.Entry}, v.Conflicts...) {
		if err := cmp.Or(lot.CheckGate(e.Gate, lot.MaxGates), lot.CheckName("name", e.Node)); err != nil {
			return err
		}
		// Accept times in the near future, because an injected fault can shift the clock of a node by a year.
		if e.Since.Before(time.UnixMilli(0)) || e.Since.After(time.Now().AddDate(2, 0, 0)) {
			return fmt.Errorf("it came in at %s, which is not a possible time", e.Since.Format(time.RFC3339))
		}
	}
	return nil
}

// maxConflicts limits the conflicting entries of one plate in a saved lot.
const maxConflicts = 1000

// Normalize normalizes the plates of checked vehicles in place, as if a user had typed them. The function known
// reports whether a plate is in the lot.
func Normalize(vehicles []lot.Vehicle, known func(plate string) bool) []lot.Vehicle {
	seen, out := make(map[lot.Plate]bool, len(vehicles)), vehicles[:0]
	for _, v := range vehicles {
		v.Plate, _ = lot.ParsePlate(spelling.NormalizePlate(string(v.Plate), known))
		if !seen[v.Plate] { // the file may have a plate in two Unicode forms
			out = append(out, v)
		}
		seen[v.Plate] = true
	}
	return out
}
