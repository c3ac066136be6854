package lotfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// maxValueSize limits one vehicle or top-level field, and with it the memory that odd input can claim. The largest value that
// "save" writes is "seen", which stays below 5 MiB because a version has at most 65,536 replicas.
const maxValueSize = 8 << 20

var errLongValue = fmt.Errorf("a single field or vehicle is larger than %d MiB", maxValueSize>>20)

// A window is a reader that keeps the text of the value being decoded, so that a mistake can be located and explained
// without holding the whole file.
type window struct {
	source  io.Reader
	readErr error // the source's error, other than io.EOF
	size    int   // bytes read so far

	text   bytes.Buffer
	start  int64 // the offset of text in the file
	lf, cr int   // line ends before start
}

func (w *window) Read(b []byte) (int, error) {
	if w.text.Len() > maxValueSize || w.size > MaxSize {
		return 0, errLongValue
	}
	n, err := w.source.Read(b[:min(len(b), 64<<10)]) // reading far ahead would count against the limit
	w.text.Write(b[:n])
	w.size += n
	if err != nil && !errors.Is(err, io.EOF) {
		w.readErr = err
	}
	return n, err
}

// advance forgets the text before offset.
func (w *window) advance(offset int64) {
	past := w.text.Next(int(offset - w.start))
	w.lf += bytes.Count(past, []byte("\n"))
	w.cr += bytes.Count(past, []byte("\r"))
	w.start = offset
}

// cutAt splits the remembered text at an offset in the file.
func (w *window) cutAt(offset int64) (before, after []byte) {
	text := w.text.Bytes()
	at := min(max(int(offset-w.start), 0), len(text))
	return text[:at], text[at:]
}

// lineAt returns the 1-based line number of an offset in the window, whichever line endings the file uses.
func (w *window) lineAt(offset int64) int {
	before, _ := w.cutAt(offset)
	return 1 + max(w.lf+bytes.Count(before, []byte("\n")), w.cr+bytes.Count(before, []byte("\r")))
}
