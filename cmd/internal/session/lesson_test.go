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
		"## Exercise\n\nTry it.\n\n<details>\n\n```parking-answer\nstart gary\n```\n\nBecause.\n\n</details>\n\n## In production\n\nRiak.\n\n## More\n\n## Papers\n\n- One\n"
	l, err := parseLesson("01.md", []byte(page))
	if err != nil {
		t.Fatal(err)
	}
	if l.Number != 1 || l.Title != "1. A title" || l.Task != "\nTry it.\n\n" || l.Answer != "start gary\n" {
		t.Errorf("the lesson is %+v", l)
	}
	if want := "## In production\n\nRiak.\n\n## Papers\n\n- One\n"; l.Reading != want {
		t.Errorf("the further reading is %q, want %q", l.Reading, want)
	}
	question := l.lines[2].Prediction
	if question == nil || question.Text != "Is it\nthere?" || question.Result != "It is\nthere." || len(question.Choices) != 0 {
		t.Fatalf("the question is %+v", question)
	}
	var shown []Scene
	for _, line := range l.lines {
		if line.action != nil {
			line.Scene = Scene{Command: stepText(line)}
		}
		shown = append(shown, line.Scene)
	}
	want := []Scene{{Title: "1. A title"}, {Explanation: "Why?\n\n"}, {Prediction: question}, {Prose: "Look"}, {Command: "start larry"}, {},
		{Result: question}, {Explanation: "Yes:\n\n"}, {Explanation: "```text\n# no heading\n```\n\n"}, {Explanation: "## More\n\n"}}
	if !slices.Equal(shown, want) {
		t.Errorf("the lesson shows\n%+v\nwant\n%+v", shown, want)
	}
}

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

// Each prediction must be followed by its steps and then one result, with no text in between.
func TestPredictionsHaveResults(t *testing.T) {
	rightOrder := regexp.MustCompile(`^[ts]*(ps+r[ts]*)+$`)
	for _, l := range Lessons() {
		parts := "" // p = prediction, s = step, r = result, t = other text
		for _, line := range l.lines {
			switch {
			case line.Prediction != nil:
				if len(line.Prediction.Choices) == 0 {
					t.Errorf("%s:%d: the prediction needs no answers", l.File, line.number)
				}
				parts += "p"
			case line.action != nil:
				parts += "s"
			case line.Result != nil:
				parts += "r"
			case line.IsText():
				parts += "t"
			}
		}
		if !rightOrder.MatchString(parts) {
			t.Errorf("%s has predictions (p), steps (s), results (r) and other text (t) in the order %s", l.File, parts)
		}
	}
}

func TestChoices(t *testing.T) {
	const page = "> **Predict.** Who?\n>\n> 1. Both.\n> 2. Only\n>    `larry`\n\n> **Result.** Both.\n>\n> 1. Right.\n> 2. gary has\n>    room, too.\n"
	l, err := parseLesson("01.md", []byte(page))
	if err != nil {
		t.Fatal(err)
	}
	for typed, want := range map[string]string{
		"1\r\n": "Both.: Right.", " BOTH ": "Both.: Right.", "2)": "Only `larry`: Not quite. gary has room, too.", "nobody": "nobody: ", "\n": ": ",
	} {
		c := l.lines[0].Prediction.Choose(typed)
		if got := c.Text + ": " + c.Judgement(); got != want || c.IsRight() != strings.HasSuffix(want, "Right.") {
			t.Errorf("%q chooses %q, want %q", typed, got, want)
		}
	}
}

func TestMistakesInLessons(t *testing.T) {
	const question = "> **Predict.** Who?\n>\n> 1. Both\n> 2. Nobody\n\n"
	for page, want := range map[string]string{
		"> **Predict.** Who?\n>\n> 1. Both\n":                     "01.md:1: a prediction needs two to four answers, not 1",
		question + "> **Result.** Both.\n":                        "01.md:6: the prediction has 2 answers but its result has 0 reasons",
		question + "> **Result.** Both.\n>\n> 1. No.\n> 2. No.\n": "01.md:6: no answer is marked as right",
		"<!-- subject: cars -->\n":                                `01.md:1: unknown subject "cars"; choose from anti-entropy, `,
		"<!-- moment: noon -->\n":                                 `01.md:1: unknown moment "noon"; choose from election, repair`,
		"<!-- hide: gates cars -->\n":                             `01.md:1: the live page can't hide "cars"`,
	} {
		if _, err := parseLesson("01.md", []byte(page)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q gives %v, want %q", page, err, want)
		}
	}
}
