package session

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"
)

// Inside arrays, queries and multipaths, gjson silently skips missing fields and values that it can't compare. A wrong
// path therefore yields [], 0 or {}, which looks like a real answer. This file walks the path again to catch such mistakes.

// checkPath returns an error for the first path component that exists in none of the values, or that gjson would
// misread. With no values to check against, any path passes.
func checkPath(values []gjson.Result, path string) error {
	for _, stage := range splitPath(path, "|") { // unlike a dot, | applies to the whole result rather than each element
		at := values
		for _, part := range splitPath(stage, ".") {
			if strings.HasPrefix(part, "!") && (!gjson.Valid(part[1:]) || !strings.HasSuffix(path, part)) {
				return errors.New(`a literal must be valid JSON and come last, as in .[node,!1] or .[node,!"text"]`)
			}
			if dug, ok := strings.CutPrefix(part, "@dig:"); ok {
				at, part = withDescendants(at), dug
				if !slices.ContainsFunc(at, hasElements) && len(getEach(at, part)) == 0 {
					break // an empty list may be all that hides the field
				}
			}
			next, err := follow(at, part)
			if err != nil {
				return err
			}
			at = next
		}
		values = getEach(values, stage)
	}
	return nil
}

var (
	query         = regexp.MustCompile(`^#(?:[(\[](.*)[)\]]#?)?$`)                // captures the condition; also matches a bare #
	comparison    = regexp.MustCompile(`^([!=<>]=|[=<>])\s*(?:"(.*)"|(.*?))\s*$`) // captures the operator and operand
	multipath     = regexp.MustCompile(`^[{\[](.*)[}\]]$`)
	multipathName = regexp.MustCompile(`^\s*(?:"(?:[^"\\]|\\.)*"|\w+):`)
	listIndex     = regexp.MustCompile(`^\d+$`)
)

// follow applies one path component to the values.
func follow(values []gjson.Result, part string) (next []gjson.Result, _ error) {
	hasList := slices.ContainsFunc(values, gjson.Result.IsArray)
	if m := query.FindStringSubmatch(part); m != nil && hasList {
		for _, list := range values {
			next = append(next, list.Array()...) // unfiltered, since non-matching elements have the same fields
		}
		return next, checkCondition(next, m[1])
	}
	if m := multipath.FindStringSubmatch(part); m != nil {
		for _, path := range splitPath(m[1], ",") {
			if err := checkPath(values, multipathName.ReplaceAllString(path, "")); err != nil {
				return nil, err
			}
		}
	}
	if part == "" {
		return values, nil
	}
	next = getEach(values, part)
	switch {
	case len(values) == 0, hasList && listIndex.MatchString(part): // an index out of range isn't a typo
	case len(next) == 0:
		return nil, missingError(values, part)
	}
	return next, nil
}

// missingError explains why none of the values has the given component.
func missingError(values []gjson.Result, part string) error {
	mayHoldJSON := func(v gjson.Result) bool { return strings.ContainsAny(v.Str, "{[") }
	if slices.ContainsFunc(values, mayHoldJSON) && !slices.ContainsFunc(values, gjson.Result.IsObject) {
		return fmt.Errorf("a string has no field .%s; if the string is JSON, write .@fromstr.%[1]s", part)
	}
	return errors.New("no field ." + part)
}

// checkCondition checks a query's condition, such as gate>1, against the elements that it filters.
func checkCondition(elements []gjson.Result, condition string) error {
	left := splitPath(condition, "!=<>%")[0]
	path := strings.TrimSpace(left)
	if err := checkPath(elements, path); err != nil {
		return err
	}
	m := comparison.FindStringSubmatch(condition[len(left):])
	if m == nil {
		return nil
	}
	operator := m[1]
	operand := m[2] + m[3]
	if _, err := strconv.ParseFloat(operand, 64); err == nil || strings.HasPrefix(operand, "~") {
		return nil
	}
	values := getEach(elements, cmp.Or(path, "@this"))
	has := func(t gjson.Type) bool {
		return slices.ContainsFunc(values, func(v gjson.Result) bool { return v.Type == t })
	}
	seeksString := operator[0] == '=' && has(gjson.String)
	if !has(gjson.Number) || seeksString {
		return nil
	}
	// gjson matches no number, even for !=.
	return fmt.Errorf("#(%s) compares a number with something else; use a number, as in #(%s%s0), "+
		"or #(%[2]s!=~null) to test for a value", condition, path, operator)
}

// withDescendants returns the values and everything nested in them, which is where @dig looks.
func withDescendants(values []gjson.Result) (all []gjson.Result) {
	for _, v := range values {
		all = append(all, v)
		if v.Type == gjson.JSON {
			all = append(all, withDescendants(slices.Collect(v.Values()))...)
		}
	}
	return all
}

func hasElements(v gjson.Result) bool { return v.IsArray() && len(v.Array()) > 0 }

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
