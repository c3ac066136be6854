package tab

import (
	"context"

	"parking/cmd/internal/session"
	"parking/cmd/internal/slides"
	"parking/node/lab/fault"
	"parking/repl"
)

// startLesson returns once the lesson has skipped ahead to [Setup.Slide]. The rest plays at the reader's pace.
func (t *Tab) startLesson(ctx context.Context, options session.Options) {
	skipping, arrive := context.WithCancel(ctx)
	shown := 0
	lastStep := lastSlideWithStep(t.lesson.Script)
	faults := lessonFaults{nodes: t.nodes, needed: make(map[linkEffect]bool)}
	options.Show = func(ctx context.Context, c session.Scene) error {
		if err := faults.check(c); err != nil && shown <= lastStep { // the conclusion needs no fault
			return err
		}
		defer faults.beginStep(c) // once Show has returned, or the reader's own faults would count
		if c.Waits() {
			shown++
		}
		if shown >= t.setup.Slide {
			arrive()
		}
		return t.slides.Show(ctx, c)
	}
	t.slides.SkipTo(t.setup.Slide)
	t.running.Go(func() {
		defer arrive()
		report := session.Play(ctx, options, t.lesson.Script, t.nodes, t.nodes.ledger)
		t.slides.Finish(report, len(t.nodes.Running()) > 0, "")
	})
	<-skipping.Done()
}

func lastSlideWithStep(script *session.Script) (last int) {
	shown := 0
	for _, c := range script.Scenes() {
		if c.Waits() {
			shown++
		}
		if c.Command != "" {
			last = shown
		}
	}
	return last
}

type linkEffect struct {
	fault.Link
	fault.Effect
}

// lessonFaults notices when the reader ends a fault that the lesson injected. In a tab, even a pause is a link fault.
type lessonFaults struct {
	nodes  *nodes
	needed map[linkEffect]bool // injected by the lesson since its last heal
	before map[uint64]bool     // IDs of the faults in force when the current step began; nil between steps
}

func (f *lessonFaults) beginStep(c session.Scene) {
	switch repl.Parse(c.Command).Name() {
	case "":
	case "heal", "resume":
		clear(f.needed)
	default:
		f.before = make(map[uint64]bool)
		for _, active := range f.inForce() {
			f.before[active.ID] = true
		}
	}
}

// check returns an error if c is text that counts on a fault that has ended. Steps still play, so it is harmless to heal
// just before the lesson would.
func (f *lessonFaults) check(c session.Scene) error {
	now := make(map[linkEffect]bool)
	for _, active := range f.inForce() {
		isLessons := f.before != nil && !f.before[active.ID]
		for link, effect := range active.Links {
			now[linkEffect{link, effect}] = true
			if isLessons {
				f.needed[linkEffect{link, effect}] = true
			}
		}
	}
	f.before = nil
	for l := range f.needed {
		if c.IsText() && !now[l] {
			return slides.ErrHealed
		}
	}
	return nil
}

func (f *lessonFaults) inForce() (all []fault.Fault) {
	for _, p := range f.nodes.filter((*process).isRunning) {
		all = append(all, p.node.Tracer().Faults()...)
	}
	return all
}
