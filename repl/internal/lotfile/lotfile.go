// Package lotfile is the format of a saved lot: one JSON object, with a line for each vehicle. People edit these files,
// so Read names the line and the reason of each mistake.
package lotfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"

	"parking/lot"
)

// The values of Lot.Format and Lot.Version.
const (
	Format  = "parking lot"
	Version = 1
)

// MaxSize is the size in bytes of the largest file that save writes and load reads. A vehicle without conflicting
// entries takes at most 181 bytes, so 1,000,000 vehicles always fit.
const MaxSize = 256 << 20

// A Lot is the content of a file that the command save writes. The fields Format and Version come first, so that
// people and programs recognize the file.
type Lot struct {
	Format   string        `json:"format"`
	Version  int           `json:"version"`
	Saved    time.Time     `json:"saved"`
	Ledger   string        `json:"ledger"`
	Spaces   int           `json:"spaces"`
	Gates    int           `json:"gates"`
	Vehicles []lot.Vehicle `json:"vehicles"`
}

// Write writes the file: one line for the lot, and one line for each of the given vehicles. It stops with an error as soon
// as load would refuse the file, for a wrong value or for more than limit bytes. It ignores the errors of w.
func (s Lot) Write(w io.Writer, vehicles iter.Seq[lot.Vehicle], limit int) (err error) {
	if err := cmp.Or(lot.CheckSpaces(s.Spaces), lot.CheckGates(s.Gates)); err != nil {
		return err
	}
	s.Vehicles = []lot.Vehicle{}
	out := &countingWriter{Writer: w}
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
	if out.size > limit {
		return fmt.Errorf(`the file would be larger than %d MiB, the most that "load" reads; keep so large a lot with --data`, limit>>20)
	}
	return err
}

// A countingWriter counts the bytes that it is asked to write.
type countingWriter struct {
	io.Writer
	size int
}

func (w *countingWriter) Write(b []byte) (int, error) {
	w.size += len(b)
	return w.Writer.Write(b)
}

// WriteList writes a JSON document that ends with an empty list, and fills this list with the vehicles. It
// writes lineEnd before each vehicle and at the end of the list. The encoding cannot fail, because the document has
// only texts, numbers and times.
func WriteList(out io.Writer, document any, lineEnd string, vehicles iter.Seq[lot.Vehicle]) {
	const end = "]}\n"
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(document)
	fmt.Fprint(out, strings.TrimSuffix(b.String(), end))
	comma := ""
	for v := range vehicles {
		b.Reset()
		_ = encoder.Encode(v)
		fmt.Fprintf(out, "%s%s%s", comma, lineEnd, bytes.TrimSpace(b.Bytes()))
		comma = ","
	}
	fmt.Fprint(out, lineEnd+end)
}
