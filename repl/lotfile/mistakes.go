package lotfile

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"parking/lot"
	"parking/repl/spelling"
)

// This file explains mistakes in a saved lot.

// fieldExamples holds a valid value for every field in the format, for use in error messages.
var fieldExamples = map[string]string{
	"version": "1", "spaces": "100", "gates": "4", "vehicles": "[]",
	"plate": `"ABC 123"`, "gate": "1", "node": `"larry"`, "since": `"2026-01-31T12:00:00Z"`, "conflicts": "[]",
	"saved": `"2026-01-31T12:00:00Z"`, "ledger": `"crdt"`, "format": `"parking lot"`,
}

// explain adds the line and the likely cause to an error from decoding, which may be nil. vehicle is "" or comes from locate.
func (p *parser) explain(err error, vehicle string) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, io.ErrUnexpectedEOF) {
		end := p.start + int64(len(bytes.TrimRight(p.text.Bytes(), "\r\n")))
		return fmt.Errorf("ends too early in line %d, so a part of the lot is missing", p.lineAt(end))
	}
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Errorf("has an error in line %d: %w", p.lineAt(syntax.ByteOffset), p.explainSyntax(syntax))
	}
	offset := p.decoder.InputOffset()
	if errors.Is(err, errLongValue) {
		err = errLongValue
	} else if wrong, ok := errors.AsType[*json.SemanticError](err); ok {
		offset = wrong.ByteOffset
		err = explainValue(wrong)
	}
	return fmt.Errorf("has an error in line %d%s: %w", p.lineAt(offset), vehicle, err)
}

// locate names the vehicle that is being decoded.
func (p *parser) locate(plate lot.Plate) string {
	if plate.Valid() {
		return " at " + string(plate)
	}
	return fmt.Sprint(" at vehicle ", len(p.Vehicles)+1)
}

// explainSyntax recognizes the damage that editors and word processors do.
func (p *parser) explainSyntax(syntax *jsontext.SyntacticError) error {
	const longestValue = 80 // bytes to look back, since a string with a bad closing quote runs on to the next one

	_, _ = io.CopyN(&p.text, p.source, utf8.UTFMax) // the decoder may have stopped within the character
	before, after := p.cutAt(syntax.ByteOffset)
	r, size := utf8.DecodeRune(after)
	nearby := before[max(len(before)-longestValue, bytes.LastIndexAny(before, "\r\n")+1):]
	if err := spelling.CheckText(after[:size]); err != nil {
		return err
	}
	switch {
	case errors.Is(syntax, jsontext.ErrDuplicateName):
		return repeatedField(syntax.JSONPointer.LastToken())
	case bytes.ContainsAny(nearby, spelling.DoubleQuotes), strings.ContainsRune(spelling.DoubleQuotes, r):
		return errors.New(`it has typographic quotes; replace them by "`)
	case r >= utf8.RuneSelf && spelling.IsBlank(r):
		return fmt.Errorf("it has a no-break space or an invisible character (%U); remove it", r)
	case r >= utf8.RuneSelf:
		return fmt.Errorf("%q is outside a string; put each string in plain double quotes", r)
	case r == ',' && bytes.IndexAny(bytes.TrimSpace(after[size:]), "]}") == 0:
		return fmt.Errorf("%w; remove the last comma of the list", syntax.Err)
	}
	return syntax.Err
}

func repeatedField(name string) error {
	return fmt.Errorf(`the field %.40q appears twice; merge the two, or put "},{" between vehicles`, name)
}

func isMisspelling(name, want string) bool {
	return fieldExamples[name] == "" && spelling.DidYouMean(name, []string{want}, "") != ""
}

func misspeltField(name, want string) error {
	return fmt.Errorf("the field %.40q must be %q", name, want)
}

var kindNames = map[jsontext.Kind]string{
	'"': "a string", '0': "a number", 't': "true", 'f': "false", '[': "a list", '{': "an object",
}

// explainValue describes a value that is valid JSON, but doesn't fit its field.
func explainValue(wrong *json.SemanticError) error {
	field := ""
	for name := range wrong.JSONPointer.Tokens() {
		if fieldExamples[strings.ToLower(name)] != "" {
			field = strings.ToLower(name)
		}
	}
	problem := "cannot be " + kindNames[wrong.JSONKind]
	switch {
	case errors.Is(wrong, errTooManyConflicts):
		return wrong.Err
	case errors.Is(wrong, errNoZone):
		problem = errNoZone.Error()
	case field == "since", field == "saved":
		problem = errNoTime.Error()
	case field == "vehicles" && !strings.EqualFold(wrong.JSONPointer.LastToken(), field):
		return fmt.Errorf(`%s is not an object such as {"plate":%s}`, kindNames[wrong.JSONKind], fieldExamples["plate"])
	case wrong.JSONValue != nil:
		problem = fmt.Sprintf("cannot be %.20s", wrong.JSONValue)
	}
	return fmt.Errorf("the field %q %s; write it as in %[1]q:%[3]s", field, problem, fieldExamples[field])
}

// explainVehicle looks for a missing or misspelt field in the vehicle that was just decoded, and falls back on err, which may
// be nil.
func (p *parser) explainVehicle(err error, vehicle string) error {
	offsets := p.fieldOffsets()
	field, wrong := checkFields(offsets, "plate", "gate", "node", "since", "conflicts")
	if wrong != nil {
		err = wrong
	}
	if err == nil {
		return nil
	}
	return fmt.Errorf("has an error in line %d%s: %w", p.lineOfField(field), vehicle, err)
}

// currentVehicle returns the text of the vehicle that was just decoded. Its Index is relative to the window.
func (p *parser) currentVehicle() gjson.Result {
	text, _ := p.cutAt(p.decoder.InputOffset())
	start := max(bytes.IndexByte(text, '{'), 0)
	object := gjson.ParseBytes(text[start:])
	object.Index = start
	return object
}

func (p *parser) fieldOffsets() map[string]int {
	offsets := make(map[string]int)
	for name, value := range p.currentVehicle().ForEach {
		if value.Type != gjson.Null {
			offsets[strings.ToLower(name.Str)] = value.Index
		}
	}
	return offsets
}

// lineOfField returns the line of a field in the current vehicle, or the vehicle's first line if it has no such field.
func (p *parser) lineOfField(name string) int {
	return p.lineAt(p.start + int64(max(p.fieldOffsets()[name], p.currentVehicle().Index)))
}

// checkFields reports the first wanted field that an object lacks, and returns the name under which it is misspelt, if any.
// The keys of present are in lowercase.
func checkFields(present map[string]int, wanted ...string) (misspelt string, _ error) {
	for _, want := range wanted {
		if _, ok := present[want]; ok {
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(present)) {
			if isMisspelling(name, want) {
				return name, misspeltField(name, want)
			}
		}
		if want != "conflicts" { // the only optional one
			return "", fmt.Errorf("the field %q is missing; write it as in %[1]q:%s", want, fieldExamples[want])
		}
	}
	return "", nil
}
