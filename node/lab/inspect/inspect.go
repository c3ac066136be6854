// Package inspect answers diagnostic queries about replicas: why a vehicle is or isn't in the lot (why.go), how a change
// reached each node (spread.go), and how two replicas differ (diff.go). Start with why.go.
//
// A replica doesn't remember how its changes arrived, so the [Inspector] records that from the event bus. Queries are
// read-only and bypass injected faults, so they work across a partition.
package inspect

import (
	"context"

	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/lab/fault"
	"parking/node/member"
)

// Config holds an Inspector's dependencies. See node.Node.attachLab for how a node wires them up.
type Config struct {
	Self    string // this node's name
	Replica *replica.Store
	Bus     *event.Bus
	Ready   func(context.Context) error // blocks until the node has finished starting
	Members func() []cluster.Member
	Direct  fault.Direct // dials peers, bypassing injected faults
	// GossipRoute returns the route of the latest gossip message whose payload satisfies isWanted.
	GossipRoute func(isWanted func(payload []byte) bool) (member.Route, bool)
	IsRaft      bool
}

// An Inspector answers queries about one node's replica.
type Inspector struct {
	cfg     Config
	arrived arrivals
}

// New returns an Inspector and attaches it to cfg.Bus. It can trace only changes that arrive after this call.
func New(cfg Config) *Inspector {
	i := &Inspector{cfg: cfg}
	cfg.Bus.Applied.Attach(i.arrived.addApplied)
	cfg.Bus.Merged.Attach(i.arrived.addPush)
	return i
}
