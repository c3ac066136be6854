package session

import (
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// varyingFields lists the JSON keys whose values are always nondeterministic, at any depth.
var varyingFields = strings.Fields(`
	at began clock since age_seconds uptime_seconds no_owner_seconds two_owners_seconds p50_ms p99_ms
	addr pid incarnation digest digest_there version seq queue_depth
	leader term commit voters learners problem warning awaits
	hops messages gates_here gates_there session`)

// maskField returns the value at path as compact JSON, with ... for its nondeterministic parts. ok reports whether the
// value exists.
func (st *runState) maskField(document, path string) (value string, ok bool) {
	actual, err := lookUp(document, path)
	if err != nil || !gjson.Valid(actual.Raw) {
		return "", false
	}
	maskedDocument := st.maskValue(gjson.Parse(document), "", gjson.Result{})
	masked, _ := lookUp(maskedDocument, path)
	switch {
	case masked.Exists() && isSameValue(actual.Value(), masked.Value()):
	case actual.Type == gjson.Number: // the script picks a number out of a masked value, as in .version.harry* = 2
		masked = actual
	default:
		return anyWords, true
	}
	return strings.ReplaceAll(masked.Get("@ugly").Raw, anyValueJSON, anyWords), true
}

// maskValue re-encodes v with anyValue for its nondeterministic parts. name is v's key in the object parent; array
// elements inherit both from their array.
func (st *runState) maskValue(v gjson.Result, name string, parent gjson.Result) string {
	if st.varies(v, name, parent) {
		return anyValueJSON
	}
	if v.Type != gjson.JSON {
		return v.Raw
	}
	var parts []string
	v.ForEach(func(key, value gjson.Result) bool {
		if v.IsArray() {
			parts = append(parts, st.maskValue(value, name, parent))
		} else {
			parts = append(parts, key.Raw+":"+st.maskValue(value, key.Str, v))
		}
		return true
	})
	if v.IsArray() {
		return "[" + strings.Join(parts, ",") + "]"
	}
	return "{" + strings.Join(parts, ",") + "}"
}

// deterministicMechanism matches the values of "way" (how a change reached a node) that don't depend on a race.
var deterministicMechanism = regexp.MustCompile(`^(?:own|served|log|)$`)

// varies reports whether v is nondeterministic. It is the JSON counterpart of masks.
func (st *runState) varies(v gjson.Result, name string, parent gjson.Result) bool {
	isGatesCheck := parent.Get("name").Str == "gates" && parent.Get("word").Exists()
	word := parent.Get("word").Str
	switch {
	case slices.Contains(varyingFields, name):
		return true
	case name == "way", name == "from" && parent.Get("way").Exists():
		return !deterministicMechanism.MatchString(parent.Get("way").Str)
	case name == "lag":
		return !st.hasConverged
	case name == "epoch":
		return st.hadFault
	case isGatesCheck && name == "word":
		if word == "one each" {
			return st.gatesMoved
		}
		return word == "gap"
	case isGatesCheck && (name == "text" || name == "findings"):
		return word != "one each" || st.gatesMoved
	}
	return v.Type == gjson.String && name != "plate" && st.maskRow(v.Str) != v.Str
}
