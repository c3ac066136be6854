package tab

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parking/node/testkit"
)

// The session player must never accept a false expectation. The test records real answers from the project's sessions and
// tries false expectations on each. The oracle in facts_test.go, which shares no code with the player, decides what is false.
func TestFalseExpectationsFail(t *testing.T) {
	t.Parallel()
	if testkit.Race {
		t.Skip("takes too long with the race detector")
	}
	const root = "../../../"
	played := glob("testdata/*.park", root+"scripts/full.park")
	if testkit.Long {
		played = glob("testdata/*.park", root+"scripts/*.park", root+"README.md", root+"docs/*.md", root+"docs/course/*.md")
	}
	var answers []recorded
	for _, file := range played {
		answers = append(answers, record(t, file)...)
	}
	expected := readExpectations(t, append(played, glob(root+"cmd/internal/e2e/testdata/releases/*/*.park")...))
	tried, isKnown := make(map[string]int), make(map[string]bool)
	for _, a := range answers {
		key := a.command + timing.ReplaceAllString(a.text, "")
		if isKnown[key] {
			continue
		}
		isKnown[key] = true
		facts, isTried := readFacts(a.text), make(map[string]bool)
		mustFail := func(kind, expectation string) {
			if isTried[expectation] {
				return
			}
			isTried[expectation] = true
			if tried[kind]++; a.meets(t, expectation) {
				t.Errorf("%s: a wrong %s passes: %s\n%s", a.file, kind, expectation, a.text)
			}
		}
		// Collect true expectations to falsify: the answer's own rows, and any expectations from other sessions that
		// the answer meets.
		truths := strings.Split(strings.TrimSpace(a.text), "\n")
		for _, e := range expected[a.command] {
			if facts.refute(e) {
				mustFail("line of another session", e)
			} else if a.meets(t, e) {
				truths = append(truths, e)
			}
		}
		for _, truth := range truths {
			for kind, changed := range changeOneFact(truth) {
				if facts.refute(changed) {
					mustFail(kind, changed)
				}
			}
		}
		for _, f := range fieldsOf(a.document) {
			if !a.meets(t, f.truth) {
				t.Errorf("%s: the true %s fails:\n%s", a.file, f.truth, a.document)
			}
			for _, e := range f.lies {
				mustFail("field", e)
			}
		}
	}
	t.Logf("%d different answers; false expectations: %v", len(isKnown), tried)
	for _, kind := range []string{"number", "name", "outcome", "field", "line of another session"} {
		if tried[kind] < 50 {
			t.Errorf("only %d expectations had a wrong %s", tried[kind], kind)
		}
	}
}

// timing matches the times and hashes that vary between equivalent answers.
var timing = regexp.MustCompile(`\d\d:\d\d:[\d.+]+|\b[\d.]+ ?m?s\b|\b[0-9a-f]{4}\b|\b[0-9a-f]{16}\b`)

// A claim pairs a true expectation about a JSON field with false variants, which have a wrong value or a misspelt path.
type claim struct {
	truth string
	lies  []string
}

// fieldsOf returns a claim for each field of a document, descending into the first element of each list.
func fieldsOf(document string) (all []claim) {
	var root any
	_ = json.Unmarshal([]byte(document), &root) // already validated by the recorder
	encode := func(v any) string { text, _ := json.Marshal(v); return string(text) }
	var visit func(path string, v any)
	visit = func(path string, v any) {
		c := claim{truth: path + " = " + encode(v)}
		lie := func(format string, args ...any) { c.lies = append(c.lies, path+fmt.Sprintf(format, args...)) }
		switch v := v.(type) {
		case map[string]any:
			for _, key := range slices.Sorted(maps.Keys(v)) {
				visit(path+"."+key, v[key])
			}
			return
		case []any:
			lie(".# = %d", len(v)+1)
			if len(v) == 0 {
				lie(" = [0]")
				break
			}
			lie(" = %s", encode(v[1:]))
			visit(path+".0", v[0])
			element, _ := v[0].(map[string]any)
			for _, key := range slices.Sorted(maps.Keys(element))[:min(len(element), 2)] {
				for _, form := range []string{".#.%s = []", ".#.%s.# = []", ".#.%s|# = 0", ".#(%s==1)# = []", ".#(%s!=1)#|# = 0", ".0.{%s} = {}"} {
					lie(form, key+"x")
				}
			}
		case float64:
			lie(" = %s", encode(v+1))
			lie(" = %s", strconv.Quote(encode(v)))
		case bool:
			lie(" = %v", !v)
		case string:
			lie(" = %s", encode(v+"x"))
			lie("x = %s", encode(v))
		}
		all = append(all, c)
	}
	visit("", root)
	return all
}
