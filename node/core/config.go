package core

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"parking/lot"
	"parking/node/core/credential"
	"parking/node/core/join"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/member"
)

// A Config configures a Node. Start with DefaultConfig.
type Config struct {
	Name    string           // unique in the cluster
	Cluster string           // the cluster's name; a node refuses nodes of other clusters
	Keys    *credential.Keys // computed from the cookie; equal on all nodes of the cluster

	Network member.Transport // New takes ownership of it
	join.Options

	Gates  Setting // the number of gates, if this node is the cluster's first
	Spaces Setting // the number of spaces, if this node is the cluster's first

	LogSize int            // the number of recent changes that the node keeps for others; 0: crdt.DefaultLog
	Push    Push           // how this node sends its changes to the other nodes
	Profile member.Profile // the kind of network between the nodes
	Ack     int            // the number of other nodes that must confirm a write, at most replica.MaxAcks
	Gossip  time.Duration  // the interval between rounds of gossip; 0: the default of Profile
	Pull    time.Duration  // the mean interval between pulls
	Now     func() time.Time
	Rand    *rand.Rand // New takes ownership of it
	Log     *slog.Logger

	Extensions
}

// Extensions let other packages change a node from outside. The zero value changes nothing. node.New fills
// all fields; its NewLedger calls node.Node.newLedger.
type Extensions struct {
	// WrapNetwork returns the network that the node uses instead of Config.Network. nameAt returns the name of the
	// member at an address, or "".
	WrapNetwork func(t member.Transport, nameAt func(addr string) string) member.Transport
	// NewCredentials returns the credentials that the node uses instead of a certificate that Config.Keys have signed.
	NewCredentials func(credential.Identity) (peer.Credentials, error)
	// WrapListener returns the listener that the node uses instead of l. Other nodes connect to this listener.
	WrapListener func(l net.Listener) net.Listener
	// NewLedger returns the ledger that the node uses instead of its own one. All nodes of a cluster need the same kind
	// of ledger.
	NewLedger func(*Parts) Ledger
	// AdmitPush gets the context of each message that another node has pushed, before the ledger does. It may block. After
	// an error, the lane of that message ends.
	AdmitPush func(context.Context) error
	// LosesPush reports whether the node ignores a change that another node has pushed. The node then gets this change
	// when it pulls.
	LosesPush func(from string) bool
	// LosesGossip reports whether the node ignores an event of gossip even before Serf can pass it on.
	LosesGossip func(payload []byte) bool
}

// Push is how a node sends its changes to the other nodes. They pull the changes that get lost.
type Push string

const (
	Gossip Push = "gossip" // as Serf user events
	Fanout Push = "fanout" // directly to each node; the same as Gossip if the cluster has more than 33 nodes
)

// A Setting is the initial number of gates or spaces.
type Setting struct {
	Value int
	Given bool // a user has chosen the value, so it is not a default
}

// DefaultConfig returns a configuration that still needs Name, Keys, Network and Rand.
func DefaultConfig() Config {
	return Config{
		Cluster: "parking",
		Gates:   Setting{Value: 4},
		Spaces:  Setting{Value: 100},
		Push:    Gossip,
		Profile: member.Laptop,
		Pull:    2 * time.Second,
		Now:     time.Now,
		Options: join.Options{Lookup: func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		}},
		Log: slog.New(slog.DiscardHandler),
	}
}

func (c *Config) validate() error {
	if err := cmp.Or(lot.CheckName("name", c.Name), lot.CheckName("cluster", c.Cluster)); err != nil {
		return err
	}
	switch {
	case c.Keys == nil, c.Network == nil, c.Rand == nil, c.Log == nil, c.Now == nil, c.Lookup == nil:
		return errors.New("keys, network, randomness, log, clock and look-ups are needed")
	case c.Gossip < 0 || c.Pull <= 0:
		return errors.New("the intervals must be positive")
	}
	return errors.Join(replica.CheckAcks(c.Ack), lot.CheckGates(c.Gates.Value), lot.CheckSpaces(c.Spaces.Value))
}

// Settings returns the initial settings of the lot.
func (c *Config) Settings() []lot.Setting {
	return []lot.Setting{{Name: "gates", Value: c.Gates.Value, Initial: true}, {Name: "spaces", Value: c.Spaces.Value, Initial: true}}
}
