package node

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"time"

	"parking/lot"
	"parking/node/consensus"
	"parking/node/cookie"
	"parking/node/cookie/rotation"
	"parking/node/core"
	"parking/node/core/cluster"
	"parking/node/core/join"
	"parking/node/core/replica"
	"parking/node/disk"
	"parking/node/internal/private"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/member"
)

// The kinds of ledger. Ledger is the default.
const (
	Ledger     = replica.DefaultLedger
	RaftLedger = consensus.Name
)

// If Run returns one of these errors, the caller can try again: after a NameTakenError with another name, and after an
// UnreachableError with the same configuration.
type (
	NameTakenError   = join.NameTakenError
	UnreachableError = join.UnreachableError
)

// A Config configures a node. Start with DefaultConfig.
type Config struct {
	Name    string       // unique in the cluster
	Cluster string       // the cluster's name; this node refuses nodes of other clusters
	Keys    *cookie.Keys // computed from the cookie; equal on all nodes of the cluster

	Network   member.Transport // New takes ownership of it
	Directory Directory        // lists the nodes of this host; nil: this node does not use such a list
	Apart     bool             // this node does not join the nodes that Directory lists
	Vault     CookieStore      // saves a rotated cookie for the next start; nil: the caller must save it
	History   history.Archive  // stores the histories of this host's nodes; nil: this node has no history
	Data      disk.FS          // keeps the lot for the next start, for example a disk.Dir; nil: the lot is only in memory
	Join      []string         // HOST:PORT of nodes to join
	MustJoin  bool             // Run fails if a node in Join cannot be reached
	Lookup    join.Lookup      // resolves the host names in Join; nil: the system's resolver
	Seeds     Seeds            // lists more nodes to join; nil: none

	Gates  Setting // the number of gates, if this node is the cluster's first
	Spaces Setting // the number of spaces, if this node is the cluster's first

	Ledger   string        // "crdt", which is the default, or "raft"; equal on all nodes of the cluster
	Push     Push          // how this node sends its changes to the other nodes
	Profile  Profile       // the kind of network between the nodes
	Ack      int           // the number of other nodes that must confirm a write, at most MaxAck
	Gossip   time.Duration // the interval between rounds of gossip; 0: the default of Profile
	Pull     time.Duration // the mean interval between pulls
	NoFaults bool          // refuse kill-node and injected faults
	Signal   Signal        // stops and continues processes; nil: this node cannot pause other nodes of its host
	Exec     Exec          // runs the commands that users type at live pages; nil: this node refuses them
	Page     func() string // returns the address of this node's live page, or ""; nil: this node has no page
	Die      func()        // ends the process without leaving the cluster; must not return
	KeyLog   io.Writer     // gets the TLS secrets of the connections that faults can affect, as tls.Config.KeyLogWriter does; may be nil
	Now      func() time.Time
	Rand     *rand.Rand // New takes ownership of it
	Log      *slog.Logger

	sizes private.Sizes
}

// CheckLedger returns an error unless name is a kind of ledger.
func CheckLedger(name string) error {
	return checkName("ledger", name, replica.DefaultLedger, consensus.Name)
}

// checkName returns an error unless name is one of the two valid names.
func checkName[S ~string](what string, name, valid, other S) error {
	if name == valid || name == other {
		return nil
	}
	return lot.Refuse(lot.Usage, "the %s %.40q is not %s or %s", what, name, valid, other)
}

// The configuration uses these types. The packages core, join and member declare them.
type (
	Seeds   = join.Seeds
	Push    = core.Push
	Profile = member.Profile
	Setting = core.Setting
)

// The values of Push and Profile.
const (
	Gossip = core.Gossip   // as Serf user events
	Fanout = core.Fanout   // directly to each node; the same as Gossip if the cluster has more than 33 nodes
	Laptop = member.Laptop // nodes of one host
	LAN    = member.LAN    // nodes of several hosts or pods
)

// ParsePush returns the Push with that name, or an error that lists the valid names.
func ParsePush(s string) (Push, error) {
	return Push(s), checkName("push lane", Push(s), Gossip, Fanout)
}

// ParseProfile returns the Profile with that name, or an error that lists the valid names.
func ParseProfile(s string) (Profile, error) {
	return Profile(s), checkName("profile", Profile(s), Laptop, LAN)
}

// MaxAck is the largest number of other nodes that a write can wait for.
const MaxAck = replica.MaxAcks

// CheckAck returns an error unless n is from 0 to MaxAck.
func CheckAck(n int) error { return replica.CheckAcks(n) }

// WithAck returns a context for writes that wait until the given number of other nodes has confirmed them. It
// overrides Config.Ack.
func WithAck(ctx context.Context, others int) context.Context { return core.WithAck(ctx, others) }

// DefaultConfig returns the default configuration. The caller must still set Name, Keys, Network and Rand.
func DefaultConfig() Config {
	c := core.DefaultConfig()
	return Config{
		Cluster: c.Cluster,
		Gates:   c.Gates,
		Spaces:  c.Spaces,
		Ledger:  Ledger,
		Push:    c.Push,
		Profile: c.Profile,
		Pull:    c.Pull,
		Die:     func() { panic("node: nobody said how to die") },
		Now:     c.Now,
		Log:     c.Log,
	}
}

// coreConfig returns the configuration of the core. Config repeats the fields of core.Config instead of embedding them,
// so that other programs can write a Config as one literal.
func (c *Config) coreConfig() core.Config {
	coreCfg := core.Config{
		Name:    c.Name,
		Cluster: c.Cluster,
		Keys:    c.Keys,
		Network: c.Network,
		Options: join.Options{Apart: c.Apart, Join: c.Join, MustJoin: c.MustJoin, Lookup: c.Lookup, Seeds: c.Seeds},
		Gates:   c.Gates,
		Spaces:  c.Spaces,
		Push:    c.Push,
		Profile: c.Profile,
		Ack:     c.Ack,
		Gossip:  c.Gossip,
		Pull:    c.Pull,
		Now:     c.Now,
		Rand:    c.Rand,
		Log:     c.Log,
		LogSize: c.sizes.Log,
	}
	if c.Directory != nil {
		coreCfg.Directory = c.Directory
	}
	return coreCfg
}

func (c *Config) validate() error {
	if c.Die == nil || c.Rand == nil || c.Now == nil {
		return errors.New("randomness, a clock and a way to die are needed")
	}
	return errors.Join(
		CheckLedger(c.Ledger), checkName("push lane", c.Push, Gossip, Fanout), checkName("profile", c.Profile, Laptop, LAN),
	)
}

func (c *Config) closeNetwork() {
	if c.Network != nil {
		_ = c.Network.Shutdown()
	}
}

// A Directory lists the nodes of this host that belong to the same cluster, also while their cookie changes. If it
// also implements fault.Board and fault.Processes, these nodes share their pauses.
type Directory interface {
	join.Directory
	// Accept sets the fingerprints of the cookies that this node accepts. The directory lists this node under the first
	// fingerprint. A node with any of these cookies is a neighbour. The directory also warns each node that starts with a
	// cookie from the list retired.
	Accept(fingerprints, retired []string) error
}

// Signal stops or continues the process of another node on this host.
type Signal func(pid int, stop bool) error

// A Neighbour is another node on this host.
type Neighbour = cluster.Neighbour

// The methods that change the cookie use these types. Package rotation declares them.
type (
	Cookie   = rotation.Cookie
	Rotation = rotation.Result
	Rotated  = rotation.NodeResult

	CookieStore = rotation.CookieStore
	Vault       = CookieStore // Deprecated: use CookieStore.
)

// The methods that inject and heal faults use these types. Package fault declares them.
type (
	Selection  = fault.Selection
	FaultState = fault.ActiveFault
)

// WithKeep returns a context in which Inject and Partition make a fault that outlives the kills, leaves and restarts of
// its nodes, as the option --keep does.
func WithKeep(ctx context.Context) context.Context { return fault.WithKeep(ctx) }

// MaxPause is the longest duration of a pause.
const MaxPause = fault.MaxPause
