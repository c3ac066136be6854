package page

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"parking/node/lab/watch"
)

func typed(line string) []*watch.Event {
	ok := true
	return []*watch.Event{{Kind: watch.KindCommand, At: watch.Millis(time.Now().UnixMilli()), Node: "larry", Line: line, OK: &ok}}
}

// await reads server-sent events until one contains text, and returns that event's ID.
func await(t *testing.T, stream *bufio.Scanner, text string) (id string) {
	t.Helper()
	for stream.Scan() {
		if next, isID := strings.CutPrefix(stream.Text(), "id: "); isID {
			id = next
		}
		if data, isData := strings.CutPrefix(stream.Text(), "data: "); isData && strings.Contains(data, text) {
			return id
		}
	}
	t.Fatalf("the stream ended before %q: %v", text, stream.Err())
	return ""
}

// The event stream must outlast the HTTP server's timeouts, and resume after the last event that the browser saw.
func TestStreamLasts(t *testing.T) {
	const limit = 50 * time.Millisecond
	withTimeLimit(t, limit, func(t *testing.T, p *testPage) {
		stream := p.stream("")
		id := await(t, stream, "snapshot")
		for begin := time.Now(); time.Since(begin) < 4*limit; { // each pass takes 150 ms, the hub's reorderWindow
			p.fake.events <- typed("first")
			id = await(t, stream, "first")
		}
		p.fake.events <- typed("second")
		for _, resumed := range []*bufio.Scanner{p.stream("?after=1", "Last-Event-ID", id), p.stream("?after=" + id)} {
			for resumed.Scan() && !strings.HasPrefix(resumed.Text(), "id: ") { // skip the heartbeats
			}
			if resumed.Scan(); !strings.Contains(resumed.Text(), "second") {
				t.Errorf("after event %s comes %s", id, resumed.Text())
			}
		}
	})
}

// An idle stream must send heartbeats, so that the page can detect a dead connection.
func TestHeartbeats(t *testing.T) {
	withTimeLimit(t, time.Minute, func(t *testing.T, p *testPage) {
		stream := p.stream("")
		for range 3 {
			await(t, stream, `{"kind":"heartbeat","at":9466848`) // Unix ms on 2000-01-01, when virtual time starts
		}
	})
}

// StartSession must close the previous session's event streams, and refuse requests to reopen them.
func TestSessions(t *testing.T) {
	t.Parallel()
	p := newTestPage(t, nil)
	address, former := p.Address(), p.Info().Session
	if other := newTestPage(t, nil).Info().Session; former == "" || former == other {
		t.Errorf("two servers have the sessions %q and %q", former, other)
	}
	stream := p.stream("?session=" + former)
	p.StartSession(p.fake)
	for stream.Scan() { // drain until the server closes it
	}
	if err := stream.Err(); err != nil {
		t.Errorf("the stream of the former session ends with %v", err)
	}
	if r := p.request("GET", "/ui/events?session="+former, ""); r.status != http.StatusGone || !strings.Contains(r.body, "reload it") {
		t.Errorf("a page of the former session gets %d %s", r.status, r.body)
	}
	now := p.Info().Session
	if r := p.request("GET", "/ui/info", ""); now == former || !strings.Contains(r.body, `"session":"`+now+`"`) || p.Address() != address {
		t.Errorf("after the session %s, the page at %s learns %s", former, p.Address(), r.body)
	}
	await(t, p.stream("?session="+now), "snapshot")
}

// Plates can contain HTML, which must be escaped in command responses and in events.
func TestPlatesStayText(t *testing.T) {
	t.Parallel()
	const script = "<script>alert(1)</script>\ndata: x"
	p := newTestPage(t, nil)
	b, _ := json.Marshal(map[string]string{"node": "larry", "line": script})
	r := p.request("POST", "/ui/command", string(b))
	if r.header.Get("Content-Type") != "application/json" || strings.Contains(r.body, "<") {
		t.Errorf("the answer has the type %s and the text %s", r.header.Get("Content-Type"), r.body)
	}
	stream := p.stream("")
	await(t, stream, "snapshot")
	p.fake.events <- typed(script)
	await(t, stream, "alert(1)")
	var event struct{ Line string }
	if data := strings.TrimPrefix(stream.Text(), "data: "); json.Unmarshal([]byte(data), &event) != nil || event.Line != script || strings.Contains(data, "<") {
		t.Errorf("the event is %s", data)
	}
}

// The server must stream to maxStreams pages concurrently, and refuse one more with an explanation.
func TestManyPages(t *testing.T) {
	t.Parallel()
	p := newTestPage(t, nil)
	var streams []*bufio.Scanner
	for range maxStreams {
		streams = append(streams, p.stream(""))
	}
	if r := p.request("GET", "/ui/events", ""); r.status != http.StatusServiceUnavailable || !strings.Contains(r.body, "close one") {
		t.Errorf("one page too many: %d %s", r.status, r.body)
	}
	for _, stream := range streams {
		await(t, stream, "snapshot")
	}
	p.fake.events <- typed("for all")
	for _, stream := range streams {
		await(t, stream, "for all")
	}
}

func TestClosedPagesMakeRoom(t *testing.T) {
	p := newTestPage(t, nil)
	for round := range 3 {
		var open []io.Closer
		for range maxStreams {
			r := p.send(t.Context(), "GET", "/ui/events", "")
			t.Cleanup(func() { r.Body.Close() })
			if open = append(open, r.Body); r.StatusCode != http.StatusOK {
				t.Fatalf("round %d: page %d answers %d", round, len(open), r.StatusCode)
			}
		}
		for _, body := range open {
			body.Close()
		}
		for late := time.Now().Add(patience); len(p.streams) > 0; time.Sleep(time.Millisecond) {
			if time.Now().After(late) {
				t.Fatalf("round %d: %d closed pages still count", round, len(p.streams))
			}
		}
	}
}

func TestSlowReaderIsCutOff(t *testing.T) {
	p := newTestPage(t, nil)
	p.writeTimeout = 100 * time.Millisecond
	conn, err := net.Dial("tcp", p.http.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.(*net.TCPConn).SetReadBuffer(1 << 16)
	fmt.Fprintf(conn, "GET /ui/events HTTP/1.1\r\nHost: 127.0.0.1:1\r\nAuthorization: Bearer %s\r\n\r\n", p.key)
	await(t, bufio.NewScanner(conn), "snapshot")
	// Send enough to fill the socket buffers.
	p.fake.events <- slices.Repeat(typed(strings.Repeat("x", 20_000)), 700)
	for late := time.Now().Add(patience); len(p.streams) > 0; time.Sleep(time.Millisecond) {
		if time.Now().After(late) {
			t.Fatal("the stream is still open")
		}
	}
}
