package watch

import "time"

// A Slide is what the page shows of a session that the serving process plays: an explanation, and the next step. The
// viewers read it before they play this step. All texts in HTML are safe: they contain no scripts.
type Slide struct {
	Number  int    `json:"number"`  // counts the slides from 1; Next needs it
	Session string `json:"session"` // the title of the session
	Step    int    `json:"step"`    // the number of the step that the slide shows, from 1
	Steps   int    `json:"steps"`   // the number of steps in the session

	Shown  int `json:"shown,omitempty"`  // how often the session has waited for its viewers so far, from 1
	Slides int `json:"slides,omitempty"` // how often it does so in all

	// Headings has a button in HTML for each heading of a lesson. Its value is Shown of the slide with this heading.
	Headings string `json:"headings,omitempty"`

	// Part counts the parts of a lesson that have begun. A part begins with the first step after a heading or a question.
	Part int `json:"part,omitempty"`
	// Subject says which messages the page draws, and what its cards show: see session.Script.Subject.
	Subject string `json:"subject,omitempty"`
	// Hidden names what the page leaves out, because the lesson is about something else: see session.Script.Hidden.
	Hidden string `json:"hidden,omitempty"`

	Heading string `json:"heading,omitempty"` // the title of the present section
	Text    string `json:"text"`              // what is about to happen, or what the last steps have shown, in HTML
	Node    string `json:"node,omitempty"`    // the node at whose prompt Command is typed; empty if Command starts or ends nodes
	Command string `json:"command,omitempty"`
	Then    string `json:"then,omitempty"`    // further commands that play together with Command, each on a line behind its prompt
	Section string `json:"section,omitempty"` // instead of a command: the title of the next section of a lesson
	Waits   bool   `json:"waits"`             // the session goes on when a viewer wants the next step

	Last     *PlayedStep `json:"last,omitempty"`     // the step before, with its answer
	Failures int         `json:"failures,omitempty"` // the number of steps that have failed

	Question   string `json:"question,omitempty"`   // asks the viewer for a prediction, in HTML
	Choices    string `json:"choices,omitempty"`    // until it is answered: buttons or a field in HTML, whose value Next takes
	Prediction string `json:"prediction,omitempty"` // what the viewer has predicted
	Judgement  string `json:"judgement,omitempty"`  // whether the prediction was right, or why not, in HTML
	IsRight    bool   `json:"isRight,omitempty"`
	Result     string `json:"result,omitempty"` // what the steps have shown, in HTML

	Outcome   string `json:"outcome,omitempty"`   // after the last step: how the session has ended
	IsAborted bool   `json:"isAborted,omitempty"` // the session has ended before its last step
}

// A PlayedStep is a step of a session, with its answer.
type PlayedStep struct {
	Step    int    `json:"step"` // the number of the step, from 1
	Node    string `json:"node,omitempty"`
	Command string `json:"command"`
	Answer  string `json:"answer,omitempty"`
	Failure string `json:"failure,omitempty"` // why the step has failed
}

// ShowSlide shows a slide to all viewers, and to those who open the page later.
func (h *Hub) ShowSlide(s Slide) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.slide = &s
	h.updateDetails()
	if h.merger.isOpen { // otherwise the first snapshot contains the slide
		h.merger.hold(&Event{Kind: KindSlide, At: millis(time.Now()), Slide: &s})
	}
}
