package repl

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"

	"parking/lot"
)

// A readingStream incrementally decodes the JSON answer of "read". It relies on "vehicles" being the last field.
type readingStream struct {
	node, ledger string
	age          float64 // in seconds
	spaces       struct {
		Total int `json:"total"`
	}

	count int   // vehicles yielded so far
	err   error // the error that ended the iteration, if any

	source  io.Reader
	decoder *jsontext.Decoder
}

// openReading decodes the fields before the first vehicle.
func openReading(source io.Reader) (*readingStream, error) {
	r := &readingStream{source: source, decoder: jsontext.NewDecoder(source)}
	fields := map[string]any{
		"node":        &r.node,
		"ledger":      &r.ledger,
		"age_seconds": &r.age,
		"spaces":      &r.spaces,
	}
	for {
		token, err := r.decoder.ReadToken()
		if err != nil {
			return nil, withoutDecoderPrefix(err)
		}
		switch name := token.String(); {
		case token.Kind() == '[':
			return r, nil
		case token.Kind() == '{', name == "vehicles":
		case fields[name] != nil:
			err = json.UnmarshalDecode(r.decoder, fields[name])
		default:
			err = r.decoder.SkipValue()
		}
		if err != nil {
			return nil, withoutDecoderPrefix(err)
		}
	}
}

// withoutDecoderPrefix returns the source's own error, which the decoder wraps in one that names its package.
func withoutDecoderPrefix(err error) error { return cmp.Or(errors.Unwrap(err), err) }

// isEmpty is false on truncated input, so that vehicles reports the error.
func (r *readingStream) isEmpty() bool { return r.decoder.PeekKind() == ']' }

// vehicles is a single-use iterator.
func (r *readingStream) vehicles(yield func(lot.Vehicle, error) bool) {
	var v lot.Vehicle
	for !r.isEmpty() {
		v = lot.Vehicle{}
		r.err = withoutDecoderPrefix(json.UnmarshalDecode(r.decoder, &v))
		if !yield(v, r.err) || r.err != nil {
			return
		}
		r.count++
	}
	if _, r.err = io.Copy(io.Discard, r.source); r.err != nil { // the node may still fail after the last vehicle
		yield(lot.Vehicle{}, r.err)
	}
}
