package host

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/lot"
	"parking/repl"
	"parking/repl/page"
	"parking/repl/settings"
)

// A waitingCluster runs commands that end only when somebody cancels them.
type waitingCluster struct {
	page.Cluster
	started chan struct{}
}

func (c waitingCluster) ExecOn(ctx context.Context, _, _ string) (answer string, code lot.Code) {
	close(c.started)
	<-ctx.Done()
	return context.Cause(ctx).Error(), lot.Refused
}

// When a page ends, its users get an answer to the commands that still run.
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
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	browser := &http.Client{Jar: jar}
	entered, err := browser.Get(address)
	if err != nil {
		t.Fatal(err)
	}
	defer entered.Body.Close()
	base, _, _ := strings.Cut(address, "?")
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

// If the page listens on all addresses of the host, the printed address is one that other machines can reach.
func TestPageAddress(t *testing.T) {
	for at, want := range map[string]string{
		"0.0.0.0:4000": "http://10.0.0.5:4000/ui?key=", "[::]:4000": "http://10.0.0.5:4000/ui?key=",
		"127.0.0.1:4001": "http://127.0.0.1:4001/ui?key=", "[::1]:4000": "http://[::1]:4000/ui?key=",
	} {
		l := addrListener{addr: net.TCPAddrFromAddrPort(netip.MustParseAddrPort(at))}
		if _, got := NewPageServer(l, netip.MustParseAddr("10.0.0.5"), nil, page.Info{}); !strings.HasPrefix(got, want) {
			t.Errorf("at %s, the page's address is %s", at, got)
		}
	}
}

// An addrListener only has an address.
type addrListener struct {
	net.Listener
	addr net.Addr
}

func (l addrListener) Addr() net.Addr { return l.addr }

// All users of the host can see the command line of a browser. So the browser opens a file that only its user can read,
// and the file has the address with the key.
func TestRedirectFileIsPrivate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "run")
	address := (&url.URL{Scheme: "http", Host: "127.0.0.1:4000", Path: "/ui", RawQuery: "key=K&x=1"}).String()
	path, err := writeRedirect(settings.Env{"PARKING_RUNTIME_DIR=" + dir}, address)
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%s: %v, %v", path, info.Mode(), err)
	}
	if b, err := os.ReadFile(path); err != nil || !strings.Contains(string(b), `url=http://127.0.0.1:4000/ui?key=K&amp;x=1"`) {
		t.Errorf("%s contains %s, %v", path, b, err)
	}
}
