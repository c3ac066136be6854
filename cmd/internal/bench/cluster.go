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

	"parking/cmd/internal/process"
	"parking/lot"
	"parking/repl"
	"parking/repl/attach"
)

// clusterTimeout bounds each wait for the cluster, such as for startup or convergence. These take only seconds unless
// the machine is busy.
const clusterTimeout = 2 * time.Minute

// A cluster is the set of nodes under test, which bench has either started or attached to.
type cluster struct {
	members   []*instance    // not synchronized; new nodes are appended
	group     *process.Group // nil if attached
	flags     []string       // passed to each new node
	prefix    string         // plate prefix; random if attached, so that concurrent benchmarks don't collide
	nextPlate atomic.Uint64  // lowest unreserved plate number
	vehicles  atomic.Int64   // how many vehicles the lot should hold
	free      uint64         // free spaces at the time of attaching
	warnFull  func()         // Config.WarnFull if attached, otherwise nil
}

// openCluster attaches to cfg.Targets. Without targets, it returns an empty cluster for startNodes to populate.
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

// reservePlates allocates count consecutive plate numbers. It is safe for concurrent use.
func (c *cluster) reservePlates(count int) (first uint64) {
	end := c.nextPlate.Add(uint64(count))
	if c.warnFull != nil && end >= c.free {
		c.warnFull()
	}
	return end - uint64(count)
}

func nodeNames(count int) []string {
	names := []string{"larry", "gary", "harry", "moe", "curly", "shemp"}
	for i := len(names); i < count; i++ {
		names = append(names, fmt.Sprintf("node%d", i+1))
	}
	return names[:count]
}

// startNodes starts the named nodes concurrently and waits until they are ready. The lot gets the maximum capacity so
// that it won't fill up, unless c.flags override that.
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

// startAll boots the cluster and waits for it to converge. The first node starts alone so that it owns every gate.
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

// awaitExit removes m from the cluster and waits for its process to exit.
func (c *cluster) awaitExit(ctx context.Context, m *instance) error {
	ctx, cancel := repl.WithTimeLimit(ctx, "waiting for a node to exit", clusterTimeout)
	defer cancel()
	c.members = withoutMember(c.members, m)
	return m.proc.Wait(ctx)
}

// recordEntries parks count new vehicles through m in one batch.
func (c *cluster) recordEntries(ctx context.Context, m *instance, count int) error {
	first := c.reservePlates(count)
	moved, err := m.recordMovements(ctx, c.prefix, first, count, false)
	c.vehicles.Add(int64(moved))
	return err
}

// close kills the nodes if bench started them. Otherwise it removes bench's vehicles, giving up when ctx is done.
func (c *cluster) close(ctx context.Context) error {
	if c.group != nil {
		canceled, cancel := context.WithCancel(ctx)
		cancel() // makes Close skip the graceful shutdown
		return c.group.Close(canceled, time.Second)
	}
	defer c.disconnect()
	limited, cancel := repl.WithTimeLimit(ctx, "the cleanup", clusterTimeout)
	defer cancel()
	members, unresponsive := c.responsiveMembers(limited)
	removeErr := c.removeVehicles(limited, members)
	err := cmp.Or(removeErr, unresponsive) // an unresponsive member may hold unreplicated entries
	if err == nil {
		return nil
	}
	cause := repl.Plain(err) // don't wrap: parking exits silently on errors that wrap an interrupt
	if ctx.Err() != nil {
		cause = "the cleanup was interrupted"
	}
	return fmt.Errorf(`vehicles with plates starting with %s may still be in the lot: %s; `+
		`list them with "read" and remove them with "track_exit"`,
		c.prefix, cause)
}

// responsiveMembers probes each member and returns those that answer, plus an error for the last one that doesn't.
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

// removeVehicles records exits for all reserved plates, repeating until a pass finds none left in the lot.
func (c *cluster) removeVehicles(ctx context.Context, members []*instance) error {
	if len(members) == 0 {
		return nil
	}
	for {
		// An exit removes only the entries that its node has observed.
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

// platesPerPrefix is the number of six-digit base-36 suffixes.
const platesPerPrefix = 36 * 36 * 36 * 36 * 36 * 36

// formatPlate appends number to prefix as six base-36 digits. Prefixes start with "~" to stay clear of real plates.
func formatPlate(prefix string, number uint64) lot.Plate {
	return lot.Plate(prefix + strconv.FormatUint(platesPerPrefix+number, 36)[1:]) // zero-pad by adding a leading 1 and dropping it
}

// parsePlate is the inverse of formatPlate.
func parsePlate(p lot.Plate, prefix string) (number uint64, ok bool) {
	number, err := strconv.ParseUint(strings.TrimPrefix(string(p), prefix), 36, 64)
	return number, err == nil && formatPlate(prefix, number) == p
}
