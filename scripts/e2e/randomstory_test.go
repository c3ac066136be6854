//go:build long

package e2e

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parking/node"
	"parking/node/lab/testkit"
	"parking/repl"
	"parking/repl/lab/process"
)

var (
	storySeed   = flag.Uint64("story-seed", 0, "let TestRandomStory play the random session with this seed")
	storyLedger = flag.String("story-ledger", node.Ledger, "the ledger of the nodes in TestRandomStory")
)

// Three users type random commands at the same time, while nodes die and links fail. The command story writes this as a
// session, which must pass when the test plays it. The same seed gives the same commands, but not at the same times.
func TestRandomStory(t *testing.T) {
	t.Parallel()
	if *storySeed == 0 {
		t.Skip("this test needs a seed, as in -story-seed 1")
	}
	play(t, "story.park", randomStory(t, *storySeed))
}

// A crowd has three nodes, and a user at each of them.
type crowd struct {
	t      *testing.T
	rand   *rand.Rand
	group  *process.Group
	nodes  []*process.Node // those that run
	paused string          // the node that is paused, if any
	log    strings.Builder
	logMu  sync.Mutex
}

// randomStory lets the users type, and returns the story.
func randomStory(t *testing.T, seed uint64) string {
	t.Helper()
	playSlots <- struct{}{}
	defer func() { <-playSlots }()
	temp := testkit.ShortDir(t)
	group, err := process.Open(process.Config{Exe: parking, Env: testkit.Env(t), Ledger: *storyLedger, Temp: temp})
	if err != nil {
		t.Fatal(err)
	}
	defer group.Close(context.Background(), 5*time.Second)
	c := &crowd{t: t, rand: rand.New(rand.NewPCG(seed, 0)), group: group}
	for _, name := range []string{"larry", "gary", "harry"} {
		c.start(name, "--spaces", "6")
	}
	for range 6 {
		c.disturb()
		var users sync.WaitGroup
		for _, n := range c.nodes {
			if lines := c.randomLines(1 + c.rand.IntN(4)); n.Name != c.paused {
				users.Go(func() {
					for _, line := range lines {
						c.types(n, line)
					}
				})
			}
		}
		users.Wait()
	}
	awake := c.nodes[slices.IndexFunc(c.nodes, func(n *process.Node) bool { return n.Name != c.paused })]
	c.types(awake, "heal")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the users typed\n%s", c.log.String())
		}
	})
	return c.types(awake, "story")
}

func (c *crowd) start(name string, flags ...string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 20*time.Second)
	defer cancel()
	started, err := c.group.Start(ctx, []string{name}, flags)
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes = append(c.nodes, started[0])
	c.note("start " + name)
}

func (c *crowd) note(text string) {
	c.logMu.Lock()
	defer c.logMu.Unlock()
	fmt.Fprintf(&c.log, "%s %s\n", time.Now().Format("15:04:05.000"), text)
}

// types types a line at the prompt of a node, and returns the answer. The node may refuse the line.
func (c *crowd) types(n *process.Node, line string) string {
	ctx, cancel := context.WithTimeout(c.t.Context(), 20*time.Second)
	defer cancel()
	var answer strings.Builder
	c.note(n.Name + "> " + line)
	err := n.Client.Exec(ctx, repl.Parse(line), repl.Options{Format: repl.Table}, &answer, io.Discard)
	if line != "story" {
		c.note(fmt.Sprintf("   %s: %s %v", n.Name, strings.TrimSpace(answer.String()), err))
	}
	return answer.String()
}

// randomLines returns commands for one user. There are few plates, so that users often refer to the same vehicle.
func (c *crowd) randomLines(count int) (lines []string) {
	for range count {
		plate, gate := 1+c.rand.IntN(8), 1+c.rand.IntN(4)
		lines = append(lines, []string{
			fmt.Sprintf("track_entry CAR%d %d", plate, gate),
			fmt.Sprintf("track_exit CAR%d", plate),
			fmt.Sprintf("gate %d enter CAR%d", gate, plate),
			fmt.Sprintf("gate %d enter CAR%d", gate, plate),
			fmt.Sprintf("gate %d exit CAR%d", gate, plate),
			fmt.Sprintf("set spaces %d", 3+plate),
			"rebalance",
			"read",
		}[c.rand.IntN(8)])
	}
	return lines
}

// disturb starts or ends a node or a fault.
func (c *crowd) disturb() {
	at := c.nodes[c.rand.IntN(len(c.nodes))]
	other := c.nodes[c.rand.IntN(len(c.nodes))]
	if c.paused != "" {
		at = c.nodes[slices.IndexFunc(c.nodes, func(n *process.Node) bool { return n.Name != c.paused })]
		c.types(at, "heal")
		c.paused = ""
		return
	}
	switch c.rand.IntN(8) {
	case 0:
		c.types(at, "isolate "+other.Name)
	case 1:
		if at != other {
			c.types(at, fmt.Sprintf("link %s<>%s cut", at.Name, other.Name))
		}
	case 2:
		if at != other {
			c.types(at, "pause "+other.Name)
			c.paused = other.Name
		}
	case 3, 4:
		c.types(at, "heal")
	case 5, 6:
		if len(c.nodes) < 3 {
			for _, name := range []string{"larry", "gary", "harry"} {
				if !slices.ContainsFunc(c.nodes, func(n *process.Node) bool { return n.Name == name }) {
					c.start(name)
					return
				}
			}
		}
		signal := []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}[c.rand.IntN(2)]
		c.note(fmt.Sprintf("%v %s", signal, other.Name))
		if err := other.Signal(signal); err != nil {
			c.t.Fatal(err)
		}
		if err := other.Wait(c.t.Context()); err != nil {
			c.t.Fatal(err)
		}
		c.nodes = slices.DeleteFunc(c.nodes, func(n *process.Node) bool { return n == other })
	}
}
