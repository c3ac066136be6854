// Package lotfile reads and writes the files behind "save" and "load": a JSON object with one line per vehicle.
//
// People edit these files by hand, so [Read] reports the line and cause of any mistake. Start with [Lot] for the format;
// the diagnostics are in mistakes.go.
package lotfile

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"strings"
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
// ends with a checksum. It fails as soon as it meets a value that [Read] would reject, or the output exceeds limit bytes.
// Write errors are left for the caller to detect.
func (s Lot) Write(w io.Writer, vehicles iter.Seq[lot.Vehicle], limit int) (err error) {
	if err := cmp.Or(lot.CheckSpaces(s.Spaces), lot.CheckGates(s.Gates)); err != nil {
		return err
	}
	s.Format, s.Version = Format, Version
	s.Vehicles = []lot.Vehicle{}
	hash := sha256.New()
	out := &countingWriter{Writer: io.MultiWriter(w, hash)}
	WriteList(out, s, "\n", func(yield func(lot.Vehicle) bool) {
		for v := range vehicles {
			if err = checkVehicle(v); err != nil {
				err = fmt.Errorf(`"load" would refuse %s, because %w; record its exit, and save again`, v.Plate, err)
			}
			if err != nil || out.size > limit || !yield(v) {
				return
			}
		}
	})
	fmt.Fprint(out, trailer(hash.Sum(nil)))
	if out.size > limit {
		return fmt.Errorf(`the file would be larger than %d MiB, the most that "load" reads; keep so large a lot with --data`, limit>>20)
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
func WriteList(out io.Writer, document any, lineEnd string, vehicles iter.Seq[lot.Vehicle]) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(document)
	fmt.Fprint(out, strings.TrimSuffix(b.String(), "]}\n"))
	comma := ""
	for v := range vehicles {
		b.Reset()
		_ = encoder.Encode(v)
		fmt.Fprintf(out, "%s%s%s", comma, lineEnd, bytes.TrimSpace(b.Bytes()))
		comma = ","
	}
	fmt.Fprint(out, lineEnd+"]")
}
