// Package fault breaks a running cluster, and repairs it again. It cuts or slows links between nodes, stops processes,
// sets clocks wrong and kills nodes.
//
// Every node has a [Controller]. The faults of links and clocks are a state that all nodes replicate: a command changes
// the records at one node (record.go), which exchanges them with all others before it answers (exchange.go). Each node
// applies its own part (state.go), and keeps calling the nodes that lag (reconcile.go). These calls ignore injected
// faults, so that a heal reaches a node that is cut off. A pause concerns one computer, whose nodes share it through a
// [Board], and compare it with the state of the process (process.go).
//
// While a fault is in force, each node compares its state with a random node every 30 seconds. To notice a restart, it
// calls each second all nodes of the fault that have ended, and one that is out of reach on another computer. A heal
// leaves a tombstone, which each new process gets, so a node that has missed the heal cannot bring the fault back.
//
// A link is one direction between two nodes, its endpoints. A [Transport] wraps a node's network and applies the faults of
// its links: lost, doubled and late packets, and slow and cut streams. So this package needs neither root nor a
// firewall, and works on a laptop and in containers.
package fault

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/event"
	"parking/node/event/news"
)

// A Config has the dependencies of a Controller. They all belong to the same node.
type Config struct {
	Self     string // the name of this node
	Disabled bool   // makes this node refuse all faults
	Table    *Table // the faults on the links of this node
	Clock    *Clock // the wall clock of this node
	Guard    *Guard // New connects it to the Controller; may be nil

	Members   func() []cluster.Member
	Remember  func(h lot.Host, addr string) // cluster.View.Remember; may be nil
	MarkLeft  func(lot.Host)                // cluster.View.MarkLeft; may be nil
	KeepAlive func(lot.Host)                // cluster.View.KeepAlive; may be nil
	Direct    Direct                        // makes calls that ignore injected faults
	Ready     func(context.Context) error   // blocks until this node has joined
	Reconnect func()                        // makes this node try at once to reach failed members

	Neighbours func() ([]cluster.Neighbour, error)     // lists the other nodes on this host
	Signal     func(pid int, stop bool) error          // stops or continues a process
	IsStopped  func(pid int) (isStopped, isKnown bool) // Processes.IsStopped; nil: the state of a process is never known
	Board      Board                                   // nil: this node shares no notes
	Die        func()                                  // ends this process at once

	Bus *event.Bus
	Log *slog.Logger
}

// A Controller injects faults into the cluster and removes them. It is safe for concurrent use. Methods that
// affect other nodes block until this node has joined.
type Controller struct {
	cfg       Config
	isLeaving atomic.Bool // set at the end of Run, when this node begins to leave
	hasLeft   atomic.Bool // set for the last exchange, after the leave
	changed   wait.Signal // sent after each change of the records
	strangers peer.Strangers
	newcomers sync.Map // by name, the latest cluster.Member that has started during a fault; a cut may keep it out of the view

	mu sync.Mutex
	state
	clockFault *Fault // nil while the clock is right
	isKeeping  bool   // the board says that this node keeps a fault

	pauses pauses
}

// New returns a controller without faults.
func New(cfg Config) *Controller {
	if cfg.Remember == nil {
		cfg.Remember = func(lot.Host, string) {}
	}
	if cfg.MarkLeft == nil {
		cfg.MarkLeft = func(lot.Host) {}
	}
	if cfg.KeepAlive == nil {
		cfg.KeepAlive = func(lot.Host) {}
	}
	if cfg.Board == nil {
		cfg.Board = new(MemoryBoard)
	}
	if cfg.IsStopped == nil {
		cfg.IsStopped = func(int) (bool, bool) { return false, false }
	}
	c := &Controller{cfg: cfg}
	c.state = state{
		records:  make(map[uint64]record),
		learned:  make(map[uint64]uint64),
		acked:    make(map[uint64]uint64),
		released: make(map[cluster.Member]time.Time),
	}
	c.pauses.reported = make(map[uint64]pause)
	c.pauses.active = make(map[uint64]pause)
	c.pauses.identifier = noIdentifier{}
	if id, ok := cfg.Board.(identifier); ok {
		c.pauses.identifier = id
	}
	if cfg.Guard != nil {
		cfg.Guard.c = c
	}
	cfg.Bus.End.Attach(c.announceLeave)
	return c
}

// CheckFaults returns an error if this node was started with --no-faults.
func (c *Controller) CheckFaults() error {
	if c.cfg.Disabled {
		return lot.Refuse(lot.Refused, "%s was started with --no-faults", c.cfg.Self)
	}
	return nil
}

// restarted follows the name of a node in the reason why its links were healed. Reasons pass between nodes of
// different versions, so it must never change.
const restarted = " restarted"

// publish completes the event e with a description of the fault f. Then it logs the event, and emits it on the bus.
func (c *Controller) publish(f Fault, e news.FaultChanged) {
	e.ID = f.ID
	e.What = f.What
	e.Hinders = f.Hinders()
	if f.Stops {
		e.Pauses = f.Node
	}
	details := []any{"what", e.What, "part", e.Part, "by", e.By, "reason", e.Reason}
	if strings.HasSuffix(e.Reason, restarted) && !f.Keep && !strings.HasPrefix(f.What, "pause ") {
		e.Hint = "with " + KeepOption + ", a fault outlives restarts"
		details = append(details, "hint", e.Hint)
	}
	if e.Transition == news.Injected {
		c.cfg.Log.Warn("fault injected", details...)
	} else {
		c.cfg.Log.Info("fault removed", details...)
	}
	event.On[news.FaultChanged](c.cfg.Bus).Emit(e)
}

// Links returns the faults on the links of this node.
func (c *Controller) Links() *Table { return c.cfg.Table }

// InForce returns the faults that this node applies: faults on its links, a wrong clock, and the pauses of
// processes that it has stopped. If that node ends, the other nodes of the computer take its pauses over.
func (c *Controller) InForce() []Fault { return append(c.applied(), c.reportedPauses()...) }

// applied returns the faults of this node's links and clock.
func (c *Controller) applied() []Fault {
	c.mu.Lock()
	defer c.mu.Unlock()
	// The table keeps a fault until its last link is healed, so that the node's history has the end of the whole fault.
	all := slices.DeleteFunc(c.cfg.Table.Faults(), func(f Fault) bool { return !slices.Contains(f.names(), c.cfg.Self) })
	if c.clockFault != nil {
		all = append(all, *c.clockFault)
	}
	return all
}

// hasFaults reports whether this node knows of a fault that is not over.
func (c *Controller) hasFaults() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.active()) > 0
}

// hasUpdatesFor reports whether a process may lack a record of this node, even if it is only a tombstone.
func (c *Controller) hasUpdatesFor(incarnation uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.acked[incarnation] < c.version
}

// An ActiveFault is a fault, with the names of the nodes on which it is in force.
type ActiveFault struct {
	Fault
	On []string // sorted
}

// Faults returns the faults that are in force, the oldest first. A fault of links is on the nodes that answer and apply
// it; these may be none, if all its nodes are paused, or wait for their restart.
func (c *Controller) Faults(ctx context.Context) (all []ActiveFault, err error) {
	if err := c.cfg.Ready(ctx); err != nil {
		return nil, err
	}
	byID := make(map[uint64]ActiveFault)
	for name, res := range c.sync(ctx, everyNode) {
		for _, w := range res.reply.GetFaults() {
			f, err := decodeFault(w)
			if err != nil {
				continue
			}
			if f.Node != "" || slices.Contains(f.names(), name) {
				byID[f.ID] = ActiveFault{f, append(byID[f.ID].On, name)}
			}
		}
	}
	c.mu.Lock()
	for _, r := range c.active() {
		listed := byID[r.ID]
		missedHeal := len(listed.Links) > len(r.Links) // an old node may have missed a heal
		if r.isInForce() && !missedHeal {
			r.What = r.Describe()
			byID[r.ID] = ActiveFault{r.Fault, append([]string{}, listed.On...)}
		}
	}
	c.mu.Unlock()
	for _, f := range byID {
		slices.Sort(f.On)
		if f.Node != "" {
			f.On = []string{f.Node}
		}
		all = append(all, f)
	}
	slices.SortStableFunc(all, func(a, b ActiveFault) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.ID, b.ID))
	})
	return all, nil
}
