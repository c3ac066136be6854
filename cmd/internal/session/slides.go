package session

import (
	"slices"
	"strings"
)

// InSlides returns a copy of s arranged as a slide show for the given ledger:
//
//   - The opening start and await steps move up to just after the title, so that the first slide has a picture.
//   - Each paragraph is a slide. If no command or question stops playback after it, an EndsSlide scene is inserted.
//   - In a lesson, consecutive steps share a slide, along with a prediction directly before them.
func (s *Script) InSlides(ledger string) *Script {
	rest := slices.DeleteFunc(slices.Clone(s.lines), func(l line) bool { return l.ledger != "" && l.ledger != ledger })
	firstScene := slices.IndexFunc(rest, func(l line) bool { return l.Scene != Scene{} })
	title := cutRun(&rest, firstScene, func(l line) bool { return l.Title+l.Prose != "" })
	firstStep := slices.IndexFunc(rest, func(l line) bool { return l.action != nil })
	opening := cutRun(&rest, firstStep, func(l line) bool { return l.step.Name == "start" || l.step.Name == "await" })
	for i := range opening {
		opening[i].IsOpening = true
	}
	if s.IsLesson {
		groupSteps(rest)
	}
	cut := *s
	cut.lines = slices.Concat(title, opening, endSlides(rest))
	return &cut
}

// cutRun removes and returns the run of matching lines that starts at index from. A negative index removes nothing.
func cutRun(lines *[]line, from int, belongs func(line) bool) (run []line) {
	for i := from; i >= 0 && i < len(*lines) && belongs((*lines)[i]); i++ {
		run = append(run, (*lines)[i])
	}
	if len(run) > 0 {
		*lines = slices.Delete(*lines, from, from+len(run))
	}
	return run
}

// groupSteps makes consecutive steps play on one key press. Only the first of them, or the prediction before them,
// waits for the audience, and its Then lists the rest.
func groupSteps(lines []line) {
	var first *line
	for i, l := range lines {
		switch {
		case l.Prediction != nil:
			first = &lines[i]
		case l.IsText():
			first = nil
		case !l.Waits():
		case first == nil:
			first = &lines[i]
		default:
			lines[i].Follows = true
			first.Then += l.Typed() + "\n"
		}
	}
}

// endSlides inserts an EndsSlide scene wherever text would otherwise be replaced before the audience has read it.
func endSlides(lines []line) (all []line) {
	var before Scene
	isUnread := false
	for _, l := range lines {
		if l.IsText() && isUnread && !l.continues(before) {
			all = append(all, line{number: l.number, Scene: Scene{EndsSlide: true, NextHeading: l.Heading()}})
		}
		all = append(all, l)
		if l.Waits() {
			isUnread = false
		} else if l.IsText() {
			isUnread = true
		}
		if l.Scene != (Scene{}) || before.Heading() == "" {
			before = l.Scene
		}
	}
	if isUnread {
		all = append(all, line{number: lines[len(lines)-1].number, Scene: Scene{EndsSlide: true}})
	}
	return all
}

// continues reports whether the text c belongs on the same slide as the preceding scene.
func (c Scene) continues(before Scene) bool {
	switch {
	case c.Heading() != "":
		return false
	case before.Heading() != "":
		return true
	case c.Prose != "": // a paragraph's next line, or a comment on the steps that a lesson just introduced
		return before.Prose+before.Explanation != ""
	}
	return c.Explanation != "" && strings.HasSuffix(strings.TrimSpace(before.Explanation), ":")
}

// Scenes returns the scenes that are known without playing the script: its text and commands, but no answers.
func (s *Script) Scenes() (all []Scene) {
	for _, l := range s.lines {
		all = append(all, l.Scene)
	}
	return all
}
