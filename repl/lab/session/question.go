package session

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Question asks the reader of a lesson to predict what the next steps will do. All texts are in Markdown.
type Question struct {
	Text    string
	Choices []Choice // empty: the reader answers in their own words
	Result  string   // what the steps have shown
}

// A Choice is one answer to a question.
type Choice struct {
	Text   string
	Reason string // rightReason, or why the answer is wrong; empty for the reader's own words
}

// rightReason marks the right answer in a result.
const rightReason = "Right."

// IsRight reports whether the lesson has marked this answer as the right one.
func (c Choice) IsRight() bool { return strings.HasPrefix(c.Reason, rightReason) }

// Judgement returns what the lesson says about this answer, or nothing about the reader's own words.
func (c Choice) Judgement() string {
	if c.Reason == "" || c.IsRight() {
		return c.Reason
	}
	return "Not quite. " + c.Reason
}

// Choose returns the answer whose number or text the reader has typed. Any other text is an answer in the reader's own words.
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

// parseQuestion reads a prediction: its text, and a numbered list of answers, if it has one.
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

// parseResult reads the result of the question: its text, and a numbered list with the reason for each answer.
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

// cutList separates a text from the numbered list at its end. Each item becomes one line.
func cutList(markdown string) (text string, items []string) {
	text, list, _ := strings.Cut(markdown, "\n\n1. ")
	if list != "" {
		for _, item := range listNumber.Split(list, -1) {
			items = append(items, strings.Join(strings.Fields(item), " "))
		}
	}
	return strings.TrimSpace(text), items
}
