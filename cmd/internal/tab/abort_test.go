package tab

import (
	"strings"
	"testing"

	"parking/node/lab/watch"
)

// goOn presses "Next" until the lesson ends. It returns the last slide and the number of presses.
func (p *page) goOn() (last *watch.Slide, slides int) {
	p.t.Helper()
	for played := 0; ; slides++ {
		last = p.await("a new slide", func(e reported) bool {
			return e.Slide != nil && e.Slide.Number > played && (e.Slide.Waits || e.Slide.Outcome != "")
		}).Slide
		if last.Outcome != "" {
			return last, slides
		}
		played = last.Number
		p.inputs <- Input{Kind: "next", Slide: played}
	}
}

// If the learner kills a node that the lesson needs, the lesson must stop rather than describe a node that is gone.
func TestLessonStopsAfterKill(t *testing.T) {
	inTab(t, Setup{Lesson: 1}, func(p *page) {
		p.await("the first slide", func(e reported) bool { return e.Slide != nil && e.Slide.Waits })
		p.want("larry> kill-node gary", "ok ")
		p.await("the end of gary", func(e reported) bool { return e.Node == "gary" && e.Turn == watch.TurnDied })
		last, slides := p.goOn()
		if slides != 1 || !last.IsAborted || last.Text != "" || !strings.HasPrefix(last.Outcome, "gary was stopped, but the lesson needs it") {
			p.t.Errorf("after %d slides, the lesson ends with %+v", slides, last)
		}
	})
}

func TestLessonStopsAfterOtherAnswer(t *testing.T) {
	inTab(t, Setup{Lesson: 1}, func(p *page) {
		p.await("the first slide", func(e reported) bool { return e.Slide != nil && e.Slide.Waits })
		p.want(`larry> track_entry "MY CAR" 1`, "ok ")
		last, _ := p.goOn()
		if !last.IsAborted || last.Text+last.Result != "" || last.Last == nil || !strings.Contains(last.Last.Answer, "4 of 6 spaces free") {
			p.t.Errorf("the lesson ends with %+v", last)
		}
	})
}
