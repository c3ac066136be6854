package page

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/repl"
)

func TestCommand(t *testing.T) {
	t.Parallel()
	p := newTestPage(t, nil)
	p.fake.exec = func(_ context.Context, line string) (string, lot.Code) {
		if line == "heal" {
			return "nothing to heal\n", ""
		}
		return "unknown command", lot.Usage
	}
	for _, c := range []struct {
		body   string
		status int
		want   repl.PageReply
	}{
		{`{"node":"larry","line":"heal"}`, 200, repl.PageReply{Node: "larry", Line: "heal", OK: true, Answer: "nothing to heal\n"}},
		{`{"node":"larry","line":"hael"}`, 200, repl.PageReply{Node: "larry", Line: "hael", Answer: "unknown command", Code: lot.Usage}},
		{`{"node":"moe","line":"heal"}`, 200, repl.PageReply{Node: "moe", Line: "heal", Answer: "no node is called moe", Code: lot.Unreachable}},
		{`{"node":"larry","line":` + "\"track_entry \xff 1\"}", 400, repl.PageReply{Code: lot.Usage}},
		{`{"node":"moe","line":"larry> heal"}`, 200, repl.PageReply{Node: "larry", Line: "heal", OK: true, Answer: "nothing to heal\n"}},
		{`{"node":"larry","line":"moe> heal"}`, 200, repl.PageReply{Node: "moe", Line: "heal", Code: lot.Unreachable}},
		{`{"node":"larry","line":7}`, 400, repl.PageReply{Code: lot.Usage}},
		{`{"node":"larry","line":"heal"} more`, 400, repl.PageReply{Code: lot.Usage}},
		{`heal`, 400, repl.PageReply{Code: lot.Usage}},
		{``, 400, repl.PageReply{Code: lot.Usage}},
		{`{"line":"` + strings.Repeat("x", maxCommand) + `"}`, 413, repl.PageReply{Code: lot.Usage}},
	} {
		r := p.request("POST", "/ui/command", c.body)
		var got repl.PageReply
		if err := json.Unmarshal([]byte(r.body), &got); err != nil {
			t.Errorf("%.50s: %v in %s", c.body, err, r.body)
		}
		if c.want.Answer == "" { // the case doesn't specify a text, so accept any
			c.want.Answer = got.Answer
		}
		if r.status != c.status || got != c.want || got.Answer == "" {
			t.Errorf("%.50s: %d %+v, want %d %+v", c.body, r.status, got, c.status, c.want)
		}
	}
}

// A command must be able to outlast the HTTP server's timeouts.
func TestCommandThatWaits(t *testing.T) {
	const limit = 20 * time.Millisecond
	withTimeLimit(t, limit, func(t *testing.T, p *testPage) {
		p.fake.exec = func(ctx context.Context, _ string) (string, lot.Code) {
			select {
			case <-ctx.Done():
				return "cancelled", lot.Refused
			case <-time.After(5 * limit):
				return "done", ""
			}
		}
		if r := p.request("POST", "/ui/command", `{"node":"larry","line":"await members 2"}`); r.status != 200 || !strings.Contains(r.body, "done") {
			t.Errorf(`posting a command that outlasts the server's timeouts: got status %d, body %q; want 200 and a body containing "done"`, r.status, r.body)
		}
	})
}

func TestStory(t *testing.T) {
	p := newTestPage(t, nil)
	r := p.request("GET", "/ui/story.park", "")
	if r.status != 200 || r.body != "start larry\n" || !strings.Contains(r.header.Get("Content-Disposition"), `filename="story.park"`) {
		t.Errorf("the story: %d %v %s", r.status, r.header, r.body)
	}
	for code, want := range map[lot.Code]int{lot.Refused: 409, lot.Unreachable: 503} {
		p.fake.story = lot.Refuse(code, "gary's history is missing")
		r := p.request("GET", "/ui/story.park", "")
		if r.status != want || r.body != "gary's history is missing\n" || r.header.Get("Content-Disposition") != "" {
			t.Errorf("a refusal with the code %s: %d %v %s", code, r.status, r.header, r.body)
		}
	}
}

func TestLongestCommand(t *testing.T) {
	t.Parallel()
	p := newTestPage(t, nil)
	const begin, end = `{"node":"larry","line":"`, `"}`
	for extra, want := range map[int]int{0: http.StatusOK, 1: http.StatusRequestEntityTooLarge} {
		line := strings.Repeat("x", maxCommand-len(begin)-len(end)+extra)
		if r := p.request("POST", "/ui/command", begin+line+end); r.status != want || (want == http.StatusOK) != strings.Contains(r.body, line) {
			t.Errorf("%d bytes too much: %d %.100s", extra, r.status, r.body)
		}
	}
	p.info.Store(&Info{Node: "larry", Version: "1.2.3", Faults: true, Session: "S"})
	if r := p.request("GET", "/ui/info", ""); r.body != `{"node":"larry","version":"1.2.3","faults":true,"session":"S"}`+"\n" {
		t.Errorf("the page learns %s", r.body)
	}
}
