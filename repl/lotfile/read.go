package lotfile

import (
	"bufio"
	"bytes"
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"parking/lot"
	"parking/repl/spelling"
)

// Read parses and validates a saved lot as it arrives, and stops at the first mistake. The file's name is only used in errors.
func Read(name string, r io.Reader) (Lot, error) {
	source := bufio.NewReader(spelling.DecodeText(r))
	head, _ := source.Peek(headSize) // the decoder will meet the same error
	head = bytes.Clone(head)
	p := &parser{
		window: window{source: source},
		lines:  make(map[string]int),
		plates: make(map[lot.Plate]bool),
		latest: latestEntry(),
	}
	p.decoder = jsontext.NewDecoder(&p.window, json.MatchCaseInsensitiveNames(true), jsonv1.MatchCaseSensitiveDelimiter(true))
	err := p.parseLot()
	isForeign := p.Format != Format && len(p.Vehicles) == 0 && !damagedHead.Match(head)
	switch {
	case err == nil:
		return p.Lot, nil
	case p.size > MaxSize:
		return Lot{}, TooLarge(name)
	case p.readErr != nil:
		return Lot{}, lot.Refuse(lot.Usage, "cannot read the lot in %q: %v", name, p.readErr)
	case isForeign:
		return Lot{}, lot.Refuse(lot.Usage, "%q %s; nothing was loaded", name, describeForeignFile(name, head))
	}
	return Lot{}, lot.Refuse(lot.Usage, "%q %v; nothing was loaded", name, err)
}

// TooLarge returns the error for a file above MaxSize.
func TooLarge(name string) error {
	return lot.Refuse(lot.Usage, "%q is too large: a saved lot has at most %d MiB; nothing was loaded", name, MaxSize>>20)
}

// A parser builds a Lot. Its methods word their errors to follow the file's name.
type parser struct {
	Lot
	window
	decoder *jsontext.Decoder
	lines   map[string]int     // where each top-level field starts, by its name in lowercase
	plates  map[lot.Plate]bool // see isRepeated
	latest  time.Time
}

// maxFields limits the top-level fields, because the decoder remembers every name. "save" writes at most ten.
const maxFields = 1000

func (p *parser) parseLot() error {
	if token, err := p.decoder.ReadToken(); err != nil || token.Kind() != '{' {
		return p.explain(cmp.Or(err, errors.New(`a saved lot begins with "{"`)), "")
	}
	firstLine := p.lineAt(p.decoder.InputOffset())
	for count := 1; ; count++ {
		token, err := p.decoder.ReadToken()
		if err != nil {
			return p.explain(err, "")
		}
		if token.Kind() == '}' {
			break
		}
		if count > maxFields {
			return p.explain(fmt.Errorf("it has more than %d fields", maxFields), "")
		}
		if err := p.parseField(strings.ToLower(token.String())); err != nil {
			return err
		}
	}
	if _, err := p.decoder.ReadToken(); !errors.Is(err, io.EOF) {
		return p.explain(cmp.Or(err, errors.New("more follows after the end of the lot")), "")
	}

	if p.Format != Format {
		return fmt.Errorf(`is not a saved lot: line %d lacks "format":%q`, cmp.Or(p.lines["format"], firstLine), Format)
	}
	if field, err := checkFields(p.lines, "version", "spaces", "gates", "vehicles"); err != nil {
		return fmt.Errorf("has an error in line %d: %w", cmp.Or(p.lines[field], firstLine), err)
	}
	if err := lot.CheckSpaces(p.Spaces); err != nil {
		return fmt.Errorf("has a wrong value in line %d: %w", p.lines["spaces"], err)
	}
	if err := lot.CheckGates(p.Gates); err != nil {
		return fmt.Errorf("has a wrong value in line %d: %w", p.lines["gates"], err)
	}
	return nil
}

// parseField decodes the value of a top-level field. It skips those that only "save" needs, so that a bad edit there can't
// prevent a lot from loading.
func (p *parser) parseField(name string) error {
	p.advance(p.decoder.InputOffset())
	target, isKnown := map[string]any{
		"format":  &p.Format,
		"version": &p.Version,
		"saved":   (*timestamp)(&p.Saved),
		"ledger":  &p.Ledger,
		"spaces":  &p.Spaces,
		"gates":   &p.Gates,
	}[name]
	if p.decoder.PeekKind() == 'n' { // null counts as missing
		return p.explain(p.decoder.SkipValue(), "")
	}
	if p.lines[name] != 0 && fieldExamples[name] != "" { // the decoder can't tell that it differs only in case
		return p.explain(repeatedField(name), "")
	}
	p.lines[name] = p.lineAt(p.start)
	switch {
	case name == "vehicles":
		return p.parseVehicles()
	case name == "plate":
		return p.explain(errors.New(`a vehicle is outside the list; move it into "vehicles"`), "")
	case p.decoder.PeekKind() == '[' && isMisspelling(name, "vehicles"):
		return p.explain(misspeltField(name, "vehicles"), "")
	case !isKnown:
		return p.explain(p.decoder.SkipValue(), "")
	}
	err := json.UnmarshalDecode(p.decoder, target)
	if err == nil && name == "version" && p.Version != Version { // a newer format may have different fields, so stop here
		return fmt.Errorf("has format version %v in line %d, and this program reads version %d; use the version of parking that saved it",
			p.Version, p.lines[name], Version)
	}
	return p.explain(err, "")
}

func (p *parser) parseVehicles() error {
	if err := openList(p.decoder); err != nil {
		return p.explain(err, "")
	}
	var fields vehicleFields
	for p.decoder.PeekKind() != ']' {
		p.advance(p.decoder.InputOffset())
		fields = vehicleFields{}
		if err := json.UnmarshalDecode(p.decoder, &fields); err != nil {
			return p.explain(err, p.locate(fields.Plate))
		}
		v, err := fields.vehicle(p.latest)
		if err != nil || fields.mayHaveMisspeltConflicts() {
			if err := p.explainVehicle(err, p.locate(fields.Plate)); err != nil {
				return err
			}
		}
		if p.isRepeated(v.Plate) {
			return fmt.Errorf("has a wrong value in line %d: %s is in the list twice", p.lineOfField("plate"), v.Plate)
		}
		p.add(v)
	}
	_, err := p.decoder.ReadToken()
	return p.explain(err, "")
}

// add appends v. Left to itself, append would grow a long list by a quarter at a time, and allocate five times its final size.
// A lot rarely has more vehicles than spaces, so add heads for that number in large steps.
func (p *parser) add(v lot.Vehicle) {
	if count := len(p.Vehicles); count == cap(p.Vehicles) {
		room := 2 * count
		if p.Spaces > count {
			room = min(p.Spaces, 8*count)
		}
		p.Vehicles = append(make([]lot.Vehicle, 0, room), p.Vehicles...)
	}
	p.Vehicles = append(p.Vehicles, v)
}

// isRepeated reports whether an earlier vehicle has this plate. It needs no index while the plates are in order, as "save"
// writes them.
func (p *parser) isRepeated(plate lot.Plate) bool {
	last := len(p.Vehicles) - 1
	if len(p.plates) == 0 && (last < 0 || p.Vehicles[last].Plate < plate) {
		return false
	}
	for _, v := range p.Vehicles[len(p.plates):] {
		p.plates[v.Plate] = true
	}
	return p.plates[plate]
}

// openList consumes the bracket that opens a list.
func openList(d *jsontext.Decoder) error {
	token, err := d.ReadToken()
	if err == nil && token.Kind() != '[' {
		return &json.SemanticError{ByteOffset: d.InputOffset(), JSONPointer: d.StackPointer(), JSONKind: token.Kind()}
	}
	return err
}
