//go:build long

package e2e

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/testkit"
	"parking/repl"
	"parking/repl/lab/process"
)

// A pageNode is a real node that serves a live page.
type pageNode struct {
	nodeView
	*process.Node
	address string // of the page, with its key
}

// mustRun runs a command on the node until it succeeds. On a busy machine, another node may not answer in time, or a
// gate may be on its way to another node. Then the answer has the code unreachable or unknown, and mustRun tries
// again. For any other error, the test fails.
func (n *pageNode) mustRun(line string) {
	n.t.Helper()
	mayBeDone := false
	for end := time.Now().Add(testkit.Patience); ; time.Sleep(20 * time.Millisecond) {
		outcome := n.outcome(line)
		switch lot.Code(outcome) {
		case "ok":
			return
		case lot.Present, lot.Absent:
			if mayBeDone { // an earlier request has moved the vehicle, but its answer came too late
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

// mustReach runs a command that injects or removes faults, until it has reached all nodes. On a busy machine, a node
// may not answer in time. Then the command succeeds with a warning, and the fault is in force on some nodes only.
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

// startPageNodes starts nodes with the given --ledger. They share a lot with four spaces.
func startPageNodes(t testing.TB, ledger string, names ...string) (all []*pageNode) {
	t.Helper()
	start := openPageGroup(t, ledger)
	for _, name := range names { // one after the other, so that their order on the page is known
		all = append(all, start(name))
	}
	return all
}

// openPageGroup returns a function that starts a node. All nodes that it starts have the given --ledger, and share a lot
// with four spaces.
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

// A pageTest is a cluster of three nodes, and two live pages.
type pageTest struct {
	t                  *testing.T
	larry, gary, harry *pageNode
	tabs               []*tab // larry's page and gary's page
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

// step runs a part of the test. If it fails, the test ends, because later parts need the state that it leaves.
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

// A moment has what a page showed when this agreed with the nodes' answers. testHistory goes back to it later.
type moment struct {
	tab      *tab
	position float64 // of the latest event, on the page's time scale
	nodes    map[string]shownNode
}

// A shownNode is what a page shows about a node.
type shownNode struct {
	Name     string
	State    string
	IsDead   bool
	Gates    []int
	Digest   string
	Count    string   // how many vehicles are in its lot, in words
	Vehicles []string // the plates in its lot
	Marked   []string // the plates that the page marks, because not all nodes have them
}

// moment returns what the page shows about each node at its latest event.
func (p *tab) moment() moment {
	p.t.Helper()
	now := evaluate[struct {
		Position float64
		Nodes    []shownNode
	}](p, "observer.moment()")
	return moment{p, now.Position, byName(now.Nodes)}
}

// nodes returns what the page shows about each node.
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

// awaitLots waits until each page shows the given plates for each node, and the digest that the node itself answers.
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
	for n := range want { // asks the nodes last, because the pages also show the command for it
		var own readAnswer
		if err := n.ask("read", &own); err != nil { // with the ledger raft, a node without a leader cannot answer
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

// everywhere returns the same plates for all nodes.
func (c *pageTest) everywhere(plates string) map[*pageNode]string {
	return map[*pageNode]string{c.larry: plates, c.gary: plates, c.harry: plates}
}
