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

// A Config configures a [Node]. Start from [DefaultConfig].
type Config struct {
	Name    string           // must be unique within the cluster
	Cluster string           // nodes with a different cluster name are rejected
	Keys    *credential.Keys // derived from the cookie, which all members share

	Network member.Transport // New takes ownership of it
	join.Options

	Gates  Setting // initial number of gates, used only by a new lot
	Spaces Setting // initial number of spaces, used only by a new lot

	LogSize int // recent mutations kept to serve deltas; 0 means crdt.DefaultLog
	Push    Push
	Profile member.Profile // tunes gossip and failure detection for the network
	Ack     int            // peers that must acknowledge each write, up to replica.MaxAcks
	Gossip  time.Duration  // gossip interval; 0 means the Profile's default
	Pull    time.Duration  // mean anti-entropy interval when idle
	Now     func() time.Time
	Rand    *rand.Rand // New takes ownership of it
	Log     *slog.Logger

	Extensions
}

// Extensions holds optional hooks for features outside the core, such as Raft, persistence and fault injection. Any of
// them may be nil. See node.Node.buildCore for how they are wired up.
type Extensions struct {
	// WrapNetwork wraps [Config.Network]. nameAt maps an address to a member's name, or to "" if it is unknown.
	WrapNetwork func(t member.Transport, nameAt func(addr string) string) member.Transport
	// NewCredentials replaces the default credentials, a certificate signed with [Config.Keys].
	NewCredentials func(credential.Identity) (peer.Credentials, error)
	// WrapListener wraps the listener that accepts connections from peers.
	WrapListener func(l net.Listener) net.Listener
	// NewLedger replaces the default CRDT ledger. It is called before the Controller, Joiner and Agent exist. All
	// members must use the same kind of ledger.
	NewLedger func(*Parts) Ledger
	// AdmitPush is called before the ledger receives a direct push, and may block. If it returns an error, the push is
	// rejected and its connection is closed.
	AdmitPush func(context.Context) error
	// LosesPush reports whether to drop a gossiped or direct push from the named node. Pulls are unaffected.
	LosesPush func(from string) bool
	// LosesGossip reports whether to drop an incoming gossip event before Serf can deliver or forward it.
	LosesGossip func(payload []byte) bool
}

// Push selects how a node sends new mutations to its peers. Either way, anti-entropy repairs any losses.
type Push string

const (
	Gossip Push = "gossip" // as Serf user events
	Fanout Push = "fanout" // directly to each peer; falls back to Gossip above 33 nodes
)

// A Setting is the initial number of gates or spaces.
type Setting struct {
	Value int
	Given bool // Value was chosen explicitly rather than defaulted
}

// DefaultConfig returns the default configuration. The caller must still set Name, Keys, Network and Rand.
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

// Settings returns the settings to bootstrap a new lot with.
func (c *Config) Settings() []lot.Setting {
	return []lot.Setting{{Name: "gates", Value: c.Gates.Value, Initial: true}, {Name: "spaces", Value: c.Spaces.Value, Initial: true}}
}
