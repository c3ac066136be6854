package session

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// Inside arrays, queries and multipaths, gjson silently skips missing fields. A misspelled path therefore yields [], 0
// or {}, which looks like a real answer. This file walks the path again to catch such typos.

// findUnknown returns the first path component that exists in none of the values, or "". With no values to check
// against, any path passes.
func findUnknown(values []gjson.Result, path string) string {
	for _, stage := range splitPath(path, "|") { // unlike a dot, | applies to the whole result rather than each element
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
	query         = regexp.MustCompile(`^#(?:[(\[](.*)[)\]]#?)?$`) // captures the condition; also matches a bare #
	multipath     = regexp.MustCompile(`^[{\[](.*)[}\]]$`)
	multipathName = regexp.MustCompile(`^\s*(?:"(?:[^"\\]|\\.)*"|\w+):`)
	listIndex     = regexp.MustCompile(`^\d+$`)
)

// follow applies one path component to the values. It returns the results, or the name that it couldn't resolve.
func follow(values []gjson.Result, part string) (next []gjson.Result, unknown string) {
	hasList := slices.ContainsFunc(values, gjson.Result.IsArray)
	if m := query.FindStringSubmatch(part); m != nil && hasList {
		for _, list := range values {
			next = append(next, list.Array()...) // unfiltered, since non-matching elements have the same fields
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
	case len(values) == 0, hasList && listIndex.MatchString(part): // an index out of range isn't a typo
	case len(next) == 0:
		return nil, part
	case strings.HasPrefix(part, "@dig:") && !slices.ContainsFunc(next, hasElements) && slices.ContainsFunc(values, hasElements):
		return nil, strings.TrimPrefix(part, "@dig:")
	}
	return next, ""
}

// hasElements reports whether v is or contains a non-empty array.
func hasElements(v gjson.Result) bool {
	if v.IsArray() {
		return len(v.Array()) > 0
	}
	return v.IsObject() && slices.ContainsFunc(v.Get("@values").Array(), hasElements)
}

func getEach(values []gjson.Result, path string) (found []gjson.Result) {
	for _, v := range values {
		if got := v.Get(path); got.Exists() {
			found = append(found, got)
		}
	}
	return found
}

// splitPath splits path at any of the separator bytes, except those that are bracketed, quoted or escaped.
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
