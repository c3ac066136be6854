package session

import (
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"
)

// A Scene is one unit of a session's output. It is a union: only one group of fields is set, except that Then can
// accompany a Prediction, and Moment a lesson's text. The zero Scene is a blank line. Command, Answer and Event may
// contain colour escapes.
type Scene struct {
	Title       string    // a heading
	Prose       string    // a line of commentary
	Explanation string    // one Markdown block of a lesson
	Prediction  *Question // a question to ask before the next step
	Result      *Question // a question whose answer is now revealed
	Moment      string    // the past event that the text explains; see watch.Slide.Moment

	EndsSlide   bool   // wait for the audience to finish reading; see [Script.InSlides]
	NextHeading string // the next slide's heading, if any

	Node      string // where Command is typed; empty for start, restart, kill and stop
	Command   string
	IsOpening bool   // the step plays before the first slide
	Follows   bool   // the step plays without waiting, because an earlier scene's Then announced it
	Then      string // the steps grouped with this scene, except awaits, one [Scene.Typed] line each

	Answer  string // the preceding command's output
	Failure string // the preceding step's error, under [Options.GoOn]

	Event string // a node event or timing note; may arrive at any time
}

// IsText reports whether c is narration: a title, prose, an explanation, a prediction or a result.
func (c Scene) IsText() bool {
	return c.Title+c.Prose+c.Explanation != "" || c.Prediction != nil || c.Result != nil
}

// Heading returns the text of a title or section heading, or "" for any other scene.
func (c Scene) Heading() string {
	if heading, ok := strings.CutPrefix(c.Explanation, "## "); ok {
		return strings.TrimSpace(heading)
	}
	return c.Title
}

// Typed returns the command as plain text, preceded by its prompt if it has one.
func (c Scene) Typed() string {
	if c.Node == "" {
		return text.StripEscape(c.Command)
	}
	return c.Node + "> " + text.StripEscape(c.Command)
}

// Waits reports whether step-by-step playback stops at c for the audience. It doesn't stop at an "await", because that
// would distort the waiting time that the command prints.
func (c Scene) Waits() bool {
	if c.EndsSlide || c.Prediction != nil {
		return true
	}
	return c.Command != "" && !c.IsOpening && !c.Follows && !IsAwait(c.Command)
}

// needsNoPause reports whether the scene is a step that belongs with the one before it, such as an await.
func (c Scene) needsNoPause() bool { return c.Command != "" && !c.Waits() }
