package session

import (
	"slices"
	"strings"
)

// Users run --update to upgrade their sessions, so it must never drop or weaken a check silently:
//
//   - It doesn't delete expectations. If the answer has no row that could replace one, the session fails.
//   - It doesn't mask a word that a line expected and that the answer still has.
//   - It reports every correction, because only the author can tell new wording from a wrong answer.

// A correction replaces consecutive expectations that an answer doesn't meet.
type correction struct {
	wrong []expectation
	texts []string // at least one per wrong expectation
}

// String shows the old and new expectations, with a warning if the new ones have a wildcard.
func (c correction) String() string {
	var note strings.Builder
	note.WriteString("--update changes this check")
	if strings.Contains(strings.Join(c.texts, "\n"), anyWords) {
		note.WriteString(" and writes ... for values that vary; make sure that it still checks enough")
	}
	for _, x := range c.wrong {
		note.WriteString("\n  - " + x.text)
	}
	for _, text := range c.texts {
		note.WriteString("\n  + " + strings.TrimSpace(text))
	}
	return note.String()
}

// correctFields gives each wrong field its actual value. It is an error if the field doesn't exist.
func correctFields(expected []expectation, a answer, state *runState) (all []correction, _ error) {
	for _, x := range expected {
		_, err := a.check([]expectation{x})
		if err == nil {
			continue
		}
		value, ok := state.maskField(a.document, x.path)
		if !ok {
			return nil, err
		}
		text := x.before + strings.ReplaceAll(value, commentEnd, `--\u003e`) + x.after
		all = append(all, correction{wrong: []expectation{x}, texts: []string{text}})
	}
	return all, nil
}

// correctRows works like a diff. Expectations that match serve as anchors, and each run of wrong ones is replaced by the
// answer's rows between the surrounding anchors.
func correctRows(expected []expectation, a answer, state *runState) (all []correction, _ error) {
	rows := strings.Split(a.text, "\n")
	masked := state.maskRows(a.text)
	for _, g := range findGaps(expected, rows) {
		// If other expectations match, the answer hasn't been reworded as a whole. A row that shares no word with those in
		// its place has then gone, and what is left may be just a table's heading.
		hasAnchor := len(g.wrong) < len(expected)
		available := bareWords(strings.Join(rows[g.from:g.to], " "))
		isRowGone := false
		for _, row := range g.missing {
			want := bareWords(row)
			if hasAnchor && len(subtract(want, available)) == len(want) {
				isRowGone = true
			}
			if i := closestRow(rows[:g.to], g.from, want); i < g.to {
				masked[i] = unmask(masked[i], rows[i], want)
			}
		}
		var texts []string
		for _, row := range masked[g.from:g.to] {
			if text := rowToExpectation(row); !containsWords(nil, bareWords(text)) { // skip what any answer would match
				texts = append(texts, text)
			}
		}
		if isRowGone || len(texts) < len(g.missing) {
			const what = "unexpected answer; --update would have to drop a check, so correct or delete it yourself"
			return nil, &mismatchError{line: g.wrong[0].line, what: what, expected: strings.Join(g.missing, "\n"), seen: a.text}
		}
		all = append(all, correction{wrong: g.wrong, texts: texts})
	}
	return all, nil
}

// A gap is a run of wrong expectations. Their replacements must come from rows[from:to].
type gap struct {
	wrong    []expectation
	missing  []string // their expected rows
	from, to int
}

func findGaps(expected []expectation, rows []string) (gaps []gap) {
	var g gap
	for _, x := range expected {
		m := x.findRows(rows, g.from)
		if m.missing != "" {
			g.wrong = append(g.wrong, x)
			g.missing = slices.AppendSeq(g.missing, x.expectedRows)
			continue
		}
		if len(g.wrong) > 0 {
			// A loose anchor, such as a bare ..., must not take the rows that the wrong expectations were about.
			after := g.from
			for _, row := range g.missing {
				after = closestRow(rows, after, bareWords(row)) + 1
			}
			if later := x.findRows(rows, after); later.missing == "" {
				m = later
			}
			g.to = m.first
			gaps = append(gaps, g)
		}
		g = gap{from: m.next}
	}
	if len(g.wrong) > 0 {
		g.to = len(rows)
		gaps = append(gaps, g)
	}
	return gaps
}

// closestRow returns the index of the first row in rows[from:] that has the most words of want, or from if none has any.
func closestRow(rows []string, from int, want []string) int {
	closest, most := from, 0
	for i := from; i < len(rows); i++ {
		if shared := len(want) - len(subtract(want, bareWords(rows[i]))); shared > most {
			closest, most = i, shared
		}
	}
	return closest
}

// unmask restores the words of want that row has, but that its masked form doesn't.
func unmask(masked, row string, want []string) string {
	visible := slices.DeleteFunc(bareWords(masked), func(w string) bool { return w == anyWords })
	hidden := subtract(want, visible)
	isRestored := false
	unmasked := oneWord.ReplaceAllStringFunc(row, func(w string) string {
		bare := strings.Join(bareWords(w), " ")
		switch {
		case len(visible) > 0 && isSameWord(bare, visible[0]):
			if strings.HasSuffix(visible[0], anyIncarnation) {
				w = visible[0]
			}
			visible = visible[1:]
		case slices.Contains(want, bare):
			isRestored = isRestored || slices.Contains(hidden, bare)
		default:
			w = anyWords
		}
		return w
	})
	if isRestored {
		return unmasked
	}
	return masked
}

// subtract returns the multiset difference of two lists of words.
func subtract(words, others []string) []string {
	words = slices.Clone(words)
	for _, w := range others {
		if i := slices.Index(words, w); i >= 0 {
			words = slices.Delete(words, i, i+1)
		}
	}
	return words
}
