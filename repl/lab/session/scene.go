package session

import (
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"
)

// A Scene is one thing that the player shows to its audience. Only the fields of one group below are set. A Scene
// without any field is an empty line. Command, Answer and Event can contain colours.
type Scene struct {
	Title       string    // a heading
	Prose       string    // a line of text between the steps
	Explanation string    // a heading, paragraph, list, table or block of code of a lesson, in Markdown
	Prediction  *Question // the reader answers this question before the next step
	Result      *Question // the steps have answered this question

	EndsSlide   bool   // the audience reads the text so far, and says when to go on: see Script.InSlides
	NextHeading string // the heading of the next slide, if it has one

	Node      string // the node at whose prompt Command is typed; empty if Command starts or ends nodes
	Command   string
	IsOpening bool   // the step plays before the first slide
	Follows   bool   // the step plays together with the step or Prediction before it, whose Then has announced it
	Then      string // the steps that follow this step or a Prediction, without awaits: a line for each, as Typed returns it

	Answer  string // the answer to the last command
	Failure string // why the last step has failed, if the session goes on

	Event string // what a node has reported; it can come at any time
}

// IsText reports whether the scene is a heading, an explanation, a question or its result.
func (c Scene) IsText() bool {
	return c.Title+c.Prose+c.Explanation != "" || c.Prediction != nil || c.Result != nil
}

// Heading returns the text of a scene that is a heading, and otherwise nothing.
func (c Scene) Heading() string {
	if heading, ok := strings.CutPrefix(c.Explanation, "## "); ok {
		return strings.TrimSpace(heading)
	}
	return c.Title
}

// Typed returns the command behind its prompt, without colours.
func (c Scene) Typed() string {
	if c.Node == "" {
		return text.StripEscape(c.Command)
	}
	return c.Node + "> " + text.StripEscape(c.Command)
}

// Waits reports whether an audience that plays a session step by step decides when this scene ends. An await begins at once,
// because it prints how long it has waited for the effect of the step before it.
func (c Scene) Waits() bool {
	if c.EndsSlide || c.Prediction != nil {
		return true
	}
	return c.Command != "" && !c.IsOpening && !c.Follows && !IsAwait(c.Command)
}

// needsNoPause reports whether the scene is a step that belongs with the one before it, such as an await.
func (c Scene) needsNoPause() bool { return c.Command != "" && !c.Waits() }
