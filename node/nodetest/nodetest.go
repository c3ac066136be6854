// Package nodetest gives a test a cluster of real nodes, on a simulated network and in virtual time. Waiting for a
// failure detector or an election costs a few milliseconds.
//
//	func TestHeal(t *testing.T) {
//		nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) {
//			larry, gary := c.Start("larry"), c.Start("gary")
//			c.Partition([]string{"larry"}, []string{"gary"})
//			larry.TrackEntry(t.Context(), "ABC 123", 1)
//			c.Heal()
//			c.AwaitConverged()
//			if _, ok := gary.Vehicle("ABC 123"); !ok {
//				t.Error("gary never got the vehicle")
//			}
//		})
//	}
//
// Nodes use the CRDT ledger and have no disk, unless you change their configuration:
//
//	raft := func(cfg *node.Config) { cfg.Ledger = node.RaftLedger }
//	larry := c.Start("larry", raft, nodetest.WithDisk)
//
// Raft accepts writes once a second node has started, and needs a third to survive a failure.
//
// Goroutine scheduling and Serf's random choices still vary between runs, so wait for a condition before you check it.
//
// Run "go doc parking/node/nodetest Cluster" for the methods.
package nodetest

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parking/node"
	"parking/node/disk"
	"parking/node/nodetest/machine"
)

// leadTime passes before a crash or a partition. Without it, a change made just before would race with the fault, and
// reach the other nodes only in some runs.
const leadTime = 100 * time.Millisecond

// A Cluster is a set of nodes on one simulated machine. Its methods fail the test if they can't do their job, so call
// them only from the test's goroutine. Any goroutine may use the nodes.
type Cluster struct {
	t       testing.TB
	machine *machine.Machine
	names   []string // in the order of their first start
	latest  map[string]*process
	starts  int                // including restarts
	cuts    map[[2]string]bool // pairs of names that a partition separates, in both orders
}

// A process is one run of a node, with what the next run inherits.
type process struct {
	*machine.Process
	changes []func(*node.Config)
	disk    *disk.Memory // nil without WithDisk

	hasMissedCut bool // it had left when the current partition began, so it would reach all sides
}

// Run calls f with an empty cluster, and stops all nodes when f returns.
//
// f runs in a [synctest] bubble, so time.Sleep and timeouts use virtual time, and goroutines that f starts must exit. It
// can't call t.Run or t.Parallel; call those first, with one Run per subtest.
func Run(t *testing.T, f func(t *testing.T, c *Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := machine.New(t)
		defer m.Close()
		f(t, &Cluster{t: t, machine: m, latest: make(map[string]*process), cuts: make(map[[2]string]bool)})
	})
}

// WithDisk gives a node a simulated disk, which survives [Cluster.Stop] and [Cluster.Crash]. Pass it to [Cluster.Start].
func WithDisk(cfg *node.Config) { cfg.Data = new(disk.Memory) }

// Start starts a new node. The changes are applied in order to a configuration that is otherwise complete. All nodes
// need the same Ledger, and the first one's Gates and Spaces apply to the lot.
//
// Start returns once the node and all those that it can reach see each other. Under Raft, it also waits until they have
// joined the group, if they can.
func (c *Cluster) Start(name string, changes ...func(*node.Config)) *node.Node {
	c.t.Helper()
	if c.latest[name] != nil {
		c.t.Fatalf("%s has already been started; use Restart, or another name", name)
	}
	c.names = append(c.names, name)
	return c.start(name, &process{Process: c.machine.Add(name, c.machine.NextPort()), changes: changes})
}

// Restart starts a node again with the same address, configuration and disk, and waits as [Cluster.Start] does. If the
// node is still running, Restart stops it first. Use the result from now on, because the old *node.Node stays stopped.
//
// A node without a disk comes back empty, and gets the lot from the others.
func (c *Cluster) Restart(name string) *node.Node {
	c.t.Helper()
	old := c.lookUp(name)
	if old.IsRunning() {
		c.Stop(name)
	}
	if len(c.cuts) > 0 && !c.isAnyRunning() {
		c.t.Fatalf("can't restart %s behind the partition, which ended with the last running node; call Heal first", name)
	}
	if old.hasMissedCut {
		c.t.Fatalf("can't restart %s behind the partition, which began after it had left; call Heal first, or Stop after Partition", name)
	}
	<-old.Done()
	return c.start(name, &process{Process: c.machine.Add(name, old.Port), changes: old.changes, disk: old.disk})
}

func (c *Cluster) start(name string, p *process) *node.Node {
	c.t.Helper()
	for _, change := range p.changes {
		change(&p.Config)
	}
	if p.disk != nil {
		p.Config.Data = p.disk
	}
	p.disk, _ = p.Config.Data.(*disk.Memory)
	time.Sleep(time.Millisecond) // under Raft, the oldest node's settings win, and age is measured in milliseconds
	p.Start()
	c.starts++
	c.latest[name] = p
	c.await(name+" to join", nil, func(other *process) (bool, string) { return c.checkJoined(p, other) })
	return p.Node
}

// Stop shuts a node down as "quit" does: it hands over its gates and its changes, and leaves the cluster.
func (c *Cluster) Stop(name string) {
	c.t.Helper()
	c.running(name)[0].Leave()
}

// Crash kills a node as kill -9 does, so changes that are only in its memory are lost. The others haven't noticed yet when
// Crash returns; see [Cluster.AwaitMembers].
//
// It first lets 100 ms pass, in which recent changes reach the other nodes. To lose a change, cut the node off with
// [Cluster.Partition] before making it.
func (c *Cluster) Crash(name string) {
	c.t.Helper()
	p := c.running(name)[0]
	time.Sleep(leadTime)
	p.SaveHistory() // also waits until the node is idle, so it can't write between the next two steps
	if p.disk != nil {
		p.disk = p.disk.AfterKill()
	}
	p.Die()
	synctest.Wait() // from now on, the node refuses changes
}

// Machine is for parking's own tests. Unlike the other methods, it is not stable.
func (c *Cluster) Machine() *machine.Machine { return c.machine }

func (c *Cluster) lookUp(name string) *process {
	c.t.Helper()
	if c.latest[name] == nil {
		c.t.Fatalf("there is no node called %q; the nodes are %q", name, c.names)
	}
	return c.latest[name]
}

// running returns the named nodes, or all running ones if there are no names. The result is never empty.
func (c *Cluster) running(names ...string) (all []*process) {
	c.t.Helper()
	for _, name := range names {
		p := c.lookUp(name)
		if !p.IsRunning() {
			c.t.Fatalf("%s is down; call Restart first", name)
		}
		all = append(all, p)
	}
	if len(names) > 0 {
		return all
	}
	for _, name := range c.names {
		if p := c.latest[name]; p.IsRunning() {
			all = append(all, p)
		}
	}
	if all == nil {
		c.t.Fatal("no node is running; call Start or Restart first")
	}
	return all
}

func (c *Cluster) isAnyRunning() bool {
	return slices.ContainsFunc(c.names, func(name string) bool { return c.latest[name].IsRunning() })
}
