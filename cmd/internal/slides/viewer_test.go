package slides

import (
	"context"
	"html"
	"regexp"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"parking/cmd/internal/session"
	"parking/node/lab/watch"
)

var headingButton = regexp.MustCompile(`<button value="(\d+)">([^<]*)</button>`)

// Each heading's button in the table of contents must skip to the first slide under that heading, and wait there.
func TestSkipToEachHeading(t *testing.T) {
	for _, l := range session.Lessons() {
		synctest.Test(t, func(t *testing.T) {
			p := New(l.Script, new(watch.Hub))
			buttons := headingButton.FindAllStringSubmatch(p.slide.Headings, -1)
			if len(buttons) < 3 {
				t.Fatalf("%s has the contents %q", l.File, p.slide.Headings)
			}
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			go func() {
				for _, c := range l.Scenes() {
					_ = p.Show(ctx, c) // fails only once ctx is cancelled
				}
			}()
			skipTo := func(shown int) watch.Slide {
				p.SkipTo(shown)
				time.Sleep(time.Hour)
				p.mu.Lock()
				defer p.mu.Unlock()
				return p.slide
			}
			for _, button := range buttons[1:] {
				shown, _ := strconv.Atoi(button[1])
				heading := html.UnescapeString(button[2])
				if s := skipTo(shown - 1); s.Heading == heading {
					t.Errorf("%s: %q begins before slide %d", l.File, heading, shown)
				}
				for _, to := range []int{shown, shown, 1} { // the second and third skips must do nothing
					if s := skipTo(to); s.Heading != heading || s.Shown != shown || !s.Waits {
						t.Errorf("%s: want %q on slide %d, but a skip to %d gives %+v", l.File, heading, shown, to, s)
					}
				}
			}
		})
	}
}
