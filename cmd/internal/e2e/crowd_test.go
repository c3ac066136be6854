package e2e

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidwall/gjson"

	"parking/cmd/internal/session"
	"parking/node/wait"
	"parking/repl"
)

// A crowd simulates a user at each node, typing random commands and injecting faults. The seed determines the random
// choices, but not the timing.
type crowd struct {
	ledger        string
	rand          *rand.Rand
	typesAtPaused bool

	nodes  session.Nodes
	names  []string // every node started so far
	flags  []string
	paused []string

	mu          sync.Mutex // guards log
	log         strings.Builder
	story       string
	hasDiffered bool // whether a replay of the story ended with a different set of vehicles
}

var crowdNames = []string{"ann", "ben", "cay", "dan", "eve"}

func (c *crowd) pick(all ...string) string { return all[c.rand.IntN(len(all))] }

// firstLine picks the cluster's size and flags, and returns its "start" step.
func (c *crowd) firstLine() string {
	c.names = slices.Clone(crowdNames[:[]int{2, 3, 3, 3, 4, 5}[c.rand.IntN(6)]])
	c.flags = strings.Fields("--ledger " + c.ledger + c.pick("", " --spaces 3") + c.pick("", "", " --data data"))
	line := "start " + strings.Join(slices.Concat(c.names, c.flags), " ")
	c.note(line)
	return line
}

func (c *crowd) note(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fmt.Fprintf(&c.log, "%s %s\n", time.Now().Format("04:05.000"), text)
}

// types runs line at a node's prompt, logs the exchange, and reports whether the command succeeded.
func (c *crowd) types(ctx context.Context, name, line string) bool {
	c.note(name + "> " + line)
	answer, err := c.ask(ctx, name, line, repl.Table)
	c.note(fmt.Sprintf("   %s: %s %v", name, strings.TrimSpace(answer), cmp.Or[any](err, "")))
	return err == nil
}

func (c *crowd) ask(ctx context.Context, name, line string, format repl.Format) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 40*time.Second)
	defer cancel()
	var answer strings.Builder
	shell := repl.Shell{Session: c.nodes.Shell(name).Session, Name: name, Out: &answer, Remarks: io.Discard}
	shell.Options.Format = format
	err := shell.Exec(ctx, line)
	return answer.String(), err
}

// awake returns the nodes that are up and not paused.
func (c *crowd) awake() []string {
	return slices.DeleteFunc(c.nodes.Running(), func(name string) bool { return slices.Contains(c.paused, name) })
}

// improvise runs a random mix of commands and disturbances, then saves the output of "story" in c.story.
func (c *crowd) improvise(ctx context.Context) (err error) {
	for range 8 + c.rand.IntN(12) {
		// Simulate a user's think time. A quarter of the commands follow immediately, as if pasted.
		wait.For(ctx, []time.Duration{time.Millisecond, 300 * time.Millisecond, time.Second, 3 * time.Second}[c.rand.IntN(4)])
		if c.rand.IntN(5) < 2 {
			if err := c.disturb(ctx); err != nil {
				return err
			}
			continue
		}
		prompts := c.awake()
		if c.typesAtPaused && c.rand.IntN(4) == 0 {
			prompts = c.nodes.Running()
		}
		var users sync.WaitGroup
		for range []int{1, 1, 1, 2}[c.rand.IntN(4)] {
			name, line := c.pick(prompts...), c.randomCommand()
			users.Go(func() { c.types(ctx, name, line) })
		}
		users.Wait()
	}
	if wait.For(ctx, time.Second); c.rand.IntN(2) == 0 {
		c.heal(ctx, "heal")
	}
	wait.For(ctx, 4*time.Second)
	c.story, err = c.ask(ctx, c.pick(c.awake()...), "story", repl.Table)
	return err
}

// randomCommand returns a random command that may change the lot. It draws on only five plates, to make conflicts likely.
func (c *crowd) randomCommand() string {
	plate, gate := c.pick("A", "B", "C", `"#1"`, `"D \"4\""`), 1+c.rand.IntN(4)
	entry, enter := fmt.Sprintf("track_entry %s %d", plate, gate), fmt.Sprintf("gate %d enter %s", gate, plate)
	rare := c.pick(fmt.Sprintf("set spaces %d", gate), fmt.Sprintf("set gates %d", 2+gate), "rebalance", "set ack 1\n"+entry, "set ack 2\n"+enter)
	return c.pick(entry, entry, entry, enter, enter, "track_exit "+plate, fmt.Sprintf("gate %d exit %s", gate, plate), rare)
}

// disturb injects or heals a fault, or starts or stops nodes.
func (c *crowd) disturb(ctx context.Context) error {
	at, a, b := c.pick(c.awake()...), c.pick(c.names...), c.pick(c.names...)
	link, keep := a+c.pick(">", "<>", "<>")+b, c.pick("", "", "", " --keep")
	switch c.rand.IntN(12) {
	case 0:
		c.types(ctx, at, "isolate "+a+keep)
	case 1, 2:
		c.types(ctx, at, "partition "+c.pick(a, a+" "+b, a+" "+b, a+" | "+b)+keep)
	case 3:
		c.types(ctx, at, "link "+link+" "+c.pick("cut", "cut", "delay 20s", "delay 200ms", "drop 30%", "drop pushes", "dup 50%")+keep)
	case 4:
		if duration := c.pick("", "", " 2s"); a != at && c.types(ctx, at, "pause "+a+duration) {
			if duration == "" {
				c.paused = append(c.paused, a)
			} else {
				c.types(ctx, at, c.randomCommand())
				wait.For(ctx, 2100*time.Millisecond)
			}
		}
	case 5:
		c.heal(ctx, c.pick("clock "+a+" -1h", "heal "+link, "heal "+a))
	case 6:
		c.heal(ctx, "resume "+c.pick(append(c.paused, a)...))
	case 7:
		if slices.Contains(c.flags, "--data") {
			return c.restartAll(ctx)
		}
		fallthrough
	case 8:
		c.heal(ctx, "heal")
	default:
		return c.startOrEnd(ctx, c.pick(crowdNames[:min(len(c.names)+1, len(crowdNames))]...), at)
	}
	return nil
}

// heal runs line at a random awake node. It then updates c.paused, since the command may have resumed a node.
func (c *crowd) heal(ctx context.Context, line string) {
	c.types(ctx, c.pick(c.awake()...), line)
	c.notePauses(ctx)
}

// notePauses removes from c.paused any node that the "faults" command no longer lists as paused.
func (c *crowd) notePauses(ctx context.Context) {
	faults, _ := c.ask(ctx, c.awake()[0], "faults", repl.Table)
	c.paused = slices.DeleteFunc(c.paused, func(name string) bool { return !strings.Contains(faults, "pause "+name) })
}

// startOrEnd starts the named node if it is down, and otherwise stops or kills it. It never stops the node given by at,
// which it uses to run "kill-node".
func (c *crowd) startOrEnd(ctx context.Context, name, at string) (err error) {
	ctx, cancel := repl.WithTimeLimit(ctx, "a start or an end", 30*time.Second)
	defer cancel()
	switch how := c.pick("kill", "kill-node", "stop"); {
	case !slices.Contains(c.nodes.Running(), name):
		if !slices.Contains(c.names, name) {
			c.names = append(c.names, name)
		}
		c.note("start " + name)
		return c.nodes.Start(ctx, []string{name}, c.flags)
	case name == at:
	case how == "kill" || slices.Contains(c.paused, name):
		c.note("kill " + name)
		err = c.nodes.End(ctx, name, session.Kill)
	case how == "stop":
		c.note("stop " + name)
		err = c.nodes.End(ctx, name, session.Leave)
	case c.types(ctx, at, "kill-node "+name):
		err = c.nodes.End(ctx, name, session.ByCommand)
	}
	c.notePauses(ctx)
	return err
}

func (c *crowd) restartAll(ctx context.Context) (err error) {
	names := c.nodes.Running()
	c.note("kill all")
	for _, name := range names {
		err = cmp.Or(err, c.nodes.End(ctx, name, session.Kill))
	}
	c.paused = nil
	for _, name := range names {
		wait.For(ctx, time.Millisecond)
		err = cmp.Or(err, c.nodes.Start(ctx, []string{name}, c.flags))
	}
	return err
}

// readPlates returns the plates in each awake node's local replica.
func (c *crowd) readPlates(ctx context.Context) (map[string]string, error) {
	plates := make(map[string]string)
	for _, name := range c.awake() {
		answer, err := c.ask(ctx, name, "read --stale", repl.JSON)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		plates[name] = gjson.Get(answer, "vehicles.#.plate").Raw
	}
	return plates, nil
}
