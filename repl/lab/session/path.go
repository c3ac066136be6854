package session

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// gjson leaves out what it does not find in the elements of a list, in a query or in a multipath. So a misspelled
// path gives [], 0 or {}, and looks like a true answer. This file follows a path a second time, to find such names.

// findUnknown returns the first part of a path that none of the values has, or "". Without values, all parts are known.
func findUnknown(values []gjson.Result, path string) string {
	for _, stage := range splitPath(path, "|") { // unlike a dot, | applies to the whole result, and not to each element
		at := values
		for _, part := range splitPath(stage, ".") {
			next, unknown := follow(at, part)
			if unknown != "" {
				return unknown
			}
			at = next
		}
		values = getEach(values, stage)
	}
	return ""
}

var (
	query         = regexp.MustCompile(`^#(?:[(\[](.*)[)\]]#?)?$`) // also matches # alone; the group is the condition
	multipath     = regexp.MustCompile(`^[{\[](.*)[}\]]$`)
	multipathName = regexp.MustCompile(`^\s*(?:"(?:[^"\\]|\\.)*"|\w+):`)
	listIndex     = regexp.MustCompile(`^\d+$`)
)

// follow returns the values to which one part of a path leads, or the name that leads nowhere.
func follow(values []gjson.Result, part string) (next []gjson.Result, unknown string) {
	hasList := slices.ContainsFunc(values, gjson.Result.IsArray)
	if m := query.FindStringSubmatch(part); m != nil && hasList {
		for _, list := range values {
			next = append(next, list.Array()...) // also those that the condition rejects, because they have the same fields
		}
		leftOperand := strings.TrimSpace(splitPath(m[1], "!=<>%")[0])
		return next, findUnknown(next, leftOperand)
	}
	if m := multipath.FindStringSubmatch(part); m != nil {
		for _, path := range splitPath(m[1], ",") {
			if unknown := findUnknown(values, multipathName.ReplaceAllString(path, "")); unknown != "" {
				return nil, unknown
			}
		}
	}
	if part == "" {
		return values, ""
	}
	next = getEach(values, part)
	switch {
	case len(values) == 0, hasList && listIndex.MatchString(part): // a list may be too short
	case len(next) == 0:
		return nil, part
	case strings.HasPrefix(part, "@dig:") && !slices.ContainsFunc(next, hasElements) && slices.ContainsFunc(values, hasElements):
		return nil, strings.TrimPrefix(part, "@dig:")
	}
	return next, ""
}

// hasElements reports whether the value is or contains a list with elements.
func hasElements(v gjson.Result) bool {
	if v.IsArray() {
		return len(v.Array()) > 0
	}
	return v.IsObject() && slices.ContainsFunc(v.Get("@values").Array(), hasElements)
}

// getEach returns what the values have at a path.
func getEach(values []gjson.Result, path string) (found []gjson.Result) {
	for _, v := range values {
		if got := v.Get(path); got.Exists() {
			found = append(found, got)
		}
	}
	return found
}

// splitPath splits a path at each of the separators, but not in brackets or strings, and not behind a backslash.
func splitPath(path, separators string) (parts []string) {
	begin := 0
	depth := 0
	isQuoted := false
	for i := 0; i < len(path); i++ {
		switch c := path[i]; {
		case c == '\\':
			i++
		case c == '"':
			isQuoted = !isQuoted
		case isQuoted:
		case c == '(' || c == '[' || c == '{':
			depth++
		case c == ')' || c == ']' || c == '}':
			depth--
		case depth == 0 && strings.IndexByte(separators, c) >= 0:
			parts = append(parts, path[begin:i])
			begin = i + 1
		}
	}
	return append(parts, path[begin:])
}
