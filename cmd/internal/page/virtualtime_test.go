package page

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// withTimeLimit calls f in virtual time, with a page whose server uses limit as its read and write timeout.
func withTimeLimit(t *testing.T, limit time.Duration, f func(*testing.T, *testPage)) {
	synctest.Test(t, func(t *testing.T) {
		l := &pipeListener{conns: make(chan net.Conn)}
		p := newTestPage(t, func(s *httptest.Server) {
			l.Listener, s.Listener = s.Listener, l
			s.Config.ReadTimeout, s.Config.WriteTimeout = limit, limit
		})
		p.http.Client().Transport.(*http.Transport).DialContext = l.dial
		f(t, p)
	})
}

// A pipeListener accepts in-memory connections, because a goroutine blocked on a real socket stops virtual time.
type pipeListener struct {
	net.Listener // used only for its address
	conns        chan net.Conn
	closing      sync.Once
}

func (l *pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l.conns <- server
	return client, nil
}

func (l *pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-l.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l *pipeListener) Close() error {
	l.closing.Do(func() { close(l.conns) })
	return l.Listener.Close()
}
