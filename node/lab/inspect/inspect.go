// Package inspect explains what is in a replica: how each entry and exit of a plate reached it, how a change spread to
// all nodes, and how two replicas differ. It changes nothing, and injected faults do not affect its calls.
package inspect

import (
	"context"

	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/lab/fault"
	"parking/node/member"
)

// A Config has the dependencies of an Inspector. They all belong to the same node.
type Config struct {
	Self    string // the name of this node
	Replica *replica.Store
	Bus     *event.Bus
	Ready   func(context.Context) error // blocks until this node has joined
	Members func() []cluster.Member
	Direct  fault.Direct // makes calls that ignore injected faults
	// GossipRoute returns the route of the latest gossip event whose payload fulfils a condition.
	GossipRoute func(isWanted func(payload []byte) bool) (member.Route, bool)
	IsRaft      bool // this node belongs to a Raft group, whose leader sends all changes
}

// An Inspector explains what is in the replica of one node.
type Inspector struct {
	cfg     Config
	arrived arrivals
}

// New returns an Inspector that remembers how changes come into the replica from now on.
func New(cfg Config) *Inspector {
	i := &Inspector{cfg: cfg}
	cfg.Bus.Applied.Attach(i.arrived.addApplied)
	cfg.Bus.Merged.Attach(i.arrived.addPush)
	return i
}
