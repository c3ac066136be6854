// Package fault breaks a running cluster, and repairs it again. It cuts or slows links between nodes, stops processes,
// sets clocks wrong and kills nodes.
//
// Every node has a [Controller]. When a user gives a command at one node, its Controller calls the Controller of each
// node that the command affects, including its own node. Injected faults do not affect these calls, so that the command
// to heal reaches a node that is cut off. Each node stores only its own faults.
//
// A link is one direction between two nodes. A [Transport] wraps the network of a node, and applies the faults of
// its links: lost, doubled and late packets, and slow and cut streams. So this package needs neither root nor a
// firewall, and works on a laptop and in containers.
package fault

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/wait"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/member"
)

// A Config has the dependencies of a Controller. They all belong to the same node.
type Config struct {
	Self     string // the name of this node
	Disabled bool   // makes this node refuse all faults
	Table    *Table // the faults on the links of this node
	Clock    *Clock // the wall clock of this node

	Members   func() []cluster.Member
	Direct    Direct                      // makes calls that ignore injected faults
	Ready     func(context.Context) error // blocks until this node has joined
	Reconnect func()                      // makes this node try at once to reach failed members

	Neighbours func() ([]cluster.Neighbour, error) // lists the other nodes on this host
	Signal     func(pid int, stop bool) error      // stops or continues a process
	Die        func()                              // ends this process at once

	Bus *event.Bus
	Log *slog.Logger
}

// A Controller injects faults into the cluster and removes them. It is safe for concurrent use. Methods that
// affect other nodes block until this node has joined.
type Controller struct {
	cfg   Config
	ended atomic.Bool // set at the end of Run, so that timers that still run do not change faults

	mu         sync.Mutex
	paused     map[string]*pause // processes that this node has stopped, by node name
	clockFault *Fault            // nil while the clock is right
}

// New returns a controller without faults.
func New(cfg Config) *Controller {
	return &Controller{cfg: cfg, paused: make(map[string]*pause)}
}

// Run removes the faults of nodes that leave or restart. When ctx ends, Run resumes the processes that this node has
// stopped, because no other node knows that they are stopped.
func (c *Controller) Run(ctx context.Context) {
	incarnations := make(map[string]uint64)
	for ctx.Err() == nil {
		changed := c.cfg.Bus.SiteChanged.Next()
		for _, m := range c.cfg.Members() {
			last, known := incarnations[m.Name]
			incarnations[m.Name] = m.Incarnation
			switch {
			case m.Self:
			case m.Status == member.Left:
				c.removeFaultsOf(m.Name, "left", nil)
			case known && last != m.Incarnation && len(c.cfg.Table.Faults()) > 0:
				// Keep the faults that the new process knows, because users injected them after the restart.
				replies, _ := faultsCall.sendTo(ctx, c, []cluster.Member{m}, &wire.FaultsRequest{})
				c.removeFaultsOf(m.Name, "restarted", replies[m.Name].GetFaults())
			}
		}
		c.removeEndedPauses()
		wait.Until(ctx, changed)
	}
	c.ended.Store(true)
	c.resumeProcesses(c.cfg.Self, func(*pause) bool { return true })
}

// removeFaultsOf removes the faults on the links of a node, except the faults in keep.
func (c *Controller) removeFaultsOf(name, reason string, keep []*wire.Fault) {
	healed := c.healHere("", name+" "+reason, func(f Fault, l Link) bool {
		kept := slices.ContainsFunc(keep, func(k *wire.Fault) bool { return k.GetId() == f.ID })
		return !kept && (l.From == name || l.To == name)
	})
	if len(healed) > 0 {
		c.cfg.Reconnect()
	}
}

// CheckFaults returns an error if this node was started with --no-faults.
func (c *Controller) CheckFaults() error {
	if c.cfg.Disabled {
		return lot.Refuse(lot.Refused, "%s was started with --no-faults", c.cfg.Self)
	}
	return nil
}

// publish completes the event e with a description of the fault f. Then it logs the event, and emits it on the bus.
func (c *Controller) publish(f Fault, e news.FaultChanged) {
	e.ID, e.What, e.Hinders = f.ID, f.What, f.Hinders()
	if f.Stops {
		e.Pauses = f.Node
	}
	level, message := slog.LevelInfo, "fault removed"
	if e.Transition == news.Injected {
		level, message = slog.LevelWarn, "fault injected"
	}
	c.cfg.Log.Log(context.Background(), level, message, "what", e.What, "part", e.Part, "by", e.By, "reason", e.Reason)
	event.On[news.FaultChanged](c.cfg.Bus).Emit(e)
}

// Links returns the faults on the links of this node.
func (c *Controller) Links() *Table { return c.cfg.Table }

// InForce returns the faults that this node stores: faults on its links, a wrong clock, and the pauses of
// processes that it has stopped.
func (c *Controller) InForce() []Fault {
	c.removeEndedPauses()
	all := c.cfg.Table.Faults()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.paused {
		all = append(all, p.Fault)
	}
	if c.clockFault != nil {
		all = append(all, *c.clockFault)
	}
	return all
}

// answerFaults returns the faults that this node stores, and the names of the other nodes that it sees alive.
func (c *Controller) answerFaults(_ lot.Host, _ *wire.FaultsRequest) *wire.FaultsReply {
	reply := &wire.FaultsReply{}
	for _, m := range c.cfg.Members() {
		if m.Status == member.Alive && !m.Self {
			reply.Sees = append(reply.Sees, m.Name)
		}
	}
	for _, f := range c.InForce() {
		f.What = f.Describe()
		reply.Faults = append(reply.Faults, encodeFault(f))
	}
	return reply
}

// An ActiveFault is a fault, with the names of the nodes on which it is in force.
type ActiveFault struct {
	Fault
	On []string // sorted
}

// Faults returns the faults on all nodes that answer, the oldest first.
func (c *Controller) Faults(ctx context.Context) (all []ActiveFault, err error) {
	if err := c.cfg.Ready(ctx); err != nil {
		return nil, err
	}
	byID := make(map[uint64]ActiveFault)
	replies, _ := faultsCall.sendTo(ctx, c, c.members(), &wire.FaultsRequest{})
	for name, r := range replies {
		for _, w := range r.GetFaults() {
			if f, err := decodeFault(w); err == nil {
				on := append(byID[f.ID].On, name)
				if f.Node != "" {
					on = []string{f.Node}
				}
				byID[f.ID] = ActiveFault{f, on}
			}
		}
	}
	for _, f := range byID {
		slices.Sort(f.On)
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b ActiveFault) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.ID, b.ID))
	})
	return all, nil
}
