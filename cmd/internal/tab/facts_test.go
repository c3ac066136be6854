package tab

import (
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// This file is the oracle for TestFalseExpectationsFail. It reduces a line of text to facts: numbers, node names and
// outcomes such as "alive" or "failed". A line that a session expects is false unless all of its facts appear on one
// line of the command's actual output.

// outcomes lists groups of mutually exclusive outcomes. Each string is one outcome, with its wordings in different
// releases separated by |.
var outcomes = [][]string{
	{"ran on two nodes|had two owners", "ran on up to 3 nodes", "ran on no node|no owner", "no gate has run",
		"each gate always ran on one node|each had one owner throughout"},
	{"died", "left"},
	{"gates one each", "gates split", "gates gap", "gates open"},
	{"order one", "order none", "order open"},
	{"lost none", "lost open"},
	{"capacity kept", "capacity over", "capacity open"},
	{"converged yes", "converged no"},
	{"no gate was used", "no gate let one in"},
	{"no node has acknowledged a change|0 acknowledged changes", "changes by load"},
	{"no vehicle has left the lot|0 exits", "and no vehicle came back|exit stands|exits stand"},
	{"same on no other node|differs on", "no answer from"},
	{"sees too few nodes", "has no answer from a leader"},
	{"it cannot reach", "it waits for"},
	{"alive", "failed"},
	{"running", "orphaned"},
	{"only here", "only on"},
	{"is in the lot", "is not in the lot"},
}

var (
	names = []string{"larry", "gary", "harry", "moe"}
	// fact matches an outcome, a name or a number, preferring the longest wording.
	fact = func() *regexp.Regexp {
		re := regexp.MustCompile(`\b(?:` + strings.Join(slices.Concat(append(outcomes, names)...), "|") + `|\d+)\b`)
		re.Longest()
		return re
	}()
	gateRange = regexp.MustCompile(`^(\d+)-\d+`)
)

// findOutcome looks up a wording in outcomes. It returns zero values for a name or a number.
func findOutcome(wording string) (group []string, outcome string) {
	for _, group := range outcomes {
		for _, outcome := range group {
			if slices.Contains(strings.Split(outcome, "|"), wording) {
				return group, outcome
			}
		}
	}
	return nil, ""
}

func factsOf(line string) map[string]int {
	count := make(map[string]int)
	for _, f := range fact.FindAllString(strings.Join(strings.Fields(line), " "), -1) {
		if _, outcome := findOutcome(f); outcome != "" {
			f = outcome
		}
		count[f]++
	}
	return count
}

// facts counts how often each fact appears in each row of an answer.
type facts []map[string]int

func readFacts(answer string) (all facts) {
	for row := range strings.Lines(answer) {
		has, words := factsOf(row), make(map[string]int)
		for _, w := range strings.FieldsFunc(row, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
			words[w]++
			has[w] = max(has[w], words[w]) // count single words too, since an expectation may quote part of an outcome
		}
		all = append(all, has)
	}
	return all
}

// refute reports whether line is false, meaning that no single row contains all its facts.
func (all facts) refute(line string) bool {
	stated := factsOf(gateRange.ReplaceAllString(strings.TrimSpace(line), "$1"))
	return !slices.ContainsFunc(all, func(has map[string]int) bool {
		for f, count := range stated {
			if has[f] < count {
				return false
			}
		}
		return true
	})
}

// changeOneFact yields variants of line with one fact altered, along with that fact's kind. Each variant comes twice:
// in full, and trimmed to that fact and the preceding word.
func changeOneFact(line string) iter.Seq2[string, string] {
	line = strings.Join(strings.Fields(line), " ")
	return func(yield func(kind, changed string) bool) {
		for _, at := range fact.FindAllStringIndex(line, -1) {
			before, old, after := line[:at[0]], line[at[0]:at[1]], line[at[1]:]
			kind, others := "name", names
			if group, _ := findOutcome(old); group != nil {
				kind, others = "outcome", strings.Split(strings.Join(group, "|"), "|")
			} else if n, err := strconv.Atoi(old); err == nil {
				kind, others = "number", []string{strconv.Itoa(n + 1), strconv.Itoa(n / 2), "1" + old}
			}
			for _, other := range others {
				near := before[strings.LastIndex(strings.TrimSpace(before), " ")+1:]
				if other != old && (!yield(kind, before+other+after) || !yield(kind, near+other)) {
					return
				}
			}
		}
	}
}
