package tab

import (
	"fmt"
	"strings"
	"testing"

	"parking/cmd/internal/session"
	"parking/node/lab/watch"
	"parking/repl"
)

// awaitSlide returns the first slide from shown on that waits for the reader or ends the lesson.
func (p *page) awaitSlide(shown int) *watch.Slide {
	p.t.Helper()
	return p.await(fmt.Sprint("slide ", shown), func(e reported) bool {
		return e.Slide != nil && (e.Slide.Shown >= shown && e.Slide.Waits || e.Slide.Outcome != "")
	}).Slide
}

// playSlide presses "Next" on a slide, and returns the one that follows.
func (p *page) playSlide(shown int) *watch.Slide {
	p.t.Helper()
	p.inputs <- Input{Kind: "next", Slide: p.awaitSlide(shown).Number}
	return p.awaitSlide(shown + 1)
}

// slidesBeforeHeals returns the slides that have one of the lesson's faults in force, and are followed by the slide
// that ends it.
func slidesBeforeHeals(script *session.Script) (all []int) {
	shown := 0
	injected := 0 // the slide that injected the oldest fault in force
	for _, c := range script.Scenes() {
		if c.Waits() {
			shown++
		}
		switch repl.Parse(c.Command).Name() {
		case "link", "isolate", "partition", "pause":
			if injected == 0 {
				injected = shown
			}
		case "heal", "resume":
			if injected > 0 && injected < shown-1 {
				all = append(all, shown-1)
			}
			injected = 0
		}
	}
	return all
}

// No lesson may announce a heal that the reader has already typed.
func TestLessonsStopAfterEarlyHeal(t *testing.T) {
	for i, lesson := range session.Lessons() {
		for _, shown := range slidesBeforeHeals(lesson.Script) {
			t.Run(fmt.Sprintf("lesson %d slide %d", i+1, shown), func(t *testing.T) {
				inTab(t, Setup{Lesson: i + 1, Slide: shown}, func(p *page) {
					if s := p.awaitSlide(shown); s.IsAborted {
						p.t.Fatalf("skipping to the slide: got the outcome %q, want the slide", s.Outcome)
					}

					p.want("gary> heal", "healed")
					next := p.playSlide(shown)

					if !next.IsAborted {
						p.t.Errorf("heal, then Next: got the slide %q, want the lesson to stop", next.Question+next.Text)
					}
				})
			})
		}
	}
}

// In lesson 1, gary is cut off on slides 8 to 12. Slide 12 heals the cut, and slide 10 has no steps.
func TestLessonNeedsOnlyItsOwnFaults(t *testing.T) {
	for name, c := range map[string]struct {
		shown     int
		typed     []string
		wantsStop bool
	}{
		"heal":                        {10, []string{"heal"}, true},
		"heal a part":                 {10, []string{"heal larry<>gary"}, true},
		"heal and cut again":          {10, []string{"heal", "partition gary | larry harry"}, false},
		"heal just before the lesson": {12, []string{"heal"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inTab(t, Setup{Lesson: 1, Slide: c.shown}, func(p *page) {
				p.awaitSlide(c.shown)

				for _, line := range c.typed {
					p.want("harry> "+line, "ok")
				}
				next := p.playSlide(c.shown)

				if next.IsAborted != c.wantsStop {
					p.t.Errorf("%q, then Next: stopped is %v, want %v", c.typed, next.IsAborted, c.wantsStop)
				}
				if c.wantsStop && !strings.HasPrefix(next.Outcome, "A fault was healed") {
					p.t.Errorf("%q, then Next: got the outcome %q, want it to blame the heal", c.typed, next.Outcome)
				}
			})
		})
	}
}

func TestReaderMayHealOwnFault(t *testing.T) {
	inTab(t, Setup{Lesson: 1, Slide: 7}, func(p *page) {
		p.awaitSlide(7)
		p.want("larry> link larry>harry delay 1ms", "ok")
		p.playSlide(7) // isolates gary

		p.want("larry> heal larry>harry", "1 link healed")
		next := p.playSlide(8)

		if next.IsAborted {
			p.t.Errorf("healing the reader's own delay: got the outcome %q, want the next slide", next.Outcome)
		}
	})
}

func TestLessonNeedsFaultThatReaderInjectedFirst(t *testing.T) {
	inTab(t, Setup{Lesson: 1, Slide: 7}, func(p *page) {
		p.awaitSlide(7)
		p.want("gary> isolate gary", "ok")
		p.playSlide(7) // isolates gary again
		p.playSlide(8)

		p.want("gary> heal", "healed")
		next := p.playSlide(9)

		if !next.IsAborted {
			p.t.Errorf("healing a cut that both the reader and the lesson made: got the slide %q, want the lesson to stop", next.Text)
		}
	})
}

// Lesson 3 never heals its fault, and slide 11 only draws conclusions.
func TestReaderMayHealAfterLastStep(t *testing.T) {
	inTab(t, Setup{Lesson: 3, Slide: 10}, func(p *page) {
		p.awaitSlide(10)

		p.want("gary> heal", "healed")
		next := p.playSlide(10)

		if next.IsAborted {
			p.t.Errorf("healing after the last step: got the outcome %q, want the last slide", next.Outcome)
		}
	})
}
