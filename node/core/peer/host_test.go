package peer

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/credential"
	"parking/node/lab/simnet"
)

// A testHost is larry's simulated host, with an optional delay before each dial.
type testHost struct {
	*simnet.Host
	delay time.Duration
}

func (h *testHost) Dial(addr, _ string, timeout time.Duration) (net.Conn, error) {
	time.Sleep(h.delay)
	return h.DialTimeout(addr, timeout)
}

// A testServer serves gary's RPCs and lanes. Replace its handlers only while it is stopped.
type testServer struct {
	wireconnect.UnimplementedPeerHandler
	Handlers
	t       *testing.T
	network *simnet.Network
	host    *simnet.Host
	digest  func(ctx context.Context) error                // handles Digest calls
	push    func(context.Context, *wire.PushRequest) error // handles lane messages
	stop    func()                                         // stops the server and waits for Serve to return

	mu      sync.Mutex
	refused []string // one line per call to Refuse
}

func (s *testServer) Receive(ctx context.Context, m *wire.PushRequest) error { return s.push(ctx, m) }

func (s *testServer) Refuse(what, from string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused = append(s.refused, what+" from "+from+": "+err.Error())
}

func (s *testServer) takeRefused() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := s.refused
	s.refused = nil
	return all
}

func (s *testServer) Digest(ctx context.Context, _ *wire.DigestRequest) (*wire.DigestReply, error) {
	return &wire.DigestReply{}, s.digest(ctx)
}

// start runs the server at garysAddress until s.stop is called.
func (s *testServer) start(creds Credentials) {
	s.t.Helper()
	h, err := s.network.Host("10.0.0.2", 7001)
	if err != nil {
		s.t.Fatal(err)
	}
	s.host = h
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() {
		served <- Serve(ctx, h.Mux(ctx), creds, s.Handlers, slog.New(slog.DiscardHandler))
	}()
	s.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-served; err != nil {
			s.t.Errorf("Serve returns %v", err)
		}
		_ = h.Shutdown()
	})
}

func testKeys(t *testing.T, secret string) *credential.Keys {
	t.Helper()
	keys, err := credential.FromSecret([]byte(strings.Repeat(secret, credential.SecretSize)))
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func certify(t *testing.T, secret, name string, incarnation uint64) *credential.Certificate {
	t.Helper()
	c, err := testKeys(t, secret).Certify(credential.Identity{Cluster: "parking", Name: name, Incarnation: incarnation}, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// withServer runs f in virtual time with an unstarted server and a host that can dial it.
func withServer(t *testing.T, f func(t *testing.T, s *testServer, larry *testHost)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, time.Millisecond)
		h, err := network.Host("10.0.0.1", 7001)
		if err != nil {
			t.Fatal(err)
		}
		s := &testServer{t: t, network: network, digest: func(context.Context) error { return nil }, stop: func() {}}
		s.push = func(context.Context, *wire.PushRequest) error { return nil }
		s.Handlers = Handlers{
			Calls:    s,
			Pushes:   s,
			Refusals: s,
		}
		defer func() { s.stop() }() // must run even after t.Fatal, because synctest waits for every goroutine
		f(t, s, &testHost{Host: h})
	})
}

const garysAddress = "10.0.0.2:7001"

func call(ctx context.Context, l *Link) error {
	_, err := l.Digest(ctx, &wire.DigestRequest{})
	return err
}

func (s *testServer) countOpen(larry *testHost) int {
	return s.network.Open()[[2]string{larry.Addr(), garysAddress}]
}

// Each time its peer restarts, a link must report refused connections while the peer is down, and then reach the new
// process. Close must drop every connection and lane.
func TestLinkReconnects(t *testing.T) {
	withServer(t, func(t *testing.T, s *testServer, larry *testHost) {
		link := NewLink(larry, certify(t, "k", "larry", 1), "gary", garysAddress)
		if p := link.Peer(); p != (credential.Identity{}) || link.Addr() != garysAddress {
			t.Errorf("before the first call, the link leads to %v at %s", p, link.Addr())
		}
		for incarnation := range uint64(4) {
			if err := call(t.Context(), link); !errors.Is(err, ErrDial) || !link.RefusesConnections() {
				t.Errorf("without a process, a call gets %v, and the address refuses connections: %v", err, link.RefusesConnections())
			}
			if _, err := link.Lane(t.Context(), DialTimeout); !errors.Is(err, ErrDial) {
				t.Errorf("without a process, a lane gets %v", err)
			}
			s.start(certify(t, "k", "gary", incarnation))
			for range 3 {
				if err := call(t.Context(), link); err != nil {
					t.Error(err)
				}
			}
			if p := link.Peer(); p.Name != "gary" || p.Incarnation != incarnation || link.RefusesConnections() {
				t.Errorf("the link leads to %v, want incarnation %d; it refuses connections: %v", p, incarnation, link.RefusesConnections())
			}
			time.Sleep(time.Second)
			if n := s.countOpen(larry); n != 1 {
				t.Errorf("%d connections are open, want 1 for all calls", n)
			}
			s.stop()
			time.Sleep(time.Second) // let the link notice the shutdown
		}
		s.start(certify(t, "k", "gary", 9))
		ctx, cancel := context.WithCancel(t.Context())
		lane, err := link.Lane(ctx, DialTimeout)
		if err != nil {
			t.Fatal(err)
		}
		cancel()
		time.Sleep(time.Second)
		if err := lane.Carry(&wire.PushRequest{}, time.Second); err == nil || s.countOpen(larry) != 0 {
			t.Errorf("a lane is open after the end of its context: %v", err)
		}
		if lane, err = link.Lane(t.Context(), DialTimeout); err != nil || call(t.Context(), link) != nil {
			t.Fatal(err)
		}
		for range 2 {
			link.Close()
			if err := call(t.Context(), link); !errors.Is(err, ErrDial) {
				t.Errorf("a call on a closed link: %v", err)
			}
			if _, err := link.Lane(t.Context(), DialTimeout); !errors.Is(err, ErrDial) {
				t.Errorf("a lane on a closed link: %v", err)
			}
		}
		if err := lane.Carry(&wire.PushRequest{}, time.Second); err == nil || s.countOpen(larry) != 0 {
			t.Errorf("a closed link has %d connections, and a lane that carries a message: %v", s.countOpen(larry), err)
		}
		s.stop()
		time.Sleep(time.Minute)
	})
}
