package repl

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/crdt"
)

// An answer is a command's output in both formats. call.execute writes whichever the terminal asked for.
type answer struct {
	document object // nil for no JSON output
	text     string // newline-terminated unless empty
}

var success = object{{"ok", true}}

// answerOK returns err if it is non-nil, and otherwise an "ok" answer with the formatted message.
func (c *call) answerOK(err error, format string, args ...any) (answer, error) {
	return c.answerWith(nil, err, format, args...)
}

// answerWith is like answerOK but adds fields to the JSON document.
func (c *call) answerWith(fields object, err error, format string, args ...any) (answer, error) {
	if err != nil {
		return answer{}, err
	}
	text := fmt.Sprintf("%s   %s\n", c.paintGood("ok"), fmt.Sprintf(format, args...))
	return answer{append(success, fields...), text}, nil
}

// printRemark prints a note or warning. Remarks have their own writer so that scripts can keep them out of stdout.
func (c *call) printRemark(format string, args ...any) {
	fmt.Fprintln(c.remarks, c.paintWarning(fmt.Sprintf(format, args...)))
}

// WriteFailure reports a command's error, either as JSON on out or as text on remarks, depending on opt.Format.
func WriteFailure(err error, opt Options, out, remarks io.Writer) {
	switch {
	case opt.Format != JSON:
		fmt.Fprintln(remarks, Wrap(opt.paintBad("error:")+" "+Plain(err), 2, opt.Width))
	case !errors.Is(err, lot.Broken): // for a broken promise, "verdict" has already written a document
		_ = writeJSON(out, object{{"ok", false}, {"code", lot.CodeOf(err)}, {"error", Plain(err)}})
	}
}

// An object is a JSON object that preserves field order. Nil slices and maps encode as [] and {} rather than null.
type object []field

type field struct {
	name  string
	value any
}

// nilAsEmpty overrides the options of encoding/json, which would write null.
var nilAsEmpty = jsonv2.JoinOptions(jsonv2.FormatNilSliceAsNull(false), jsonv2.FormatNilMapAsNull(false))

// MarshalJSONTo implements [jsonv2.MarshalerTo].
func (o object) MarshalJSONTo(enc *jsontext.Encoder) error {
	err := enc.WriteToken(jsontext.BeginObject)
	for _, f := range o {
		err = cmp.Or(err, enc.WriteToken(jsontext.String(f.name)), jsonv2.MarshalEncode(enc, f.value, nilAsEmpty))
	}
	return cmp.Or(err, enc.WriteToken(jsontext.EndObject))
}

func writeJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// A cell pairs a JSON field with its rendering in a table.
type cell struct {
	field
	title string // column or row heading; empty for a JSON-only field
	text  string
}

// plainCell returns a cell whose text is the value's default formatting.
func plainCell(name string, value any, title string) cell {
	return cell{field{name, value}, title, fmt.Sprint(value)}
}

// answerList renders rows both as a table and as a JSON array under the key name. For a visible column without a
// heading, use the title " ".
func (o Options) answerList(name string, rows [][]cell) answer {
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
	return answer{object{{name, mapSlice(rows, documentOf)}}, o.RenderTable(header, texts)}
}

func documentOf(cells []cell) object { return mapSlice(cells, func(x cell) field { return x.field }) }

func mapSlice[T, U any](all []T, f func(T) U) []U {
	out := make([]U, 0, len(all))
	for _, v := range all {
		out = append(out, f(v))
	}
	return out
}

func digestHex(d crdt.Digest) string { return fmt.Sprintf("%x", d[:]) }

// timestampLayout is RFC 3339 with a fixed number of decimals, so that times sort as text.
const timestampLayout = "2006-01-02T15:04:05.000000000Z07:00"

// formatTimestamp formats t for JSON output. The zero time becomes "".
func formatTimestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(timestampLayout)
}
