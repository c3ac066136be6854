package repl

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/crdt"
)

// An answer is the result of a command, for programs and for people.
type answer struct {
	document object // for programs, as JSON; nil: the answer has no document
	text     string // for people; empty, or complete lines
}

// success is the JSON document of a command that reports only its success.
var success = object{{"ok", true}}

// answerOK returns err, or an answer that reports success with the formatted text.
func (c *call) answerOK(err error, format string, args ...any) (answer, error) {
	return c.answerWith(nil, err, format, args...)
}

// answerWith is like answerOK, but the JSON document has further fields.
func (c *call) answerWith(fields object, err error, format string, args ...any) (answer, error) {
	if err != nil {
		return answer{}, err
	}
	text := fmt.Sprintf("%s   %s\n", c.paintGood("ok"), fmt.Sprintf(format, args...))
	return answer{append(success, fields...), text}, nil
}

// printRemark prints a note or a warning for the user, which is not a part of the answer.
func (c *call) printRemark(format string, args ...any) {
	fmt.Fprintln(c.remarks, c.paintWarning(fmt.Sprintf(format, args...)))
}

// WriteFailure writes a command's error. People get text on remarks, and programs get JSON on out.
func WriteFailure(err error, opt Options, out, remarks io.Writer) {
	switch {
	case opt.Format != JSON:
		fmt.Fprintln(remarks, Wrap(opt.paintBad("error:")+" "+Plain(err), 2, opt.Width))
	case !errors.Is(err, lot.Broken): // the JSON answer of the verdict command already reports a broken promise
		_ = writeJSON(out, object{{"ok", false}, {"code", lot.CodeOf(err)}, {"error", Plain(err)}})
	}
}

// An object is a JSON object with ordered fields. It encodes nil slices and maps as [] and {}, as programs expect.
type object []field

type field struct {
	name  string
	value any
}

// MarshalJSON implements json.Marshaler.
func (o object) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	b.WriteByte('{')
	for i, f := range o {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, "%q:", f.name)
		switch v := reflect.ValueOf(f.value); {
		case v.Kind() == reflect.Slice && v.IsNil():
			b.WriteString("[]")
		case v.Kind() == reflect.Map && v.IsNil():
			b.WriteString("{}")
		default:
			if err := writeJSON(&b, f.value); err != nil {
				return nil, err
			}
		}
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

func writeJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// A cell is one value of an answer, both as a field of the JSON document and as a cell of the table for people.
type cell struct {
	field
	title string // the header of the cell's column or row; empty: the value is only in the JSON document
	text  string
}

// plainCell returns a cell that shows a value as it is.
func plainCell(name string, value any, title string) cell {
	return cell{field{name, value}, title, fmt.Sprint(value)}
}

// answerList returns an answer with a row of cells for each element of a list. name is the list's name in the document.
// A column with the title " " has no header.
func (c *call) answerList(name string, rows [][]cell) answer {
	var header []string
	var texts [][]string
	for _, cells := range rows {
		var row []string
		header = nil // all rows have the same titles
		for _, x := range cells {
			if x.title != "" {
				header = append(header, strings.TrimSpace(x.title))
				row = append(row, x.text)
			}
		}
		texts = append(texts, row)
	}
	return answer{object{{name, mapSlice(rows, documentOf)}}, c.RenderTable(header, texts)}
}

func documentOf(cells []cell) object { return mapSlice(cells, func(x cell) field { return x.field }) }

// mapSlice returns the results of f for all elements.
func mapSlice[T, U any](all []T, f func(T) U) []U {
	out := make([]U, 0, len(all))
	for _, v := range all {
		out = append(out, f(v))
	}
	return out
}

func digestHex(d crdt.Digest) string { return fmt.Sprintf("%x", d[:]) }

// formatTimestamp returns a time for JSON documents, or "" for the zero time.
func formatTimestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}
