package e2e

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"
)

var (
	pauseRounds = flag.Int("pause-rounds", 2, "let TestRandomPauses run this many clusters")
	pauseSeed   = flag.Uint64("pause-seed", 0, "the seed of the first cluster of TestRandomPauses (0: see testkit.Seed)")
)

// The "faults" command, run on any awake node, must list exactly the paused nodes. The test randomly pauses, resumes,
// isolates, stops and restarts real processes. After each step, it compares the output of "faults" and ps with its own model.
func TestRandomPauses(t *testing.T) {
	t.Parallel()
	testkit.NeedsProgram(t, "ps", "-o", "stat=", "-p", strconv.Itoa(os.Getpid()))
	first := testkit.SeedFrom(t, *pauseSeed)
	for i := range uint64(*pauseRounds) {
		t.Run(fmt.Sprint("pause-seed=", first+i), func(t *testing.T) {
			t.Parallel()
			c := &pauseCluster{t: t, env: testkit.Env(t), rand: rand.New(rand.NewPCG(first+i, 0)), nodes: make(map[string]*pauseNode)}
			for _, name := range pauseNames {
				c.start(name)
			}
			c.must("ann", "await members 3")
			for range 14 {
				steps := []func(at string){c.pause, c.pause, c.pauseBriefly, c.resume, c.resume, c.end, c.restart, c.restart, c.cut}
				steps[c.rand.IntN(len(steps))](c.pick(c.awake()))
				c.check()
			}
		})
	}
}

var pauseNames = []string{"ann", "ben", "cay"}

// A pauseCluster is a cluster of real processes, with a model of which ones are paused.
type pauseCluster struct {
	t     *testing.T
	env   []string
	rand  *rand.Rand
	nodes map[string]*pauseNode // nodes that are up, including paused ones
}

type pauseNode struct {
	*testkit.Process
	isPaused bool
	pauser   *pauseNode // the node that paused this one, or nil after a self-pause, which any peer may carry out
}

func (c *pauseCluster) pick(names []string) string { return names[c.rand.IntN(len(names))] }

func (c *pauseCluster) awake() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.nodes)), func(name string) bool { return c.nodes[name].isPaused })
}

func (c *pauseCluster) start(name string) {
	c.t.Logf("%s starts", name)
	cmd := exec.Command(parking, "serve", "--sname", name, "--profile", "laptop", "--metrics", "off", "--bind", "127.0.0.1:0")
	cmd.Env = c.env
	c.nodes[name] = &pauseNode{Process: testkit.Start(c.t, cmd)}
	c.nodes[name].AwaitLog(c.t, "msg=ready")
}

func (c *pauseCluster) run(at, line string) (string, error) {
	cmd := exec.Command(parking, "attach", at, "--format", "json", "-c", line)
	cmd.Env = c.env
	out, err := cmd.Output()
	return string(out), err
}

func (c *pauseCluster) must(at, line string) {
	c.t.Helper()
	c.t.Logf("%s> %s", at, line)
	if out, err := c.run(at, line); err != nil {
		c.t.Fatalf("running %q on %s: got %v, want success; output:\n%s", line, at, err, out)
	}
}

// isStopped asks ps whether the process is suspended, so that the check doesn't rely on the code under test.
func (n *pauseNode) isStopped() bool {
	out, _ := exec.Command("ps", "-o", "stat=", "-p", strconv.Itoa(n.Cmd.Process.Pid)).Output()
	return strings.HasPrefix(strings.TrimSpace(string(out)), "T")
}

func (c *pauseCluster) check() {
	var want []string
	for _, name := range slices.Sorted(maps.Keys(c.nodes)) {
		if n := c.nodes[name]; n.isStopped() != n.isPaused {
			c.t.Fatalf("%s is stopped: %t, want %t", name, !n.isPaused, n.isPaused)
		} else if n.isPaused {
			want = append(want, name)
		}
	}
	for _, at := range c.awake() {
		out, err := c.run(at, "faults")
		var answer struct{ Faults []struct{ What string } }
		err = cmp.Or(err, json.Unmarshal([]byte(out), &answer))
		var got []string
		for _, f := range answer.Faults {
			if words := strings.Fields(f.What); words[0] == "pause" {
				got = append(got, words[1])
			}
		}
		if slices.Sort(got); err != nil || !slices.Equal(got, want) {
			c.t.Fatalf("%s lists the pauses of %v (%v), want %v", at, got, err, want)
		}
	}
}

// pause tells one node to pause a random node, possibly itself. The command must be refused if the target is already
// paused, or is the last node awake.
func (c *pauseCluster) pause(at string) {
	name := c.pick(slices.Sorted(maps.Keys(c.nodes)))
	n := c.nodes[name]
	refusal := map[bool]string{true: "is already paused", false: "no other node on its host could resume it"}
	if n.isPaused || len(c.awake()) == 1 {
		if out, _ := c.run(at, "pause "+name); !strings.Contains(out, refusal[n.isPaused]) {
			c.t.Fatalf("%s> pause %s: %s", at, name, out)
		}
		return
	}
	if n.isPaused, n.pauser = true, c.nodes[at]; name != at {
		c.must(at, "pause "+name)
		return
	}
	c.t.Logf("%s> pause %[1]s", at)
	n.pauser = nil
	cmd := exec.Command(parking, "attach", at, "-c", "pause "+name) // run in the background, since the node may freeze before it answers
	cmd.Env = c.env
	testkit.Start(c.t, cmd)
	testkit.Await(c.t, "the pause of "+name, n.isStopped)
}

// pauseBriefly pauses another node for a fixed time, and checks that the pause ends, but not early. If a third node is
// awake, the node that issued the pause is sometimes killed in the meantime.
func (c *pauseCluster) pauseBriefly(at string) {
	const d = 400 * time.Millisecond
	name := c.pick(c.awake())
	if name == at {
		return
	}
	began := time.Now()
	c.must(at, fmt.Sprint("pause ", name, " ", d))
	if len(c.awake()) > 2 && c.rand.IntN(3) > 0 {
		c.kill(at)
	}
	testkit.Await(c.t, "the end of the pause of "+name, func() bool { return !c.nodes[name].isStopped() })
	if took := time.Since(began); took < d {
		c.t.Fatalf("a pause of %v has ended after %v", d, took)
	}
}

// resume wakes a paused node using "resume", "heal" or SIGCONT.
func (c *pauseCluster) resume(at string) {
	for _, name := range pauseNames {
		n := c.nodes[name]
		if n == nil || !n.isPaused {
			continue
		}
		if how := c.pick([]string{"resume", "heal", "fg"}); how != "fg" {
			c.must(at, how+" "+name)
		} else {
			c.t.Logf("fg %s", name)
			n.Cmd.Process.Signal(syscall.SIGCONT)
		}
		n.isPaused = false
		return
	}
}

func (c *pauseCluster) end(at string) {
	name := c.pick(slices.Sorted(maps.Keys(c.nodes)))
	n := c.nodes[name]
	mayHaveHelped := slices.ContainsFunc(slices.Collect(maps.Values(c.nodes)), func(o *pauseNode) bool { return o.isPaused && o.pauser == nil })
	switch how := c.rand.IntN(3); {
	case name == at:
		return
	case how == 0:
		c.must(at, "kill-node "+name)
	case how == 1 || n.isPaused || mayHaveHelped:
		c.kill(name)
	default:
		c.t.Logf("%s leaves", name)
		n.Cmd.Process.Signal(syscall.SIGTERM)
		for _, other := range c.nodes {
			other.isPaused = other.isPaused && other.pauser != n
		}
	}
	testkit.Await(c.t, "the end of "+name, n.HasEnded)
	delete(c.nodes, name)
}

func (c *pauseCluster) kill(name string) {
	c.t.Logf("kill -9 %s", name)
	c.nodes[name].Kill()
	delete(c.nodes, name)
}

func (c *pauseCluster) restart(string) {
	for _, name := range pauseNames {
		if c.nodes[name] == nil {
			c.start(name)
			return
		}
	}
}

// cut isolates a random node and waits until it sees no peers. It does nothing if a node is down.
func (c *pauseCluster) cut(at string) {
	if len(c.nodes) == len(pauseNames) {
		name := c.pick(c.awake())
		c.must(at, "isolate "+name+c.pick([]string{"", " --keep"}))
		c.must(name, "await members 1 30s")
	}
}
