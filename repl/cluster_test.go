package repl

import (
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"parking/lot"
	"parking/node"
	"parking/node/lab/simnet"
	"parking/node/nodetest"
	"parking/node/nodetest/machine"
)

func TestMain(m *testing.M) {
	time.Local = time.UTC
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) { os.Exit(code) }))
}

// A testCluster runs real nodes on an in-memory network, in virtual time, so sleeps and timeouts cost almost nothing.
// To write a test, call withCluster, add nodes with start, and type commands at the terminals it returns.
// rebalance_test.go is a good one to copy. If canned results from the node will do, use a fakeNode instead.
type testCluster struct {
	*machine.Machine
	t *testing.T
}

// withCluster marks the test as parallel and calls f with an empty cluster inside a synctest bubble, whose clock starts
// at 2000-01-01 00:00 UTC. It stops all nodes when f returns. A leaked goroutine fails the test.
func withCluster(t *testing.T, f func(t *testing.T, l *testCluster)) {
	t.Helper()
	t.Parallel()
	withLoneCluster(t, f)
}

// withLoneCluster is like withCluster, but doesn't call t.Parallel.
func withLoneCluster(t *testing.T, f func(t *testing.T, l *testCluster)) {
	t.Helper()
	nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) { f(t, &testCluster{c.Machine(), t}) })
}

// A terminal runs commands on one node, like a user at its prompt. Commands that the prompt handles itself, such as
// "save" and "source", need a Shell on top of the Engine.
type terminal struct {
	*Engine
	node  node.Internals
	t     *testing.T
	opt   Options
	host  *simnet.Host
	crash func() // drops the node off the network without warning, like kill -9
}

// newUnstartedNode returns a node called larry that is never run, and so never becomes ready.
func newUnstartedNode(t *testing.T) node.Internals {
	t.Helper()
	p := machine.New(t).Add("larry", 7001)
	t.Cleanup(func() { _ = p.Host.Shutdown() })
	p.Config.Page = pageURL
	p.Build()
	return p.Internals
}

// start adds a node and returns its terminal once the node is ready. The optional functions adjust its Config first.
// Other nodes may not have noticed it yet; to be sure, run "await members N" on them.
func (l *testCluster) start(name string, change ...func(*node.Config)) *terminal {
	l.t.Helper()
	p := l.Add(name, l.NextPort())
	p.Config.Gossip = 20 * time.Millisecond
	p.Config.History = nil
	p.Config.Page = pageURL
	for _, c := range change {
		c(&p.Config)
	}
	p.Start()
	return &terminal{Engine: &Engine{Node: p.Internals}, node: p.Internals, t: l.t, opt: Options{Format: Table}, host: p.Host, crash: p.Die}
}

// pageURL makes up the address of a live page, for "ui" to print.
func pageURL() string { return "http://127.0.0.1:4000/ui?key=K" }

func (a *terminal) json() *terminal {
	b := *a
	b.opt.Format = JSON
	return &b
}

// exec runs a command line. out is its answer, and remarks holds the warnings and notes printed alongside.
func (a *terminal) exec(line string) (out, remarks string, err error) {
	var o, r strings.Builder
	err = a.Exec(a.t.Context(), Parse(line), a.opt, &o, &r)
	return o.String(), r.String(), err
}

// mustExec is like exec, but returns only the answer, and stops the test on an error.
func (a *terminal) mustExec(line string) string {
	a.t.Helper()
	out, _, err := a.exec(line)
	if err != nil {
		a.t.Fatalf("running %q on %s: unexpected error: %v", line, a.node.Name(), err)
	}
	return out
}

// mustFail fails the test unless line returns an error with exactly this code and text, prints no answer and leaves the
// lot unchanged.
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

func checkEqual(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n%s\nwant:\n%s", what, got, want)
	}
}

// waitForMinute sleeps until the next whole minute of virtual time, which makes timestamps in the output predictable.
func waitForMinute() { time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute))) }
