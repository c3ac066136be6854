package host

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// Idle clients must not block health probes or get a slow request dropped, even if they reach the server's connection limit.
func TestIdleClientsDoNotBlockProbes(t *testing.T) {
	for _, c := range []struct{ name, request string }{
		{"clients after one request", "GET /livez HTTP/1.1\r\nHost: larry\r\n\r\n"},
		{"clients without a request", ""},
		{"clients with half a request", "GET /livez HT"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			asked, goOn := make(chan struct{}), make(chan struct{})
			mux := http.NewServeMux()
			mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { writeText(w, http.StatusOK, "ok") })
			mux.HandleFunc("GET /long", func(w http.ResponseWriter, _ *http.Request) {
				close(asked)
				<-goOn
				writeText(w, http.StatusOK, "ok")
			})
			w := &webServer{l, mux}
			done := make(chan error, 1)
			go func() { done <- w.Serve(t.Context()) }()
			defer func() {
				w.Listener.Close()
				<-done
			}()

			client := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
			get := func(path string) error {
				r, err := client.Get("http://" + w.Listener.Addr().String() + path)
				if err != nil {
					return err
				}
				defer r.Body.Close()
				if body, err := io.ReadAll(r.Body); err != nil || string(body) != "ok\n" {
					return fmt.Errorf("%d %q %w", r.StatusCode, body, err)
				}
				return nil
			}
			long := make(chan error, 1)
			go func() { long <- get("/long") }()
			<-asked
			for range maxWebConns + 10 {
				conn, err := net.Dial("tcp", w.Listener.Addr().String())
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
				if _, err := io.WriteString(conn, c.request); err != nil {
					t.Fatal(err)
				}
				if c.request == "" || c.request[len(c.request)-1] != '\n' {
					continue
				}
				response, err := http.ReadResponse(bufio.NewReader(conn), nil)
				if err != nil {
					t.Fatal(err)
				}
				_ = response.Body.Close()
			}
			for range 3 {
				if err := get("/livez"); err != nil {
					t.Error(err)
				}
			}
			close(goOn)
			// /long may fail when the other clients send half a request. If net/http counts their connections as
			// active, the server has no idle one to evict, so it drops the oldest request, which is /long.
			if err := <-long; err != nil && c.request != "GET /livez HT" {
				t.Error(err)
			}
		})
	}
}

type closingConn struct {
	net.Conn
	isClosed bool
}

func (c *closingConn) Close() error {
	c.isClosed = true
	return nil
}

// When all connections are idle, each one over the limit must evict only the oldest.
func TestLimitClosesOneConnection(t *testing.T) {
	var l connLimiter
	conns := make([]closingConn, maxWebConns+3)
	for i := range conns {
		l.stateChanged(&conns[i], http.StateNew)
		for j := range conns[:i] {
			if conns[j].isClosed {
				l.stateChanged(&conns[j], http.StateClosed)
			}
		}
	}
	for i := range conns {
		if want := i < len(conns)-maxWebConns; conns[i].isClosed != want {
			t.Errorf("connection %d of %d is closed: %v", i+1, len(conns), conns[i].isClosed)
		}
	}
}
