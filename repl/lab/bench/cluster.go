package bench

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/lab/process"
)

// clusterTimeout limits each wait for the cluster, such as for a start or for equal digests. On an idle machine, such
// a wait takes only seconds.
const clusterTimeout = 2 * time.Minute

// A cluster is the set of nodes that bench measures. Only one goroutine may change members.
type cluster struct {
	members   []*instance    // in the order of their start
	group     *process.Group // the nodes that bench started; nil: the cluster was already running
	flags     []string       // command-line flags for each new node
	prefix    string         // of all plates; random in a running cluster, which several benchmarks may load
	nextPlate atomic.Uint64  // number of the next plate
	vehicles  atomic.Int64   // number of vehicles that the lot has if the cluster has lost none
	free      uint64         // free spaces of a running cluster before the load
	warnFull  func()         // Config.WarnFull; nil: bench started the cluster, or nobody wants the warning
}

// openCluster connects to the running cluster that cfg names. If cfg names no cluster, openCluster returns a cluster
// without nodes. startNodes passes the flags to each node that it starts in this cluster.
func openCluster(ctx context.Context, cfg *Config, flags []string) (c *cluster, err error) {
	c = &cluster{flags: flags, prefix: "~a"}
	if !cfg.usesRunningCluster() {
		c.group, err = process.Open(cfg.Process)
		return c, err
	}
	c.prefix = "~" + rand.Text()[:5]
	c.warnFull = cfg.WarnFull
	for _, t := range cfg.Targets {
		client, err := attach.Dial(ctx, t.Socket)
		if err != nil {
			c.disconnect()
			return nil, fmt.Errorf("cannot connect to %s: %w", t.Name, err)
		}
		c.members = append(c.members, newInstance(client, t.PID, nil))
	}
	stats, err := awaitEqualDigests(ctx, c.members)
	if err != nil {
		c.disconnect()
		return nil, err
	}
	c.vehicles.Store(int64(stats[0].GetTaken()))
	spaces, err := c.members[0].query(ctx, "spaces")
	if err != nil {
		c.disconnect()
		return nil, c.members[0].callError(ctx, err)
	}
	c.free = spaces.Get("free").Uint()
	return c, nil
}

func (c *cluster) disconnect() {
	for _, m := range c.members {
		m.client.Close()
	}
}

// reservePlates reserves successive plate numbers and returns the lowest. It is safe for concurrent use.
func (c *cluster) reservePlates(count int) (first uint64) {
	end := c.nextPlate.Add(uint64(count))
	if c.warnFull != nil && end >= c.free {
		c.warnFull()
	}
	return end - uint64(count)
}

// nodeNames returns the given number of names for nodes.
func nodeNames(count int) []string {
	names := []string{"larry", "gary", "harry", "moe", "curly", "shemp"}
	for i := len(names); i < count; i++ {
		names = append(names, fmt.Sprintf("node%d", i+1))
	}
	return names[:count]
}

// startNodes starts nodes at the same moment and blocks until they are ready. Unless c.flags say otherwise, the lot has
// the maximum number of spaces, so that it never becomes full.
func (c *cluster) startNodes(ctx context.Context, names ...string) error {
	ctx, cancel := repl.WithTimeLimit(ctx, "startup", clusterTimeout)
	defer cancel()
	flags := append([]string{"--spaces", fmt.Sprint(lot.MaxSpaces)}, c.flags...)
	started, err := c.group.Start(ctx, names, flags)
	if err != nil {
		return err
	}
	for _, n := range started {
		c.members = append(c.members, newInstance(n.Client, n.PID(), n))
	}
	return nil
}

// startAll starts the initial nodes of the cluster and blocks until they agree on the vehicles and gates. The first
// node starts alone, so that it runs all gates.
func (c *cluster) startAll(ctx context.Context, nodes int) error {
	names := nodeNames(nodes)
	if err := c.startNodes(ctx, names[0]); err != nil {
		return err
	}
	if err := c.startNodes(ctx, names[1:]...); err != nil {
		return err
	}
	return c.awaitAgreement(ctx)
}

// awaitExit blocks until a node's process has ended, and removes the node from the members.
func (c *cluster) awaitExit(ctx context.Context, m *instance) error {
	ctx, cancel := repl.WithTimeLimit(ctx, "waiting for a node to exit", clusterTimeout)
	defer cancel()
	c.members = withoutMember(c.members, m)
	return m.proc.Wait(ctx)
}

// recordEntries records entries of new vehicles at a node.
func (c *cluster) recordEntries(ctx context.Context, m *instance, count int) error {
	first := c.reservePlates(count)
	moved, err := m.recordMovements(ctx, c.prefix, first, count, false)
	c.vehicles.Add(int64(moved))
	return err
}

// close ends the nodes that bench started. If others started the cluster, close only removes the vehicles that bench
// recorded, and stops when ctx ends.
func (c *cluster) close(ctx context.Context) error {
	if c.group != nil {
		canceled, cancel := context.WithCancel(ctx)
		cancel() // so that Close kills the nodes at once instead of waiting until they leave
		return c.group.Close(canceled, time.Second)
	}
	defer c.disconnect()
	limited, cancel := repl.WithTimeLimit(ctx, "the cleanup", clusterTimeout)
	defer cancel()
	members, unresponsive := c.responsiveMembers(limited)
	removeErr := c.removeVehicles(limited, members)
	err := cmp.Or(removeErr, unresponsive) // a silent member may have entries that no other has
	if err == nil {
		return nil
	}
	cause := repl.Plain(err) // not wrapped, because the program prints no error that wraps an interruption
	if ctx.Err() != nil {
		cause = "the cleanup was interrupted"
	}
	return fmt.Errorf(`vehicles with plates starting with %s may still be in the lot: %s; `+
		`list them with "read" and remove them with "track_exit"`,
		c.prefix, cause)
}

// responsiveMembers returns the members that have not ended and are not paused, and an error that names another one.
func (c *cluster) responsiveMembers(ctx context.Context) (members []*instance, unresponsive error) {
	for _, m := range c.members {
		probeCtx, cancel := context.WithTimeout(ctx, 3*time.Second)
		if _, err := m.fetchStats(probeCtx); err == nil {
			members = append(members, m)
		} else {
			unresponsive = fmt.Errorf("%s is not responding", m.name)
		}
		cancel()
	}
	return members, unresponsive
}

// removeVehicles removes the vehicles of bench that these members have.
func (c *cluster) removeVehicles(ctx context.Context, members []*instance) error {
	if len(members) == 0 {
		return nil
	}
	for {
		// A node can remove only entries that have reached it.
		if _, err := awaitEqualDigests(ctx, members); err != nil {
			return err
		}
		removed := 0
		for first := uint64(0); first < c.nextPlate.Load(); first += maxBatch {
			n, err := members[0].recordMovements(ctx, c.prefix, first, maxBatch, true)
			if err != nil {
				return err
			}
			removed += n
		}
		if removed == 0 {
			return nil
		}
	}
}

func withoutMember(members []*instance, excluded *instance) []*instance {
	return slices.DeleteFunc(slices.Clone(members), func(m *instance) bool { return m == excluded })
}

// platesPerPrefix is the number of plates with the same prefix: one for each number of six digits in base 36.
const platesPerPrefix = 36 * 36 * 36 * 36 * 36 * 36

// formatPlate returns the prefix, followed by the number as six digits in base 36. No real vehicle has such a plate.
func formatPlate(prefix string, number uint64) lot.Plate {
	return lot.Plate(prefix + strconv.FormatUint(platesPerPrefix+number, 36)[1:]) // [1:] removes the 1 of platesPerPrefix
}

// parsePlate returns the number of a plate with the given prefix. ok is false if p is not such a plate.
func parsePlate(p lot.Plate, prefix string) (number uint64, ok bool) {
	number, err := strconv.ParseUint(strings.TrimPrefix(string(p), prefix), 36, 64)
	return number, err == nil && formatPlate(prefix, number) == p
}
