package session

import (
	"slices"
	"strings"
)

// InSlides returns the script as an audience with a picture sees it, if the nodes have this ledger. The first nodes start
// before any text but the title, so that the first slide has a picture. Each paragraph is a slide: if the audience gets
// no command or question to go on from, a Scene with EndsSlide follows the paragraph. In a lesson, steps without a text
// between them are one slide, together with a prediction that stands directly before them.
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

// cutRun removes the line with the index from, and those that follow it directly, as long as they fulfil a condition.
func cutRun(lines *[]line, from int, belongs func(line) bool) (run []line) {
	for from >= 0 && from < len(*lines) && belongs((*lines)[from]) {
		run = append(run, (*lines)[from])
		*lines = slices.Delete(*lines, from, from+1)
	}
	return run
}

// groupSteps lets only a prediction, or the first step after another text, wait. It announces the steps that follow it.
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

// endSlides adds a Scene with EndsSlide wherever the next text would replace one that the audience has not read.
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

// continues reports whether a text belongs on the same slide as the scene before it.
func (c Scene) continues(before Scene) bool {
	switch {
	case c.Heading() != "":
		return false
	case before.Heading() != "":
		return true
	case c.Prose != "": // the next line of a paragraph, or the comment on the steps that a paragraph of a lesson introduces
		return before.Prose+before.Explanation != ""
	}
	return c.Explanation != "" && strings.HasSuffix(strings.TrimSpace(before.Explanation), ":")
}

// Scenes returns the texts and the commands of the script, without the answers that only a run has.
func (s *Script) Scenes() (all []Scene) {
	for _, l := range s.lines {
		all = append(all, l.Scene)
	}
	return all
}
