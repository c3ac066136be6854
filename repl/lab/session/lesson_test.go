package session

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestParseLesson(t *testing.T) {
	const page = "# 1. A title\n\nWhy?\n\n> **Predict.** Is it\n> there?\n\n```parking\n# Look\nstart larry\n```\n\n> **Result.** It is\n> there.\n\nYes:\n\n```text\n# no heading\n```\n\n" +
		"## Exercise\n\nTry it.\n\n<details>\n\n```parking-answer\nstart gary\n```\n\nBecause.\n\n</details>\n\n## Papers\n"
	l, err := parseLesson("01.md", []byte(page))
	if err != nil {
		t.Fatal(err)
	}
	if l.Number != 1 || l.Title != "1. A title" || l.Task != "\nTry it.\n\n" || l.Answer != "start gary\n" {
		t.Errorf("the lesson is %+v", l)
	}
	var shown []Scene
	for _, line := range l.lines {
		if line.action != nil {
			line.Scene = Scene{Command: stepText(line)}
		}
		shown = append(shown, line.Scene)
	}
	want := []Scene{{Title: "1. A title"}, {Explanation: "Why?\n\n"}, {Prediction: "Is it\nthere?\n\n"}, {Prose: "Look"}, {Command: "start larry"}, {},
		{Result: "It is\nthere.\n\n"}, {Explanation: "Yes:\n\n"}, {Explanation: "```text\n# no heading\n```\n\n"}, {Explanation: "## Exercise\n\n"}, {Explanation: "Try it.\n\n"}, {Explanation: "## Papers\n"}}
	if !slices.Equal(shown, want) {
		t.Errorf("the lesson shows\n%+v\nwant\n%+v", shown, want)
	}
}

// Each lesson has what parking learn needs, and its number is its position in the course.
func TestLessonsAreComplete(t *testing.T) {
	namesLedger := regexp.MustCompile(`^[^>]*\nstart .*--ledger `)
	for i, l := range Lessons() {
		if l.Number != i+1 || !strings.HasPrefix(l.File, fmt.Sprintf("%02d-", l.Number)) {
			t.Errorf("%s has the title %q", l.File, l.Title)
		}
		if l.Task == "" {
			t.Errorf("%s has no exercise", l.File)
		}
		if l.Ledger == "" || !namesLedger.MatchString("\n"+l.Answer) {
			t.Errorf("%s: the session or the answer names no ledger", l.File)
		}
	}
}

// Each prediction is followed by steps, and directly after them by one result.
func TestPredictionsHaveResults(t *testing.T) {
	rightOrder := regexp.MustCompile(`^[ts]*(p[ts]*sr[ts]*)+$`)
	for _, l := range Lessons() {
		parts := "" // p: a prediction, s: a step, r: a result, t: other text
		for _, line := range l.lines {
			switch {
			case line.Prediction != "":
				parts += "p"
			case line.action != nil:
				parts += "s"
			case line.Result != "":
				parts += "r"
			case line.Explanation != "":
				parts += "t"
			}
		}
		if !rightOrder.MatchString(parts) {
			t.Errorf("%s has predictions (p), steps (s), results (r) and other text (t) in the order %s", l.File, parts)
		}
	}
}
