package story

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

// A cluster is a fake that writes histories as real nodes would. Its simulated clock advances by a second before each step.
type cluster struct {
	t       testing.TB
	ledger  string
	now     time.Time
	archive *history.Dir
	nodes   []*fakeNode // including exited ones
	faults  uint64      // faults injected so far
}

type fakeNode struct {
	*cluster
	host       lot.Host
	log        *history.Log
	late       time.Duration // how far its clock is behind
	from, last time.Time     // when it started and was last alive
	hasEnded   bool
	side       int // its side of the partition; changes spread only within a side
	changes    uint64
	seen       map[lot.Host]uint64
}

func newCluster(t testing.TB) *cluster {
	return &cluster{t: t, ledger: "crdt", now: time.Date(2026, 3, 1, 8, 30, 0, 0, time.UTC), archive: history.NewDir(t.TempDir(), "test")}
}

// start adds a node. The first node records the lot's settings and runs all gates.
func (c *cluster) start(name string, late time.Duration, spaces int) *fakeNode {
	c.now = c.now.Add(time.Second)
	n := &fakeNode{cluster: c, host: lot.Host{Node: name, Incarnation: uint64(len(c.nodes)) + 1}, late: late, seen: make(map[lot.Host]uint64)}
	var err error
	if n.log, err = history.NewLog(c.archive, n.host, c.ledger); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = n.log.Close() })
	n.from = c.now.Add(-late)
	c.nodes = append(c.nodes, n)
	if len(c.nodes) == 1 {
		n.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: "spaces", Value: spaces, Initial: true}})
		n.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: "gates", Value: 4, Initial: true}})
		n.runGates(1, 2, 3, 4)
	}
	c.exchange()
	return n
}

// add logs r, timestamped by the node's own clock.
func (n *fakeNode) add(r history.Record) {
	n.last = n.now.Add(-n.late)
	r.Real = n.last
	n.log.Add(r)
	n.log.Heartbeat() // keeps the log from merging r with the next record
}

// change records a local change and returns its sequence number.
func (n *fakeNode) change(r history.Record) uint64 {
	n.changes++
	r.First = n.changes
	n.add(r)
	return r.First
}

func (n *fakeNode) runGates(gates ...lot.GateID) {
	for _, g := range gates {
		n.change(history.Record{Kind: history.Other})
		n.add(history.Record{Kind: history.GateStarted, Gate: g})
	}
}

// exchange advances the clock by a millisecond and delivers all changes within each side.
func (c *cluster) exchange() {
	c.now = c.now.Add(time.Millisecond)
	for _, n := range c.nodes {
		for _, o := range c.nodes {
			if first := n.seen[o.host] + 1; !n.hasEnded && o != n && o.side == n.side && first <= o.changes {
				n.add(history.Record{Kind: history.Saw, Host: o.host, First: first, Last: o.changes})
				n.seen[o.host] = o.changes
			}
		}
	}
}

// types records a successful command typed on this node.
func (n *fakeNode) types(command string, p lot.Plate, g lot.GateID) { n.typesAt(n, command, p, g) }

// typesAt is like types, but the gate's owner makes the change.
func (n *fakeNode) typesAt(owner *fakeNode, command string, p lot.Plate, g lot.GateID) {
	n.now = n.now.Add(time.Second)
	kind := history.Entered
	if strings.HasSuffix(command, "exit") {
		kind = history.Exited
	}
	seq := owner.change(history.Record{Kind: kind, Plate: p, Gate: g})
	n.exchange()
	n.add(history.Record{Kind: history.Answered, Text: command, Plate: p, Gate: g, Host: owner.host, First: seq, Last: seq})
}

func (n *fakeNode) sets(name string, value int) {
	n.now = n.now.Add(time.Second)
	seq := n.change(history.Record{Kind: history.Set, Setting: lot.Setting{Name: name, Value: value}})
	n.add(history.Record{Kind: history.Answered, Text: "set", Host: n.host, First: seq, Last: seq})
	n.exchange()
}

// fails records a command that failed with the given code and changed nothing.
func (n *fakeNode) fails(code lot.Code, command string, p lot.Plate, g lot.GateID) {
	n.now = n.now.Add(time.Second)
	n.add(history.Record{Kind: history.Answered, Text: command, Plate: p, Gate: g, Code: code})
}

// cut partitions the given nodes from the rest, and returns a function that heals the partition.
func (n *fakeNode) cut(text string, off ...*fakeNode) (heal func()) {
	n.now = n.now.Add(time.Second)
	n.faults++
	id := n.faults
	n.everywhere(history.Record{Kind: history.FaultBegan, First: id, Text: text})
	for _, o := range off {
		o.side = int(id)
	}
	n.now = n.now.Add(3 * time.Second)
	n.notice("failed")
	return func() {
		n.now = n.now.Add(time.Second)
		n.everywhere(history.Record{Kind: history.FaultEnded, First: id, Text: text})
		n.notice("alive")
		for _, o := range off {
			o.side = 0
		}
		n.exchange()
	}
}

// everywhere logs r on this node, and shortly afterwards on the other running nodes.
func (n *fakeNode) everywhere(r history.Record) {
	n.add(r)
	n.now = n.now.Add(5 * time.Millisecond)
	for _, o := range n.running() {
		if o != n {
			o.add(r)
		}
	}
}

// notice makes each node record that the nodes across the partition have the given status.
func (c *cluster) notice(status string) {
	for _, n := range c.running() {
		for _, o := range c.running() {
			if n.side != o.side {
				n.add(history.Record{Kind: history.Member, Host: o.host, Text: status})
			}
		}
	}
}

func (c *cluster) running() []*fakeNode {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *fakeNode) bool { return n.hasEnded })
}

// ends records the node's exit. An empty reason simulates a kill, which leaves no final record.
func (n *fakeNode) ends(why string) {
	n.now = n.now.Add(time.Second)
	n.last = n.now.Add(-n.late)
	if why != "" {
		n.add(history.Record{Kind: history.Ended, Text: why})
	}
	n.hasEnded = true
	n.now = n.now.Add(10 * time.Millisecond)
	for _, o := range n.running() {
		o.add(history.Record{Kind: history.Member, Host: n.host, Text: "failed"})
	}
}

func (c *cluster) evidence() (histories []history.History, running map[lot.Host]bool) {
	running = make(map[lot.Host]bool)
	for _, n := range c.nodes {
		h, ok := history.Read(n.log.Segments())
		if !ok {
			c.t.Fatal("no history")
		}
		h.From, h.LastSeen = n.from, n.last
		histories, running[n.host] = append(histories, h), !n.hasEnded
	}
	return histories, running
}

// wantStory compares the cluster's story, minus its title, with the expected text.
func (c *cluster) wantStory(want string) {
	c.t.Helper()
	got, err := Write(c.evidence())
	if err != nil {
		c.t.Fatal(err)
	}
	_, got, _ = strings.Cut(got, "\n\n")
	if want = strings.TrimPrefix(want, "\n"); got != want {
		c.t.Errorf("the story is\n%s\nwant\n%s", got, want)
	}
}
