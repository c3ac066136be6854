package host

import (
	"context"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"parking/cmd/internal/page"
	"parking/lot"
	"parking/node/testkit"
	"parking/repl"
)

// A waitingCluster's commands block until they are cancelled.
type waitingCluster struct {
	page.Cluster
	started chan struct{}
}

func (c waitingCluster) ExecOn(ctx context.Context, _, _ string) (answer string, code lot.Code) {
	close(c.started)
	<-ctx.Done()
	return context.Cause(ctx).Error(), lot.Refused
}

// Commands in flight must still get a reply when the page's server shuts down.
func TestPageAnswersWhenItEnds(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	cluster := waitingCluster{started: make(chan struct{})}
	server, address := NewPageServer(l, netip.Addr{}, cluster, page.Info{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	served := make(chan error, 1)
	go func() { served <- server.Serve(ctx) }()
	go func() {
		<-cluster.started
		cancel()
	}()
	base, key, _ := strings.Cut(address, "?key=")
	browser := testkit.BearerClient(key)
	r, err := browser.Post(base+"/command", "application/json", strings.NewReader(`{"node":"larry","line":"await members 9"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if answer, err := io.ReadAll(r.Body); err != nil || !strings.Contains(string(answer), repl.ErrLeaving.Error()) {
		t.Errorf("the command answers %s, %v", answer, err)
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}

// A page that listens on a wildcard address must have a URL that other machines can reach, but its single-use links
// (tickets) must point to loopback.
func TestPageAddress(t *testing.T) {
	for _, c := range []struct{ at, printed, local string }{
		{"0.0.0.0:4000", "10.0.0.5:4000", "127.0.0.1"},
		{"[::]:4000", "10.0.0.5:4000", "127.0.0.1"},
		{"127.0.0.1:4001", "127.0.0.1:4001", "127.0.0.1"},
		{"[::1]:4000", "[::1]:4000", "::1"},
		{"10.0.0.6:4000", "10.0.0.6:4000", "10.0.0.6"},
	} {
		l := addrListener{addr: net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.at))}
		s, got := NewPageServer(l, netip.MustParseAddr("10.0.0.5"), nil, page.Info{})
		if !strings.HasPrefix(got, "http://"+c.printed+"/ui?key=") || s.LocalIP.String() != c.local {
			t.Errorf("at %s, the page's address is %s, and tickets lead to %s", c.at, got, s.LocalIP)
		}
	}
}

type addrListener struct {
	net.Listener
	addr net.Addr
}

func (l addrListener) Addr() net.Addr { return l.addr }
