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
	"parking/repl/spelling"
)

// Read parses and validates a saved lot. The file's name is only used in errors.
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
	hasFormat := Recognize(bytes.NewReader(content))
	if !hasFormat && !damagedHead.Match(content[:min(len(content), 1<<10)]) {
		return refuse("%s", describeForeignFile(name, content))
	}
	if line, err := spelling.CheckLines(content); err != nil {
		return refuse("has an error in line %d: %v", line, err)
	}
	syntax := findSyntaxError(content)
	text := string(content)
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
	if !hasFormat {
		return refuse(`is not a saved lot: line %d lacks "format":%q`, lineOf("format"), Format)
	}
	content, list := cutVehicles(text, root)
	// Check the version first, because a newer format may have different fields.
	var head struct{ Version any }
	_ = json.Unmarshal(content, &head) // can't fail: the syntax is valid, and Version accepts any type
	if version, isNumber := head.Version.(float64); isNumber && version != Version {
		return refuse("has format version %v in line %d, and this program reads version %d; use the version of parking that saved it",
			version, lineOf("version"), Version)
	}
	var file struct {
		Lot
		Vehicles []json.RawMessage `json:"vehicles"`
		// These hide the Coverage, so that a bad edit there can't prevent a lot from loading.
		Seen    json.RawMessage `json:"seen"`
		Missing json.RawMessage `json:"missing"`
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

// cutVehicles returns text with its list of vehicles emptied, and that list. The other fields can then be checked without
// scanning or copying the vehicles.
func cutVehicles(text string, root gjson.Result) (rest []byte, list gjson.Result) {
	list = findField(root, "vehicles")
	if !list.IsArray() {
		return []byte(text), gjson.Result{}
	}
	return []byte(text[:list.Index] + "[]" + text[list.Index+len(list.Raw):]), list
}

// parseVehicles decodes and validates list, which is part of text. Its errors are worded to follow the file's name.
func parseVehicles(text string, list gjson.Result) (all []lot.Vehicle, err error) {
	const shortestVehicle = 60 // bytes; bounds the allocation if the list holds something else
	count := min(int(list.Get("#").Int()), len(list.Raw)/shortestVehicle)
	all = make([]lot.Vehicle, 0, count)
	known := make(map[lot.Plate]struct{}, count)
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
		// unmarshalFields is slow, so a valid vehicle only goes through it if an extra field may be a misspelt "conflicts".
		hasExtraField := err == nil && v.Conflicts == nil && value.Get("@keys.#").Int() > 4
		at := value.Index
		if err != nil || hasExtraField {
			if field, wrong := unmarshalFields(object, &v, "plate", "gate", "node", "since"); wrong != nil {
				at = findField(value, field).Index
				err = wrong
			}
		}
		_, isKnown := known[v.Plate]
		switch {
		case err != nil && v.Plate.Valid():
			return nil, fmt.Errorf("has an error in line %d at %s: %w", lineAt(text, at), v.Plate, err)
		case err != nil:
			return nil, fmt.Errorf("has an error in line %d at vehicle %d: %w", lineAt(text, at), len(all)+1, err)
		case isKnown:
			return nil, fmt.Errorf("has a wrong value in line %d: %s is in the list twice", lineAt(text, at), v.Plate)
		}
		all = append(all, v)
		known[v.Plate] = struct{}{}
	}
	return all, nil
}

var timeWithSpace = regexp.MustCompile(`("(?i:since|saved)"\s*:\s*"\d{4}-\d\d-\d\d) `)

// withStrictTimes rewrites timestamps that have a space instead of the T. RFC 3339 allows the space, and spreadsheets and
// databases write it, but package time rejects it.
func withStrictTimes(object []byte) []byte { return timeWithSpace.ReplaceAll(object, []byte("${1}T")) }

// Recognize reports whether r has a saved lot's "format" field, even if the rest is damaged. "save" won't overwrite any
// other non-empty file, and "load" won't accept one.
func Recognize(r io.Reader) bool {
	first, _ := io.ReadAll(io.LimitReader(r, 1<<10))
	if beginsLikeSavedLot(first) {
		return true
	}
	content, _ := io.ReadAll(io.LimitReader(io.MultiReader(bytes.NewReader(first), r), MaxSize))
	return beginsLikeSavedLot(content) // another program may have moved "format" after the vehicles
}

// foreignValue matches a value that some programs write although JSON lacks it, such as NaN or NULL. gjson would skip it
// and take the next key for the value.
var foreignValue = regexp.MustCompile(`:\s*\+?[A-Z]\w*`)

func beginsLikeSavedLot(content []byte) bool {
	content = bytes.TrimSpace(content)
	if !bytes.HasPrefix(content, []byte("{")) {
		return false
	}
	content = foreignValue.ReplaceAll(content, []byte(":null"))
	return gjson.GetBytes(content, "format").Raw == strconv.Quote(Format)
}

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
		// Allow times in the future, because a clock fault can put a node a year ahead.
		if e.Since.Before(time.UnixMilli(0)) || e.Since.After(time.Now().AddDate(2, 0, 0)) {
			return fmt.Errorf("it came in at %s, which is not a possible time", e.Since.Format(time.RFC3339))
		}
	}
	return nil
}

// maxConflicts limits the number of conflicting entries per plate.
const maxConflicts = 1000

// Normalize rewrites the plates of validated vehicles in place as if they had been typed, and drops any duplicates that
// result. known reports whether a plate is in the lot.
func Normalize(vehicles []lot.Vehicle, known func(plate string) bool) []lot.Vehicle {
	seen := make(map[lot.Plate]bool, len(vehicles))
	out := vehicles[:0]
	for _, v := range vehicles {
		v.Plate, _ = lot.ParsePlate(spelling.NormalizePlate(string(v.Plate), known))
		if !seen[v.Plate] { // the file may have a plate in two Unicode forms
			out = append(out, v)
		}
		seen[v.Plate] = true
	}
	return out
}
