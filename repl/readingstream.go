package repl

import (
	"encoding/json"
	"io"

	"parking/lot"
)

// A readingStream incrementally decodes the JSON answer of "read". It relies on "vehicles" being the last field.
type readingStream struct {
	node, ledger string
	age          float64 // in seconds
	spaces       struct{ Total int }

	count int   // vehicles yielded so far
	err   error // the error that ended the iteration, if any

	source  io.Reader
	decoder *json.Decoder
}

// openReading decodes the fields before the first vehicle.
func openReading(source io.Reader) (*readingStream, error) {
	r := &readingStream{source: source, decoder: json.NewDecoder(source)}
	fields := map[json.Token]any{
		"node":        &r.node,
		"ledger":      &r.ledger,
		"age_seconds": &r.age,
		"spaces":      &r.spaces,
	}
	for {
		token, err := r.decoder.Token()
		if err != nil {
			return nil, err
		}
		switch token {
		case json.Delim('{'), "vehicles":
		case json.Delim('['):
			return r, nil
		default:
			value, isKnown := fields[token]
			if !isKnown {
				value = new(json.RawMessage)
			}
			if err := r.decoder.Decode(value); err != nil {
				return nil, err
			}
		}
	}
}

func (r *readingStream) hasVehicle() bool { return r.decoder.More() }

// vehicles is a single-use iterator. Check r.err after ranging over it.
func (r *readingStream) vehicles(yield func(lot.Vehicle) bool) {
	for r.hasVehicle() {
		var v lot.Vehicle
		r.err = r.decoder.Decode(&v)
		if r.err != nil || !yield(v) {
			return
		}
		r.count++
	}
	// hasVehicle is also false on truncated input, so read the closing bracket, then drain the source for a late error.
	_, r.err = r.decoder.Token()
	if r.err == nil {
		_, r.err = io.Copy(io.Discard, r.source)
	}
}
