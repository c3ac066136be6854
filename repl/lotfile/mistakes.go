package lotfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"parking/repl/spelling"
)

// This file locates and explains mistakes in a saved lot.

// damagedHead matches the start of a saved lot even if an editor has mangled its quotes, spaces or "format" field.
// Without that field, it requires either a ledger and vehicles, or the other fields in the order that "save" writes them.
// Anything looser would also match logs, configuration files and other car parks' data.
var damagedHead = regexp.MustCompile(`(?is)format\PL{1,8}parking\PL?lot|` +
	`^\W*\{(?:[^}]*\bledger\W+(?:crdt|raft)\b[^}]*\bvehicles\W*\[|[^}]*\bvehicles\W*\[.*\bledger\W+(?:crdt|raft)\b)|` +
	`\bversion\W+\d.*\bspaces\W+\d+\W+gates\W+\d+\W+vehicles\b`)

// describeForeignFile says what is wrong with a file that isn't a saved lot at all, and what to do instead.
func describeForeignFile(name string, content []byte) string {
	switch {
	case len(bytes.TrimSpace(content)) == 0:
		return `is empty; "load" reads only files that "save" has written`
	case bytes.HasPrefix(bytes.TrimLeft(content, "\x00 \t\r\n"), []byte("{\x00")): // UTF-16 JSON, not just any binary file
		return fmt.Sprintf("is not a saved lot: %v", spelling.CheckText(content))
	case strings.EqualFold(filepath.Ext(name), ".park"):
		return `is a scripted session; type "parking demo FILE" in a terminal to play it`
	}
	return `is not a saved lot, which "save" writes; ` +
		`for a list of vehicles, write a "track_entry" command for each vehicle into a file, and type "source FILE"`
}

// lineAt returns the 1-based line number of text[at], whichever line endings text uses.
func lineAt(text string, at int) int {
	before := text[:at]
	return 1 + max(strings.Count(before, "\n"), strings.Count(before, "\r"))
}

// findSyntaxError returns nil if content is valid JSON.
func findSyntaxError(content []byte) (syntax *json.SyntaxError) {
	if !json.Valid(content) { // twice as fast as Unmarshal
		syntax, _ = errors.AsType[*json.SyntaxError](json.Unmarshal(content, new(struct{})))
	}
	return syntax
}

// endsEarly reports whether content is truncated JSON. Only a Decoder has a sentinel error for that.
func endsEarly(content []byte) bool {
	return errors.Is(json.NewDecoder(bytes.NewReader(content)).Decode(new(struct{})), io.ErrUnexpectedEOF)
}

// explainSyntaxError returns the offset and likely cause of a syntax error. For a multi-byte character, encoding/json
// reports the last byte.
func explainSyntaxError(text string, syntax *json.SyntaxError) (at int, reason string) {
	const longestValue = 80 // bytes to look back, since a string with a bad closing quote runs on to the next one
	at = max(int(syntax.Offset)-1, 0)
	if strings.HasPrefix(syntax.Error(), "invalid escape sequence") { // the offset is at its end, which may be on the next line
		return max(strings.LastIndexByte(text[:at], '\\'), 0), syntax.Error()
	}
	for at > 0 && !utf8.RuneStart(text[at]) {
		at--
	}
	r, size := utf8.DecodeRuneInString(text[at:])
	before := strings.TrimSpace(text[:at])
	lineStart := strings.LastIndexAny(text[:at], "\r\n") + 1
	nearby := text[max(at-longestValue, lineStart) : at+size]
	isClosingBracket := r == ']' || r == '}'
	switch {
	case strings.ContainsAny(nearby, spelling.DoubleQuotes):
		return at, `it has typographic quotes; replace them by "`
	case r >= utf8.RuneSelf && spelling.IsBlank(r):
		return at, fmt.Sprintf("it has a no-break space or an invisible character (%U); remove it", r)
	case r >= utf8.RuneSelf:
		return at, fmt.Sprintf("%q is outside a string; put each string in plain double quotes", r)
	case isClosingBracket && strings.HasSuffix(before, ","):
		return len(before), syntax.Error() + "; remove the last comma of the list"
	}
	return at, syntax.Error()
}

// findField returns the value of an object's field, or the object itself if the field is missing.
func findField(object gjson.Result, field string) gjson.Result {
	found := object
	for name, value := range object.ForEach {
		if object.IsObject() && strings.EqualFold(name.Str, field) { // encoding/json ignores case too
			found = value
		}
	}
	return found
}

// fieldExamples holds a valid value for every field in the format, for use in error messages.
var fieldExamples = map[string]string{
	"version": "1", "spaces": "100", "gates": "4", "vehicles": "[]",
	"plate": `"ABC 123"`, "gate": "1", "node": `"larry"`, "since": `"2026-01-31T12:00:00Z"`, "conflicts": "[]",
	"saved": `"2026-01-31T12:00:00Z"`, "ledger": `"crdt"`, "format": `"parking lot"`,
}

// unmarshalFields decodes a JSON object into v. If a field is missing, misspelt or of the wrong type, it returns the
// field's name and an error that shows how to write it.
func unmarshalFields(object []byte, v any, required ...string) (field string, _ error) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(object, &fields) != nil {
		value := strings.Join(strings.Fields(spelling.Printable(string(object))), " ")
		return "", fmt.Errorf("%.40s is not an object such as {%q:%s}", value, required[0], fieldExamples[required[0]])
	}
	for _, want := range append(slices.Clip(required), "conflicts") {
		isMissing := true
		misspelt := ""
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			switch {
			case strings.EqualFold(name, want): // encoding/json ignores case too
				isMissing = string(fields[name]) == "null"
			case fieldExamples[name] == "" && spelling.DidYouMean(name, []string{want}, "") != "":
				misspelt = name
			}
		}
		switch {
		case isMissing && misspelt != "":
			return misspelt, fmt.Errorf("the field %q must be %q", misspelt, want)
		case isMissing && want != "conflicts": // "conflicts" is optional
			return want, fmt.Errorf("the field %q is missing; write it as in %[1]q:%s", want, fieldExamples[want])
		}
	}
	err := json.Unmarshal(object, v)
	if err == nil {
		return "", nil
	}
	timeField := "saved"
	if slices.Contains(required, "since") {
		timeField = "since"
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if name := lastField(wrong.Field); name != timeField {
			return name, fmt.Errorf("the field %q cannot be a %s; write it as in %[1]q:%[3]s", name, wrong.Value, fieldExamples[name])
		}
	}
	// Only times can cause other errors.
	return timeField, fmt.Errorf("the field %q is not a time; write it as in %[1]q:%s", timeField, fieldExamples[timeField])
}

// lastField returns the last known field name in an error path from encoding/json. Depending on the Go version, the path
// may contain type names or indexes, and may keep the file's letter case.
func lastField(path string) (field string) {
	for name := range strings.SplitSeq(strings.ToLower(path), ".") {
		if fieldExamples[name] != "" {
			field = name
		}
	}
	return field
}
