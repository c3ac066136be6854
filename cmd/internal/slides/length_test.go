package slides

import (
	"context"
	"html"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"parking/cmd/internal/session"
	"parking/node"
	"parking/node/lab/watch"
	"parking/scripts"
)

// maxWords limits a slide's text. Authors aim for 60 words; the rest leaves room for the labels "You predicted" and
// "Not quite".
const maxWords = 66

const maxSlides = 30

func TestLessonsAreShort(t *testing.T) {
	for _, l := range session.Lessons() {
		slides := New(l.Script, new(watch.Hub)).slide.Slides
		t.Logf("%s has %d slides", l.File, slides)
		if slides > maxSlides {
			t.Errorf("%s has more than %d slides", l.File, maxSlides)
		}
	}
}

// No slide in a lesson or built-in session may exceed maxWords, whichever answer the reader picks.
func TestSlidesAreShort(t *testing.T) {
	for _, l := range session.Lessons() {
		t.Run(l.File, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkWords(t, l.Script) })
		})
	}
	for _, name := range scripts.Names() {
		t.Run(name, func(t *testing.T) {
			f, err := scripts.Open(name)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			script, err := session.Parse(name+scripts.Ext, f)
			if err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				checkWords(t, script.InSlides(node.Ledger))
				checkWords(t, script.InSlides(node.RaftLedger))
			})
		})
	}
}

var (
	inlineTag = regexp.MustCompile(`</?(?:code|em|strong|a)\b[^>]*>`)
	anyTag    = regexp.MustCompile(`<[^>]*>`)
)

func checkWords(t *testing.T, script *session.Script) {
	t.Helper()
	reported := make(map[int]bool)
	for choice := 1; choice <= 4; choice++ {
		p := New(script, new(watch.Hub))
		p.Terminal = func(ctx context.Context, c session.Scene) (err error) {
			s := p.slide
			text := strings.Join([]string{s.Question, s.Choices, s.Prediction, s.Judgement, s.Result, s.Text}, " ")
			words := strings.Fields(html.UnescapeString(anyTag.ReplaceAllString(inlineTag.ReplaceAllString(text, ""), " ")))
			if c.Waits() && len(words) > maxWords && !reported[s.Shown] {
				reported[s.Shown] = true
				t.Errorf("slide %d has %d words: %s", s.Shown, len(words), strings.Join(words, " "))
			}
			if c.Prediction != nil {
				typed := strconv.Itoa(min(choice, len(c.Prediction.Choices)))
				_, err = p.ReadPrediction(func(context.Context) (string, error) { return typed, nil })(ctx)
			}
			return err
		}
		for _, c := range script.Scenes() {
			if err := p.Show(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}
	}
}
