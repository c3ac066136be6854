package peer

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot/wire"
	"parking/node/cookie"
	"parking/node/core/credential"
)

// Every handler must see the caller's identity, whether it serves an RPC, a Lane or plain HTTP.
func TestHandlersKnowCaller(t *testing.T) {
	withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
		for incarnation := range uint64(3) {
			want := credential.Identity{Cluster: "parking", Name: "larry", Incarnation: incarnation}
			count := 0
			check := func(ctx context.Context) error {
				if count++; Caller(ctx) != want {
					t.Errorf("the caller is %v, want %v", Caller(ctx), want)
				}
				return nil
			}
			s.digest = check
			s.push = func(ctx context.Context, _ *wire.PushRequest) error { return check(ctx) }
			s.Services = map[string]http.Handler{
				"/one/": http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _ = check(r.Context()) }),
				"/two/": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }),
			}
			s.start(certify(t, "k", "gary", 1))
			link := NewLink(larry, certify(t, "k", "larry", incarnation), "gary", garysAddress)
			lane, err := link.Lane(t.Context(), DialTimeout)
			if err != nil {
				t.Fatal(err)
			}
			for range 2 {
				if err := errors.Join(call(t.Context(), link), lane.Carry(&wire.PushRequest{}, time.Second)); err != nil {
					t.Error(err)
				}
				for path, status := range map[string]int{"/one/": http.StatusOK, "/two/": http.StatusTeapot, "/three/": http.StatusNotFound} {
					r, err := link.HTTP.Get(link.URL + path)
					if err != nil {
						t.Fatal(err)
					}
					if r.Body.Close(); r.StatusCode != status {
						t.Errorf("%s answers %d, want %d", path, r.StatusCode, status)
					}
				}
			}
			if count != 6 {
				t.Errorf("%d messages have arrived, want 6", count)
			}
			link.Close()
			s.stop()
		}
		if refused := s.takeRefused(); len(refused) > 0 {
			t.Errorf("the server refused %q", refused)
		}
		if id := Caller(t.Context()); id != (credential.Identity{}) {
			t.Errorf("without a request, the caller is %v", id)
		}
	})
}

// When the server shuts down under load, no caller may hang, and Serve must wait for every running handler.
func TestServeEndsDuringCalls(t *testing.T) {
	withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
		for round := range 4 {
			var running atomic.Int32
			work := func(context.Context) error { // ignores cancellation, as a disk write does
				running.Add(1)
				time.Sleep(7 * time.Millisecond)
				running.Add(-1)
				return nil
			}
			s.digest = work
			s.push = func(ctx context.Context, _ *wire.PushRequest) error { return work(ctx) }
			s.start(certify(t, "k", "gary", 1))
			link := NewLink(larry, certify(t, "k", "larry", 1), "gary", garysAddress)
			var callers sync.WaitGroup
			var answered atomic.Int32
			for i := range 5 {
				callers.Go(func() {
					for call(t.Context(), link) == nil {
						answered.Add(1)
						time.Sleep(time.Duration(i) * time.Millisecond)
					}
				})
				callers.Go(func() {
					for {
						lane, err := link.Lane(t.Context(), time.Second)
						if err != nil {
							return
						}
						for lane.Carry(&wire.PushRequest{}, time.Second) == nil {
							answered.Add(1)
						}
						lane.Close()
					}
				})
			}
			time.Sleep(50*time.Millisecond + time.Duration(round)*time.Millisecond)
			s.stop()
			if n := running.Load(); n != 0 || answered.Load() < 10 {
				t.Errorf("round %d: %d handlers still run after the end; %d calls were answered", round, n, answered.Load())
			}
			callers.Wait()
			link.Close()
		}
	})
}

// Wait must let in-flight requests finish, and keep new ones from reaching the handler.
func TestDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Drain
		started, finished := 0, 0
		h := d.Wrap(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			started++
			time.Sleep(time.Second)
			finished++
		}))
		serve := func() { h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)) }
		serve()
		go serve()
		synctest.Wait()
		began := time.Now()
		go func() {
			time.Sleep(time.Second / 2)
			serve()
		}()
		for range 2 {
			if d.Wait(); started != 2 || finished != 2 || time.Since(began) != time.Second {
				t.Errorf("Wait returns after %v, when %d requests of %d have finished", time.Since(began), finished, started)
			}
			serve()
		}
	})
}

// A malformed message must be reported as a refusal and not acknowledged. A handler error must close the Lane, but
// isn't reported, and neither is a truncated message.
func TestLanesWithFaults(t *testing.T) {
	withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
		pushed := 0
		s.push = func(context.Context, *wire.PushRequest) error {
			if pushed++; pushed%2 == 0 {
				return errors.New("no")
			}
			return nil
		}
		s.start(certify(t, "k", "gary", 1))
		larrys := certify(t, "k", "larry", 1)
		frame := func(size uint32, body string) string {
			return string(binary.BigEndian.AppendUint32(nil, size)) + body
		}
		for name, c := range map[string]struct {
			sent      string
			answers   int
			isRefused bool
		}{
			"nothing":                       {"", 0, false},
			"a broken length":               {"\x00\x00", 0, false},
			"a broken message":              {frame(10, "abc"), 0, false},
			"a message above the limit":     {frame(maxMessage+1, ""), 0, true},
			"a malformed message":           {frame(2, "\xff\xff"), 0, true},
			"a message that the node takes": {frame(0, ""), 1, false},
			"a second one that it refuses":  {frame(0, "") + frame(0, "") + frame(0, ""), 1, false},
			"a malformed second message":    {frame(0, "") + frame(2, "\xff\xff"), 1, true},
		} {
			pushed = 0
			raw, err := larry.Dial(garysAddress, "", time.Second)
			if err != nil {
				t.Fatal(err)
			}
			conn := tls.Client(raw, larrys.Client("gary", laneProtocol))
			if _, err := io.WriteString(conn, c.sent); err != nil {
				t.Fatal(err)
			}
			if err := conn.CloseWrite(); err != nil {
				t.Fatal(err)
			}
			answers, _ := io.ReadAll(conn)
			conn.Close()
			time.Sleep(time.Second)
			if want := strings.Repeat(string(rune(laneAck)), c.answers); string(answers) != want {
				t.Errorf("%s: the answers are %q, want %q", name, answers, want)
			}
			refused := s.takeRefused()
			if (len(refused) == 1) != c.isRefused || len(refused) > 1 || c.isRefused && !strings.HasPrefix(refused[0], "lane from larry: ") {
				t.Errorf("%s: the server refused %q, want a refusal: %v", name, refused, c.isRefused)
			}
		}
		s.stop()
	})
}

// The server must reject and report callers with an unknown cookie. If it has a handler for cookie.Retired, it must
// also report callers with a retired cookie, and tell them who replaced that cookie and when.
func TestServerRefusesStrangers(t *testing.T) {
	withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
		ring := func(secret, name string) *cookie.Ring {
			r, err := cookie.NewRing(testKeys(t, secret), credential.Identity{Cluster: "parking", Name: name, Incarnation: 1}, rand.Reader)
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		garys := ring("o", "gary")
		rotate := func(secret string) {
			former, next := garys.InUse().Fingerprint(), testKeys(t, secret)
			if err := garys.Stage(next); err != nil || !garys.Use(next.Fingerprint()) || !garys.Drop(former, cookie.Retirement{At: time.Unix(7, 0), By: "curly"}) {
				t.Fatalf("the cookie is not replaced: %v", err)
			}
		}
		rotate("k")
		for _, hasReason := range []bool{true, false} {
			if s.Protocols = nil; hasReason {
				s.Protocols = map[string]func(*tls.Conn){cookie.Retired: func(c *tls.Conn) {
					if id, err := garys.RefuseRetired(c); err == nil {
						s.Refuse("connection", id.Name, errors.New("a replaced cookie"))
					}
				}}
			}
			s.start(garys)
			for range 2 {
				for secret, want := range map[string]string{"k": "", "o": "connection from larry: ", "x": "connection from 10.0.0.1:7001: "} {
					if !hasReason && secret == "o" {
						want = ""
					}
					link := NewLink(larry, ring(secret, "larry"), "gary", garysAddress)
					err := call(t.Context(), link)
					_, laneErr := link.Lane(t.Context(), DialTimeout)
					if (err == nil) != (secret == "k") || (laneErr == nil) != (secret == "k") {
						t.Errorf("a caller with the cookie %q gets %v and %v", secret, err, laneErr)
					}
					for _, err := range []error{err, laneErr} {
						why, isTold := errors.AsType[*cookie.Retirement](err)
						if isTold != (hasReason && secret == "o") || isTold && (why.By != "curly" || !why.At.Equal(time.Unix(7, 0))) {
							t.Errorf("a caller with the cookie %q learns %v", secret, err)
						}
					}
					link.Close()
					time.Sleep(time.Second)
					refused := s.takeRefused()
					what := fmt.Sprintf("after two connections with the cookie %q (hasReason: %v)", secret, hasReason)
					switch {
					case want == "":
						if len(refused) > 0 {
							t.Errorf("%s, the server reported the refusals %q, want none", what, refused)
						}
					case len(refused) != 2:
						t.Errorf("%s, the server reported the refusals %q, want two starting with %q", what, refused, want)
					default:
						for _, got := range refused {
							if !strings.HasPrefix(got, want) {
								t.Errorf("%s, the server reported the refusal %q, want it to start with %q", what, got, want)
							}
						}
					}
				}
			}
			s.stop()
		}
	})
}

// net/http reports failed handshakes only in its error log. The server must report those that failed with a "tls:"
// error as refused connections, and must not report any other line.
func TestErrorLog(t *testing.T) {
	var s testServer
	l := errorLog{slog.New(slog.DiscardHandler), &s}
	for _, line := range []string{
		"http: TLS handshake error from 10.0.0.1:7: tls: bad certificate\n",
		"http: TLS handshake error from 10.0.0.1:7: remote error: tls: bad certificate\n",
		"http: TLS handshake error from 10.0.0.1:7: EOF\n", "http: TLS handshake error from nowhere\n", "http2: tls: anything\n", "",
	} {
		if n, err := l.Write([]byte(line)); n != len(line) || err != nil {
			t.Errorf("Write returns %d, %v for %q", n, err, line)
		}
	}
	want := []string{"connection from 10.0.0.1:7: tls: bad certificate", "connection from 10.0.0.1:7: remote error: tls: bad certificate"}
	if refused := s.takeRefused(); !slices.Equal(refused, want) {
		t.Errorf("the log refuses %q, want %q", refused, want)
	}
}

// A request without a verified certificate must not reach the handler.
func TestRequestsWithoutIdentity(t *testing.T) {
	h := withCaller(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the request reaches its handler") }))
	for _, state := range []*tls.ConnectionState{nil, {}} {
		r, w := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
		r.TLS = state
		if h.ServeHTTP(w, r); w.Code != http.StatusForbidden {
			t.Errorf("the answer has the status %d", w.Code)
		}
	}
}

// laneTimeout must apply to pauses within a message, but not to idle time between messages.
func TestSlowSenderOnLane(t *testing.T) {
	withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
		s.start(certify(t, "k", "gary", 1))
		for _, pause := range []time.Duration{laneTimeout - time.Second, laneTimeout + time.Second} {
			raw, err := larry.Dial(garysAddress, "", time.Second)
			if err != nil {
				t.Fatal(err)
			}
			conn := tls.Client(raw, certify(t, "k", "larry", 1).Client("gary", laneProtocol))
			if err := conn.Handshake(); err != nil {
				t.Fatal(err)
			}
			answers := bufio.NewReader(conn)
			for range 2 {
				time.Sleep(time.Hour)
				_, _ = io.WriteString(conn, "\x00")
				time.Sleep(pause)
				_, _ = io.WriteString(conn, "\x00\x00\x00")
				if _, err := answers.ReadByte(); (err == nil) != (pause < laneTimeout) {
					t.Errorf("after a pause of %v within a message: %v", pause, err)
				}
			}
			conn.Close()
		}
		s.stop()
	})
}
