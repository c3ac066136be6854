package page

import (
	"fmt"
	"net/http"
	"testing"
)

type presenter struct {
	*fakeCluster
	asked []string
}

func (p *presenter) Next(slide int, text string) {
	p.asked = append(p.asked, fmt.Sprint(slide, " ", text))
}

func (p *presenter) SkipTo(shown int) { p.asked = append(p.asked, fmt.Sprint("to ", shown)) }

func TestNext(t *testing.T) {
	p := newTestPage(t, nil)
	if r := p.request("POST", "/ui/next", `{"slide":1}`); r.status != http.StatusConflict {
		t.Errorf("a node answers a request for the next step with %d %s", r.status, r.body)
	}
	play := &presenter{fakeCluster: p.fake}
	p.StartSession(play)
	for body, want := range map[string]int{`{"slide":7,"text":"no"}`: http.StatusOK, `{"slide":"7"}`: http.StatusBadRequest, "{\"text\":\"\xff\"}": http.StatusBadRequest} {
		if r := p.request("POST", "/ui/next", body); r.status != want {
			t.Errorf("POST /ui/next with %#q: got status %d, want %d; body: %s", body, r.status, want, r.body)
		}
	}
	p.request("POST", "/ui/next", `{"skipTo":12}`)
	if fmt.Sprint(play.asked) != "[7 no to 12]" {
		t.Errorf("the presenter has got %q", play.asked)
	}
}
