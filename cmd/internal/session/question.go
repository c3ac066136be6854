package session

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Question asks a lesson's reader to predict the outcome of the next steps. Its strings are Markdown.
type Question struct {
	Text    string
	Choices []Choice // empty for a free-text question
	Result  string   // revealed after the steps have played
}

// A Choice is a possible answer to a [Question].
type Choice struct {
	Text   string
	Reason string // why it is right or wrong; empty for a free-text answer
}

// rightReason is the prefix of a correct choice's Reason.
const rightReason = "Right."

// IsRight reports whether the lesson marks c as correct.
func (c Choice) IsRight() bool { return strings.HasPrefix(c.Reason, rightReason) }

// Judgement returns the feedback for c, or "" for a free-text answer.
func (c Choice) Judgement() string {
	if c.Reason == "" || c.IsRight() {
		return c.Reason
	}
	return "Not quite. " + c.Reason
}

// Choose looks up a choice by its number or text. Any other input becomes a free-text answer.
func (q *Question) Choose(typed string) Choice {
	typed = strings.TrimSpace(typed)
	bare := strings.TrimRight(typed, ".)")
	for i, c := range q.Choices {
		if bare == strconv.Itoa(i+1) || strings.EqualFold(bare, strings.TrimSuffix(c.Text, ".")) {
			return c
		}
	}
	return Choice{Text: typed}
}

// parseQuestion parses a prediction's text and its optional numbered list of choices.
func parseQuestion(markdown string) (*Question, error) {
	text, answers := cutList(markdown)
	q := &Question{Text: text}
	for _, answer := range answers {
		q.Choices = append(q.Choices, Choice{Text: answer})
	}
	if n := len(answers); n == 1 || n > 4 {
		return nil, fmt.Errorf("a prediction needs two to four answers, not %d", n)
	}
	return q, nil
}

// parseResult completes q from its result's text and numbered list, which must give one reason per choice.
func (q *Question) parseResult(markdown string) error {
	if len(q.Choices) == 0 {
		q.Result = strings.TrimSpace(markdown)
		return nil
	}
	text, reasons := cutList(markdown)
	if len(reasons) != len(q.Choices) {
		return fmt.Errorf("the prediction has %d answers but its result has %d reasons; list one per answer", len(q.Choices), len(reasons))
	}
	q.Result = text
	for i, reason := range reasons {
		q.Choices[i].Reason = reason
	}
	if !slices.ContainsFunc(q.Choices, Choice.IsRight) {
		return errors.New(`no answer is marked as right; start one of the reasons with "` + rightReason + `"`)
	}
	return nil
}

var listNumber = regexp.MustCompile(`(?m)^\d\. `)

// cutList splits off a trailing numbered list and unwraps each item onto one line.
func cutList(markdown string) (text string, items []string) {
	text, list, _ := strings.Cut(markdown, "\n\n1. ")
	if list != "" {
		for _, item := range listNumber.Split(list, -1) {
			items = append(items, strings.Join(strings.Fields(item), " "))
		}
	}
	return strings.TrimSpace(text), items
}
