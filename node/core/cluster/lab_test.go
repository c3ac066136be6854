package cluster

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/credential"
	"parking/node/core/peer"
	"parking/node/event"
	"parking/node/lab/simnet"
	"parking/node/member"
	"parking/node/wait"
)

// A lab runs larry's Links against fake peers on a simulated network. The test controls which members larry sees and
// how the peers respond.
type lab struct {
	*Links
	t       *testing.T
	agent   *agent
	network *simnet.Network
	keys    *credential.Keys
	ctx     context.Context
}

// A process is a fake peer that serves the RPCs made by Links.
type process struct {
	wireconnect.UnimplementedPeerHandler
	host *simnet.Host
	stop func() // stops the server and waits for it to exit

	mu       sync.Mutex
	streams  int           // Hold streams currently open; Links uses them to detect crashes
	opened   int           // Hold streams ever opened
	conflict string        // if set, Hold fails with this message
	digests  int           // Digest calls received
	delay    time.Duration // how long Digest takes
}

func (p *process) set(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *process) Hold(ctx context.Context, _ *wire.HoldRequest, s wireconnect.PeerHoldServerStream) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conflict != "" {
		return connect.NewError(connect.CodeAlreadyExists, p.conflict)
	}
	p.streams++
	p.opened++
	p.mu.Unlock()
	err := s.Send(&wire.HoldReply{})
	<-ctx.Done()
	p.mu.Lock()
	p.streams--
	return err
}

func (p *process) Digest(ctx context.Context, _ *wire.DigestRequest) (*wire.DigestReply, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.digests++
	p.mu.Unlock()
	wait.For(ctx, p.delay)
	p.mu.Lock()
	return &wire.DigestReply{}, nil
}

type dialer struct{ *simnet.Host }

func (d dialer) Dial(addr, name string, timeout time.Duration) (net.Conn, error) {
	return d.DialAddressTimeout(member.Address{Addr: addr, Name: name}, timeout)
}

// inLab runs f in virtual time. Initially larry sees only itself.
func inLab(t *testing.T, f func(l *lab)) {
	synctest.Test(t, func(t *testing.T) {
		keys, err := credential.FromSecret([]byte(strings.Repeat("k", credential.SecretSize)))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		l := &lab{t: t, network: simnet.New(1, time.Millisecond), keys: keys, ctx: ctx}
		host, err := l.network.Host("10.0.0.1", 7000)
		if err != nil {
			t.Fatal(err)
		}
		self := lot.Host{Node: "larry", Incarnation: 1}
		l.agent = &agent{changes: make(chan struct{}, 1), deaths: make(chan member.Death, 8)}
		l.agent.list("larry.1 alive")
		view := NewView(self, event.NewBus(self))
		view.Open(l.agent)
		certificate := l.certify("larry", 1)
		l.Links = NewLinks(dialer{host}, certificate, view, slog.New(slog.DiscardHandler))
		go view.Run(ctx, func() { l.Sync() })
		f(l)
		cancel()
		l.Close()
		time.Sleep(time.Minute) // let idle connections time out
	})
}

func (l *lab) certify(name string, incarnation uint64) peer.Credentials {
	c, err := l.keys.Certify(credential.Identity{Cluster: "parking", Name: name, Incarnation: incarnation}, rand.Reader)
	if err != nil {
		l.t.Fatal(err)
	}
	return c
}

// start runs a fake peer. The last argument is the final octet of its IP address.
func (l *lab) start(name string, incarnation, at uint64) *process {
	l.t.Helper()
	host, err := l.network.Host(fmt.Sprintf("10.0.0.%d", at), 7000)
	if err != nil {
		l.t.Fatal(err)
	}
	p := &process{host: host}
	ctx, cancel := context.WithCancel(l.t.Context())
	served := make(chan error, 1)
	go func() {
		served <- peer.Serve(ctx, host.Mux(ctx), l.certify(name, incarnation), peer.Handlers{Calls: p}, slog.New(slog.DiscardHandler))
	}()
	p.stop = sync.OnceFunc(func() {
		_ = host.Shutdown()
		cancel()
		<-served
	})
	l.t.Cleanup(p.stop)
	return p
}

// sees makes Serf list larry and the given members, and waits for the links to react.
func (l *lab) sees(members ...string) {
	all := append([]string{"larry.1 alive"}, members...)
	slices.Sort(all)
	l.agent.list(all...)
	l.view.Refresh()
	l.sleep(100 * time.Millisecond)
}

func (l *lab) sleep(d time.Duration) {
	synctest.Sleep(d)
}

func (l *lab) wantView(what, want string) {
	l.t.Helper()
	if got := show(l.view.All()); got != want {
		l.t.Errorf("%s: larry sees %s, want %s", what, got, want)
	}
}

func (l *lab) wantStreams(what string, p *process, want int) {
	l.t.Helper()
	p.set(func() {
		if p.streams != want {
			l.t.Errorf("%s: %d streams are open, want %d", what, p.streams, want)
		}
	})
}
