package repl

import (
	"encoding/json"
	"io"

	"parking/lot"
)

// A readingStream decodes the JSON answer of the command read while it arrives. The vehicles are its last field.
type readingStream struct {
	node, ledger, digest string
	age                  float64 // in seconds
	spaces               struct{ Total int }

	count int   // of the vehicles that the stream has yielded
	err   error // why the vehicles have ended early

	source  io.Reader
	decoder *json.Decoder
}

// openReading decodes the fields before the first vehicle.
func openReading(source io.Reader) (*readingStream, error) {
	r := &readingStream{source: source, decoder: json.NewDecoder(source)}
	fields := map[json.Token]any{
		"node":        &r.node,
		"ledger":      &r.ledger,
		"digest":      &r.digest,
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

// hasVehicle reports whether another vehicle follows.
func (r *readingStream) hasVehicle() bool { return r.decoder.More() }

// vehicles yields the vehicles, once. The caller must check r.err afterwards.
func (r *readingStream) vehicles(yield func(lot.Vehicle) bool) {
	for r.hasVehicle() {
		var v lot.Vehicle
		r.err = r.decoder.Decode(&v)
		if r.err != nil || !yield(v) {
			return
		}
		r.count++
	}
	// The decoder also reports the end of the list if the answer has broken off between two vehicles.
	_, r.err = r.decoder.Token()
	if r.err == nil {
		_, r.err = io.Copy(io.Discard, r.source)
	}
}
