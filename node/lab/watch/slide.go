package watch

import "time"

// A Slide is the panel that the page shows while a session plays: an explanation and the step about to run. Its HTML
// fields contain no scripts, so they are safe to render.
type Slide struct {
	Number  int    `json:"number"`  // revision, from 1; passed back to page.Presenter.Next
	Session string `json:"session"` // session title
	Step    int    `json:"step"`    // current step, from 1
	Steps   int    `json:"steps"`   // total steps

	Shown  int `json:"shown,omitempty"`  // current slide, from 1; each wait for the viewer counts as one
	Slides int `json:"slides,omitempty"` // total slides

	// Headings is a lesson's table of contents as HTML buttons. Each button's value is its target slide's Shown.
	Headings string `json:"headings,omitempty"`

	// Part is the current part of a lesson. It increments at the first step after each heading or question.
	Part int `json:"part,omitempty"`
	// Subject selects the messages and node cards to draw. See session.Script.Subject.
	Subject string `json:"subject,omitempty"`
	// Hidden lists page elements that are irrelevant to the lesson. See session.Script.Hidden.
	Hidden string `json:"hidden,omitempty"`
	// Moment names the past event that the slide explains, so that the page shows it instead of the present.
	// See cmd/internal/page/static/moments.js.
	Moment string `json:"moment,omitempty"`

	Heading string `json:"heading,omitempty"` // title of the current section
	Text    string `json:"text"`              // the explanation, in HTML
	Node    string `json:"node,omitempty"`    // where Command is typed; empty if it starts or stops nodes
	Command string `json:"command,omitempty"`
	Then    string `json:"then,omitempty"`    // further commands that run with Command, one per line, with prompts
	Section string `json:"section,omitempty"` // title of the lesson's next section, shown in place of a command
	Waits   bool   `json:"waits"`             // the session is waiting for a viewer to advance it

	Last     *PlayedStep `json:"last,omitempty"`     // the previous step
	Failures int         `json:"failures,omitempty"` // failed steps so far

	Question   string `json:"question,omitempty"`   // asks the viewer for a prediction, in HTML
	Choices    string `json:"choices,omitempty"`    // until answered: HTML buttons or input, whose value goes to page.Presenter.Next
	Prediction string `json:"prediction,omitempty"` // the viewer's answer
	Judgement  string `json:"judgement,omitempty"`  // feedback on the prediction, in HTML
	IsRight    bool   `json:"isRight,omitempty"`
	Result     string `json:"result,omitempty"` // what actually happened, in HTML

	Outcome   string `json:"outcome,omitempty"`   // closing message, once the session is over
	IsAborted bool   `json:"isAborted,omitempty"` // the session stopped early
}

// A PlayedStep is a finished step and its output.
type PlayedStep struct {
	Step    int    `json:"step"` // from 1
	Node    string `json:"node,omitempty"`
	Command string `json:"command"`
	Answer  string `json:"answer,omitempty"`
	Failure string `json:"failure,omitempty"` // empty on success
}

// ShowSlide makes s the current slide for all viewers, including those who connect later.
func (h *Hub) ShowSlide(s Slide) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.slide = &s
	h.updateDetails()
	if h.merger.isOpen { // otherwise the first snapshot will carry it
		h.merger.hold(&Event{Kind: KindSlide, At: millis(time.Now()), Slide: &s})
	}
}
