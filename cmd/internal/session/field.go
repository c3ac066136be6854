package session

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/tidwall/gjson"

	"parking/repl/spelling"
)

// A field is a ".PATH = VALUE" expectation on the JSON form of an answer.
type field struct {
	path          string // in gjson syntax
	value         any    // as decoded by encoding/json
	before, after string // source text around the value, which --update preserves
	straight      *field // alternative reading with ASCII quotes and dashes; may be nil
}

// The ... wildcard isn't valid JSON, so it is swapped for a sentinel string that no answer contains.
const (
	anyValue     = "\x00..."
	anyValueJSON = `"\u0000..."`
)

// isField distinguishes a field expectation from a text one.
func isField(text string) bool {
	return strings.HasPrefix(text, ".") && !strings.HasPrefix(text, anyWords)
}

var errFieldSyntax = errors.New(`invalid field: expected .PATH = VALUE with a JSON value, such as .spaces.free = 99 or .code = "full"`)

var (
	// fieldPattern splits a line such as .spaces.free = 99 into path and value. An = inside parentheses, up to two
	// levels deep, is part of the path.
	fieldPattern = regexp.MustCompile(`^\.([^\s=](?:\((?:[^()]|\([^()]*\))*\)|[^=(])*)=\s*(\S.*)$`)
	// stringOrDots matches a JSON string or an unquoted ... wildcard.
	stringOrDots = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\.\.\.`)
)

// readField is like newField but tolerates smart quotes and dashes.
func readField(text string) (field, error) {
	text = normalize(text)
	f, err := newField(text)
	if err != nil {
		f, err = newField(doubleQuotes.Replace(text))
	}
	straight, straightErr := newField(straighten(text))
	if straightErr != nil {
		return f, err
	}
	if err != nil {
		return straight, nil
	}
	f.straight = &straight
	return f, nil
}

func newField(text string) (field, error) {
	m := fieldPattern.FindStringSubmatch(text)
	if m == nil {
		return field{}, errFieldSyntax
	}
	f := field{path: strings.TrimSpace(m[1])}
	right := m[2]
	valid := stringOrDots.ReplaceAllStringFunc(right, func(s string) string {
		if s == anyWords {
			return anyValueJSON
		}
		return s
	})
	value := json.NewDecoder(strings.NewReader(valid))
	if err := value.Decode(&f.value); err != nil {
		reason := err.Error()
		switch {
		case strings.ContainsAny(right, spelling.SingleQuotes):
			reason = "it contains curly quotes"
		case errors.Is(err, io.ErrUnexpectedEOF):
			reason = "it is incomplete"
		}
		return field{}, fmt.Errorf(`%.40s is not valid JSON (%.80s); strings need double quotes, as in .code = "full"`, right, reason)
	}
	f.before = strings.TrimSuffix(text, right)
	f.after = strings.ReplaceAll(valid[value.InputOffset():], anyValueJSON, anyWords)
	if rest := splitWords(f.after); len(rest) > 0 {
		return field{}, fmt.Errorf("unexpected %.40q after the value; write one field per line", rest[0])
	}
	return f, nil
}

// compare reports whether the document has the expected value. seen describes what it found, for error messages.
func (f *field) compare(document string) (seen string, ok bool) {
	if f.straight != nil {
		if seen, ok := f.straight.compare(document); ok {
			return seen, true
		}
	}
	got, err := lookUp(document, f.path)
	if err != nil {
		return err.Error(), false
	}
	return "." + f.path + " = " + shorten(got.Raw), isSameValue(got.Value(), f.value)
}

// isSameValue reports whether two decoded JSON values are deeply equal, treating anyValue in want as a wildcard.
func isSameValue(got, want any) bool {
	switch want := want.(type) {
	case []any:
		got, ok := got.([]any)
		return ok && slices.EqualFunc(got, want, isSameValue)
	case map[string]any:
		got, ok := got.(map[string]any)
		return ok && maps.EqualFunc(got, want, isSameValue)
	}
	return want == anyValue || got == want
}

// shorten truncates JSON for an error message.
func shorten(s string) string { return text.Snip(s, 600, " ...") }

// lookUp is a strict gjson.Get: it fails if the path has no value, or if checkPath finds a mistake in it.
func lookUp(document, path string) (gjson.Result, error) {
	document, _, _ = strings.Cut(document, "\n") // source and watch print several documents
	document = normalize(document)
	if err := checkPath([]gjson.Result{gjson.Parse(document)}, path); err != nil {
		return gjson.Result{}, err
	}
	got := gjson.Get(document, path)
	if !got.Exists() {
		return got, errors.New("no field ." + path)
	}
	return got, nil
}
