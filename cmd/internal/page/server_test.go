package page

import (
	"bufio"
	"context"
	"crypto/rand"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/watch"
)

// patience bounds each wait. It's generous because the machine may be busy.
const patience = 30 * time.Second

// fakeCluster has a single node, larry, which emits whatever the test sends on the events channel.
type fakeCluster struct {
	hub    *watch.Hub
	events chan []*watch.Event
	exec   func(ctx context.Context, line string) (string, lot.Code)
	story  error
}

func (c *fakeCluster) Hub() *watch.Hub { return c.hub }

func (c *fakeCluster) ExecOn(ctx context.Context, node, line string) (string, lot.Code) {
	if node != "larry" {
		return "no node is called " + node, lot.Unreachable
	}
	return c.exec(ctx, line)
}

func (c *fakeCluster) Story(context.Context) (string, error) { return "start larry\n", c.story }

type testPage struct {
	*Server
	fake *fakeCluster
	http *httptest.Server
	t    *testing.T
}

// newTestPage serves a page on a free port. The optional function adjusts the HTTP server before it starts.
func newTestPage(t *testing.T, change func(*httptest.Server)) *testPage {
	t.Helper()
	c := &fakeCluster{events: make(chan []*watch.Event), exec: func(_ context.Context, line string) (string, lot.Code) { return line, "" }}
	c.hub = &watch.Hub{
		From: "larry", Log: slog.New(slog.DiscardHandler),
		Sources: func() []watch.Source {
			return []watch.Source{{Host: lot.Host{Node: "larry"}, Dead: func() bool { return false }, Events: c.send}}
		},
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); c.hub.Run(ctx) }()
	p := &testPage{fake: c, http: httptest.NewUnstartedServer(nil), t: t}
	p.Server = New(c, Info{Node: "larry", Version: "1.2.3"}, netip.MustParseAddrPort(p.http.Listener.Addr().String()), rand.Text())
	p.http.Config.Handler = p.Handler()
	if change != nil {
		change(p.http)
	}
	p.http.Start()
	t.Cleanup(func() {
		p.http.CloseClientConnections()
		p.http.Close()
		cancel()
		<-ended
	})
	return p
}

// send implements [watch.Source.Events] by forwarding c.events.
func (c *fakeCluster) send(ctx context.Context, _ bool, receive func([]*watch.Event, time.Time) error) error {
	for alive := time.Tick(time.Second); ; {
		var events []*watch.Event
		select {
		case events = <-c.events:
		case <-alive:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := receive(events, time.Now()); err != nil {
			return err
		}
	}
}

type response struct {
	status int
	header http.Header
	body   string
}

// request sends an authenticated request. headers alternates names and values; "Host" overrides the host, and an empty
// "Authorization" omits the key.
func (p *testPage) request(method, path, body string, headers ...string) response {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), patience)
	defer cancel()
	r := p.send(ctx, method, path, body, headers...)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return response{r.StatusCode, r.Header, string(b)}
}

// stream opens the event stream, which times out after a minute.
func (p *testPage) stream(query string, headers ...string) *bufio.Scanner {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), 2*patience)
	p.t.Cleanup(cancel)
	r := p.send(ctx, "GET", "/ui/events"+query, "", headers...)
	p.t.Cleanup(func() { r.Body.Close() })
	kind, buffering := r.Header.Get("Content-Type"), r.Header.Get("X-Accel-Buffering")
	if r.StatusCode != http.StatusOK || kind != "text/event-stream" || buffering != "no" {
		p.t.Fatalf("the stream of events is %d %s, and nginx may hold it back: %q", r.StatusCode, kind, buffering)
	}
	return bufio.NewScanner(r.Body)
}

func (p *testPage) send(ctx context.Context, method, path, body string, headers ...string) *http.Response {
	p.t.Helper()
	r, err := http.NewRequestWithContext(ctx, method, p.http.URL+path, strings.NewReader(body))
	if err != nil {
		p.t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+p.key)
	for i := 0; i < len(headers); i += 2 {
		if r.Header.Set(headers[i], headers[i+1]); headers[i] == "Host" {
			r.Host = headers[i+1]
		}
	}
	answer, err := p.http.Client().Transport.RoundTrip(r) // unlike Client.Do, this doesn't follow redirects
	if err != nil {
		p.t.Fatal(err)
	}
	return answer
}
