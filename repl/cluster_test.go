package repl

import (
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"parking/lot"
	"parking/node"
	"parking/node/lab/simcluster"
	"parking/node/lab/simnet"
)

func TestMain(m *testing.M) {
	time.Local = time.UTC
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) { os.Exit(code) }))
}

// testCluster is a cluster of real nodes in virtual time, on a network in memory.
type testCluster struct {
	*simcluster.Cluster
	t    *testing.T
	port int // of the latest node

	mu  sync.Mutex
	dir []node.Neighbour
}

// withCluster runs f in virtual time, and then ends all nodes.
func withCluster(t *testing.T, f func(t *testing.T, l *testCluster)) {
	t.Helper()
	t.Parallel()
	withLoneCluster(t, f)
}

// withLoneCluster is withCluster for a test that must not run beside others.
func withLoneCluster(t *testing.T, f func(t *testing.T, l *testCluster)) {
	t.Helper()
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) { f(t, &testCluster{Cluster: c, t: t, port: 7000}) })
}

// directory is a node.Directory with all nodes that the cluster has started.
type directory struct{ l *testCluster }

func (directory) Publish(string, uint64) error { return nil }

func (d directory) Neighbours() ([]node.Neighbour, error) {
	d.l.mu.Lock()
	defer d.l.mu.Unlock()
	return slices.Clone(d.l.dir), nil
}

func (directory) Accept(_, _ []string) error { return nil }

// terminal runs lines on the engine of one node.
type terminal struct {
	*Engine
	node  *node.Node
	t     *testing.T
	opt   Options
	host  *simnet.Host
	crash func() // disconnects the node at once, as kill -9 does
}

// newUnstartedNode returns a node that does not run.
func newUnstartedNode(t *testing.T) *node.Node {
	t.Helper()
	cfg, host := simcluster.Config(t, simnet.New(1, time.Millisecond), "larry", 7001)
	t.Cleanup(func() { _ = host.Shutdown() })
	return newNode(t, cfg)
}

// start starts a node, and returns its terminal when the node is ready.
func (l *testCluster) start(name string, change ...func(*node.Config)) *terminal {
	l.t.Helper()
	l.port++
	cfg, host := simcluster.Config(l.t, l.Net, name, l.port)
	cfg.Directory, cfg.Gossip = directory{l}, 20*time.Millisecond
	for _, c := range change {
		c(&cfg)
	}
	n := newNode(l.t, cfg)
	stop, _ := l.Launch(n)
	l.AwaitReady(n)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dir = append(l.dir, node.Neighbour{Name: name, Addr: n.Addr()})
	return &terminal{
		Engine: &Engine{Node: n}, node: n, t: l.t, opt: Options{Format: Table}, host: host,
		crash: func() { _ = host.Shutdown(); stop() },
	}
}

// newNode returns a node that claims to have a live page.
func newNode(t *testing.T, cfg node.Config) *node.Node {
	t.Helper()
	cfg.Page = func() string { return "http://127.0.0.1:4000/ui?key=K" }
	n, err := node.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// json returns a terminal for JSON answers on the same node.
func (a *terminal) json() *terminal {
	b := *a
	b.opt.Format = JSON
	return &b
}

// exec runs a line and returns its output.
func (a *terminal) exec(line string) (out, remarks string, err error) {
	var o, r strings.Builder
	err = a.Exec(a.t.Context(), Parse(line), a.opt, &o, &r)
	return o.String(), r.String(), err
}

// mustExec runs a line that must succeed, and returns its answer.
func (a *terminal) mustExec(line string) string {
	a.t.Helper()
	out, _, err := a.exec(line)
	if err != nil {
		a.t.Fatalf("running %q on %s: unexpected error: %v", line, a.node.Name(), err)
	}
	return out
}

// mustFail runs a line. The line must fail with the given code and text, and must not change the lot.
func (a *terminal) mustFail(line string, code lot.Code, text string) {
	a.t.Helper()
	before := a.node.Digest()
	out, _, err := a.exec(line)
	switch {
	case err == nil:
		a.t.Errorf("%s: no error, but %q", line, out)
		return
	case err.Error() != text:
		a.t.Errorf("%s: the error is\n  %s\nwant\n  %s", line, err, text)
	case lot.CodeOf(err) != code:
		a.t.Errorf("%s: the code is %s, want %s", line, lot.CodeOf(err), code)
	}
	if out != "" {
		a.t.Errorf("%s: failed and answered %q", line, out)
	}
	if a.node.Digest() != before {
		a.t.Errorf("%s: failed and changed the lot", line)
	}
}

// checkEqual reports an error if two texts differ.
func checkEqual(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n%s\nwant:\n%s", what, got, want)
	}
}

// waitForMinute waits for the next full minute, so that tests know the times in answers.
func waitForMinute() { time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute))) }
