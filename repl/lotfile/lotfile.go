// Package lotfile reads and writes the files behind "save" and "load": a JSON object with one line per vehicle.
//
// People edit these files by hand, so [Read] reports the line and cause of any mistake. Start with [Lot] for the format,
// then read.go; the diagnostics are in mistakes.go.
package lotfile

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"io"
	"iter"
	"strconv"
	"time"

	"parking/lot"
)

// The values of the "format" and "version" fields.
const (
	Format  = "parking lot"
	Version = 1
)

// MaxSize is the size limit of a saved lot, in bytes. A vehicle without conflicting entries takes at most 181 bytes, so
// a million of them always fit.
const MaxSize = 256 << 20

// A Lot is the content of a saved lot. Format and Version come first, so that the file is easy to recognize.
type Lot struct {
	Format  string    `json:"format"`
	Version int       `json:"version"`
	Saved   time.Time `json:"saved,omitzero"`
	Ledger  string    `json:"ledger"`
	Coverage
	Spaces   int           `json:"spaces"`
	Gates    int           `json:"gates"`
	Vehicles []lot.Vehicle `json:"vehicles"`
}

// Write streams s to w, taking the vehicles from the iterator instead of s.Vehicles. It fills in the format and version, and
// ends with a checksum. It fails as soon as the iterator does, it meets a value that [Read] would reject, or the output exceeds
// limit bytes. The output is then left unfinished, so that it can't pass for a whole lot. Write errors are left for the caller
// to detect.
func (s Lot) Write(w io.Writer, vehicles iter.Seq2[lot.Vehicle, error], limit int) (err error) {
	if err := cmp.Or(lot.CheckSpaces(s.Spaces), lot.CheckGates(s.Gates)); err != nil {
		return err
	}
	s.Format, s.Version = Format, Version
	s.Vehicles = []lot.Vehicle{}
	hash := sha256.New()
	out := &countingWriter{Writer: io.MultiWriter(w, hash)}
	latest := latestEntry()
	WriteList(out, s, "\n", time.RFC3339Nano, func(yield func(lot.Vehicle) bool) {
		for v, readErr := range vehicles {
			if err = readErr; err != nil {
				return
			}
			if err = checkVehicle(v, latest); err != nil {
				err = fmt.Errorf(`"load" would refuse %s, because %w; record its exit, and save again`, v.Plate, err)
			}
			if err != nil || out.size > limit || !yield(v) {
				return
			}
		}
	})
	end := trailer(hash.Sum(nil))
	if out.size+len(end) > limit {
		return fmt.Errorf(`the file would be larger than %d MiB, the most that "load" reads; keep so large a lot with --data`, limit>>20)
	}
	if err == nil {
		fmt.Fprint(out, end)
	}
	return err
}

type countingWriter struct {
	io.Writer
	size int
}

func (w *countingWriter) Write(b []byte) (int, error) {
	w.size += len(b)
	return w.Writer.Write(b)
}

// WriteList encodes document, whose last field must be an empty list, and streams vehicles into that list. It writes
// lineEnd before each vehicle and before the closing bracket, and leaves the closing brace to the caller. Encoding errors are
// ignored, so document should hold only strings, numbers and times.
func WriteList(out io.Writer, document any, lineEnd, timeLayout string, vehicles iter.Seq[lot.Vehicle]) {
	head, _ := json.Marshal(document, json.Deterministic(true))
	_, _ = out.Write(bytes.TrimSuffix(head, []byte("]}")))
	var b []byte
	comma := ""
	for v := range vehicles {
		b = append(append(b[:0], comma...), lineEnd...)
		b = appendVehicle(b, v, timeLayout)
		_, _ = out.Write(b)
		comma = ","
	}
	fmt.Fprint(out, lineEnd+"]")
}

// appendVehicle encodes v several times as fast as package json would.
func appendVehicle(b []byte, v lot.Vehicle, timeLayout string) []byte {
	appendEntry := func(e lot.Entry) {
		b = strconv.AppendInt(append(b, `"gate":`...), int64(e.Gate), 10)
		b, _ = jsontext.AppendQuote(append(b, `,"node":`...), e.Node)
		b = e.Since.UTC().AppendFormat(append(b, `,"since":"`...), timeLayout)
		b = append(b, '"')
	}
	b, _ = jsontext.AppendQuote(append(b, `{"plate":`...), string(v.Plate))
	b = append(b, ',')
	appendEntry(v.Entry)
	b = append(b, `,"conflicts":[`...)
	for i, e := range v.Conflicts {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, '{')
		appendEntry(e)
		b = append(b, '}')
	}
	return append(b, "]}"...)
}
