//go:build long

package e2e

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"parking/cmd/internal/process"
	"parking/lot"
	"parking/node/testkit"
	"parking/repl"
)

type pageNode struct {
	nodeView
	*process.Node
	address string // the page's URL, including its access key
}

// mustRun runs a command, and fails the test unless it succeeds. On a busy machine a peer may time out or a gate may be
// moving, so "unreachable" and "unknown" errors are retried for up to testkit.Patience.
func (n *pageNode) mustRun(line string) {
	n.t.Helper()
	mayBeDone := false
	for end := time.Now().Add(testkit.Patience); ; time.Sleep(20 * time.Millisecond) {
		outcome := n.outcome(line)
		switch lot.Code(outcome) {
		case "ok":
			return
		case lot.Present, lot.Absent:
			if mayBeDone { // an earlier attempt took effect, but its answer came too late
				return
			}
		case lot.Unreachable, lot.Unknown:
			mayBeDone = mayBeDone || lot.Code(outcome) == lot.Unknown
			if time.Now().Before(end) {
				continue
			}
		}
		n.t.Fatalf("running %q on %s: got error code %q, want success", line, n.Name, outcome)
	}
}

// mustReach repeats a fault command until it reaches every node. On a busy machine a node may time out, in which case
// the command succeeds with a warning but is only partly applied.
func (n *pageNode) mustReach(line string) {
	n.t.Helper()
	for end := time.Now().Add(testkit.Patience); ; time.Sleep(20 * time.Millisecond) {
		var warnings strings.Builder
		ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
		err := n.Client.Exec(ctx, repl.Parse(line), repl.Options{Format: repl.JSON}, io.Discard, &warnings)
		cancel()
		if err == nil && warnings.Len() == 0 {
			return
		}
		if time.Now().After(end) {
			n.t.Fatalf("running %q on %s: still got error %v and warnings %q after retrying for %v, want neither",
				line, n.Name, err, warnings.String(), testkit.Patience)
		}
		n.t.Logf("%s> %s: %v %s", n.Name, line, err, warnings.String())
	}
}

func startPageNodes(t testing.TB, ledger string, names ...string) (all []*pageNode) {
	t.Helper()
	start := openPageGroup(t, ledger)
	for _, name := range names { // one at a time, so the page lists them in this order
		all = append(all, start(name))
	}
	return all
}

// openPageGroup returns a function that starts one node per call, all in the same cluster.
func openPageGroup(t testing.TB, ledger string) (start func(name string) *pageNode) {
	t.Helper()
	group, err := process.Open(process.Config{Exe: parking, Env: testkit.Env(t), Temp: "/tmp"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := group.Close(context.Background(), testkit.Patience); err != nil {
			t.Error(err)
		}
	})
	return func(name string) *pageNode {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), testkit.Patience)
		defer cancel()
		started, err := group.Start(ctx, []string{name}, []string{"--ledger", ledger, "--spaces", "4", "--ui", "127.0.0.1:0"})
		if err != nil {
			t.Fatal(err)
		}
		n := &pageNode{Node: started[0]}
		n.nodeView = nodeView{t, name, func(line string, out io.Writer) error {
			ctx, cancel := context.WithTimeout(context.Background(), testkit.Patience)
			defer cancel()
			return n.Client.Exec(ctx, repl.Parse(line), repl.Options{Format: repl.JSON}, out, io.Discard)
		}}
		var text strings.Builder
		if err := n.Client.Exec(ctx, repl.Parse("ui"), repl.Options{Format: repl.Table}, &text, io.Discard); err != nil {
			t.Fatal(err)
		}
		n.address = strings.TrimSpace(text.String())
		return n
	}
}

type pageTest struct {
	t                  *testing.T
	larry, gary, harry *pageNode
	tabs               []*tab // the pages served by larry and gary
	moments            []moment
}

func newPageTest(t *testing.T, ledger string) *pageTest {
	browser := startBrowser(t)
	nodes := startPageNodes(t, ledger, "larry", "gary", "harry")
	c := &pageTest{t: t, larry: nodes[0], gary: nodes[1], harry: nodes[2]}
	for _, n := range nodes[:2] {
		c.tabs = append(c.tabs, openTab(t, browser, n))
	}
	return c
}

func (c *pageTest) nodes() []*pageNode { return []*pageNode{c.larry, c.gary, c.harry} }

// step runs play as a subtest. A failure stops the whole test, since each step builds on the last.
func (c *pageTest) step(name string, play func()) {
	c.t.Helper()
	if !c.t.Run(name, func(t *testing.T) {
		for _, n := range c.nodes() {
			n.t = t
		}
		for _, p := range c.tabs {
			p.t = t
		}
		play()
	}) {
		c.t.FailNow()
	}
}

// A moment records what a page showed at one point, so that testHistory can rewind to it and compare.
type moment struct {
	tab      *tab
	position float64 // timeline position of the latest event
	nodes    map[string]shownNode
}

type shownNode struct {
	Name     string
	State    string
	IsDead   bool
	Gates    []int
	Digest   string
	Count    string // such as "6 vehicles in 4 spaces"
	Vehicles []string
	Marked   []string // plates highlighted because some nodes don't have them
}

func (p *tab) moment() moment {
	p.t.Helper()
	now := evaluate[struct {
		Position float64
		Nodes    []shownNode
	}](p, "observer.moment()")
	return moment{p, now.Position, byName(now.Nodes)}
}

func (p *tab) nodes() map[string]shownNode {
	p.t.Helper()
	return byName(evaluate[[]shownNode](p, "observer.nodes()"))
}

func byName(nodes []shownNode) map[string]shownNode {
	all := make(map[string]shownNode)
	for _, n := range nodes {
		all[n.Name] = n
	}
	return all
}

// awaitLots waits until every page shows each node with the wanted plates and the node's actual digest. It then appends
// a snapshot of each page to c.moments.
func (c *pageTest) awaitLots(want map[*pageNode]string) {
	c.larry.t.Helper()
	var problem string
	if testkit.Poll(testkit.Patience, func() bool { problem = c.compareLots(want); return problem == "" }) {
		return
	}
	for n := range want {
		var own readAnswer
		err := n.ask("read", &own)
		problem += fmt.Sprintf("\n%s itself has %+v, %v", n.Name, own.Vehicles, err)
	}
	c.larry.t.Fatalf("after %v %s", testkit.Patience, problem)
}

func (c *pageTest) compareLots(want map[*pageNode]string) (problem string) {
	var now []moment
	for _, p := range c.tabs {
		m := p.moment()
		now = append(now, m)
		for n, plates := range want {
			if got := strings.Join(m.nodes[n.Name].Vehicles, ", "); got != plates {
				return fmt.Sprintf("the page of %s shows %s at %s, want %s", p.server, got, n.Name, plates)
			}
		}
	}
	for n := range want { // query the nodes after taking the snapshots, since "read" itself shows up on the pages
		var own readAnswer
		if err := n.ask("read", &own); err != nil { // not fatal, since under Raft reads fail while there is no leader
			return fmt.Sprintf("%s> read: %v", n.Name, err)
		}
		for _, m := range now {
			if got := m.nodes[n.Name].Digest; len(got) != 8 || !strings.HasPrefix(own.Digest, got) {
				return fmt.Sprintf("the page of %s shows the digest %s at %s, which has %s", m.tab.server, got, n.Name, own.Digest)
			}
		}
	}
	c.moments = append(c.moments, now...)
	return ""
}

func (c *pageTest) everywhere(plates string) map[*pageNode]string {
	return map[*pageNode]string{c.larry: plates, c.gary: plates, c.harry: plates}
}
