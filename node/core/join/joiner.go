package join

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/core/lifecycle"
	"parking/node/core/peer"
	"parking/node/core/replica"
	"parking/node/core/wait"
	"parking/node/event"
	"parking/node/member"
)

// A Directory lists the nodes of this host that belong to this node's cluster.
type Directory interface {
	// Publish adds this node to the list, with the address at which it listens.
	Publish(addr string, incarnation uint64) error
	// Neighbours returns the other nodes. If two nodes both call Publish before Neighbours, at least one sees the
	// other.
	Neighbours() ([]cluster.Neighbour, error)
}

// A Lookup returns the addresses of a host, the preferred ones first. It takes a few seconds at most.
type Lookup func(ctx context.Context, host string) ([]netip.Addr, error)

// A Puller is the part of core.Ledger that brings the state of the cluster to a node that joins.
type Puller interface {
	// PullWith asks the named node for the changes that this replica lacks, and adds them. The node need not be a
	// member yet. PullFrom does the same with a member.
	PullWith(ctx context.Context, client wireconnect.PeerClient, name string) error
	PullFrom(ctx context.Context, name string) error
	// PullChanges does the same as PullFrom, but never fetches a whole state. behind reports whether this replica needs
	// a whole state.
	PullChanges(ctx context.Context, name string) (behind bool, err error)
	// Open lets the ledger merge gossip and pull changes by itself. Before Open, it ignores gossip, and pulls only
	// when one of the methods above is called.
	Open()
	// AdoptCluster gives this node the settings and gate claims of the cluster that it has joined.
	AdoptCluster() (changed bool)
}

// Gates controls the gates of this node. Between Hold and Release no gate starts or stops.
type Gates interface {
	Hold()
	Release()
}

// Faults are the faults that users have injected. A node learns them before it joins, so that it carries no change across
// a cut. fault.Guard implements the interface.
type Faults interface {
	// AskNeighbours learns the faults from those nodes of this host that keep any. Without faults, it makes no call.
	AskNeighbours(ctx context.Context, neighbours []cluster.Neighbour)
	// Ask learns the faults from the node at an address.
	Ask(ctx context.Context, name, addr string)
	// IsCut reports whether a fault stops the streams between this node and the named one.
	IsCut(name string) bool
}

// noFaults are the Faults of a node without a lab.
type noFaults struct{}

func (noFaults) AskNeighbours(context.Context, []cluster.Neighbour) {}
func (noFaults) Ask(context.Context, string, string)                {}
func (noFaults) IsCut(string) bool                                  { return false }

// Options say which other nodes a node joins.
type Options struct {
	Directory Directory // lists the nodes of this host; nil: this node does not use such a list
	Apart     bool      // publish this node in Directory, but do not join the nodes there
	Join      []string  // HOST:PORT of nodes to join
	MustJoin  bool      // fail if a node in Join, or every other node in Seeds, cannot be reached
	Lookup    Lookup    // resolves the host names in Join
	Seeds     Seeds     // lists more nodes to join; nil: none
	Faults    Faults    // nil: users cannot inject any

	// Rotating returns the name of the node that is replacing the cluster's cookie (its shared secret) now, or "".
	// Newcomers must wait until the replacement ends. Nil means that the cookie never changes.
	Rotating func() string
	// OnOtherCookie is called if a failed member answers again, but has another cookie than this node. It may be nil.
	OnOtherCookie func(m cluster.Member, err error)
}

// Config has the options of a Joiner, and the parts of the node that it uses.
type Config struct {
	Options
	Self        lot.Host
	Addr        netip.AddrPort   // the address at which this node listens
	Network     member.Transport // dials without the network faults that users inject
	Dialer      peer.Dialer
	Credentials peer.Credentials
	View        *cluster.View
	Links       *cluster.Links
	Replica     *replica.Store
	Ledger      Puller
	Kind        string // the kind of ledger, which is the same on all nodes of a cluster
	Profile     member.Profile
	HasPackets  func() bool // member.Agent.HasPackets; nil: the joiner does not check that UDP arrives
	Gates       Gates
	Life        *lifecycle.Lifecycle
	Bus         *event.Bus
	Log         *slog.Logger
}

// A Joiner joins the cluster and keeps this node joined.
type Joiner struct {
	Config
	search       *search
	reconnect    chan struct{} // wakes reconnectFailed
	strangers    peer.Strangers
	requiresPeer bool // see RequirePeer

	joinState joinState
	lotState  lotState
	syncState syncState

	departed  atomic.Value // []cluster.Member: those that redialDeparted calls
	unreached atomic.Value // []unreachedNeighbour: those that may have the lot; nil until Start has dialled all neighbours
}

// New returns a Joiner that does nothing before Start.
func New(cfg Config) *Joiner {
	if cfg.Rotating == nil {
		cfg.Rotating = func() string { return "" }
	}
	j := &Joiner{Config: cfg, reconnect: make(chan struct{}, 1)}
	j.search = newSearch(&j.Config, j.greet, j.joinNode)
	return j
}

// RequirePeer makes Start fail if every address in Join leads back to this node. Call it before Start. It isn't one of the
// Options because those are public API.
func RequirePeer(j *Joiner) { j.requiresPeer = true }

const (
	maxCallers      = 64          // limits the callers of Hello that this node has not called back yet
	rotationTimeout = time.Minute // how long Start waits until the nodes in Join have rotated the cookie
)

// These texts tell people why a node is not ready.
const (
	joining          = "joining"
	awaitingRotation = "waiting for the cookie to be rotated"
	nobodyAnswers    = "no answer from the nodes that it should join"
)

// Start joins the nodes that it finds and pulls their state. If this node cannot start, or must not, Start
// returns an error of one line that tells the user what to do.
func (j *Joiner) Start(ctx context.Context) error {
	j.lotState.noteDisk(j.Replica.Gates() != 0)
	var neighbours []cluster.Neighbour
	if j.Directory != nil {
		err := j.Directory.Publish(j.Addr.String(), j.Self.Incarnation)
		if err == nil && !j.Apart {
			neighbours, err = j.Directory.Neighbours()
		}
		if err != nil {
			return err
		}
	}
	j.Faults.AskNeighbours(ctx, neighbours)
	if err := j.joinConfigured(ctx); err != nil {
		return err
	}
	unreached, err := j.joinNeighbours(ctx, neighbours)
	if err != nil {
		return err
	}
	if err := j.search.start(ctx, j.joinState.hasJoined); err != nil {
		return err
	}
	if err := j.joinOwnSide(ctx); err != nil {
		return err
	}
	j.reportNeighbours(ctx, unreached)
	j.reportLot(j.View.Silent()) // pullAll asks only the members that are alive now
	if err := j.pullAll(ctx); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	j.Ledger.Open()
	j.reportLot(j.View.Silent())
	if len(j.syncState.unsynced) > 0 {
		j.Gates.Hold()
		j.reportSyncing()
	}
	return nil
}

// joinConfigured joins the nodes in the setting Join. It calls Hello on all of them before it joins any. So if one of
// them refuses this node, none of them lists this node as a member yet.
func (j *Joiner) joinConfigured(ctx context.Context) error {
	var accepted []*handshake
	defer func() {
		for _, hs := range accepted {
			hs.Close()
		}
	}()
	deadline := time.Now().Add(rotationTimeout)
	for _, addr := range j.Join {
		hs, err := j.greet(ctx, addr)
		for errors.Is(err, errRotating) && time.Now().Before(deadline) {
			j.Life.Enter(lifecycle.Joining, awaitingRotation)
			wait.For(ctx, searchInterval)
			hs, err = j.greet(ctx, addr)
		}
		j.Life.Enter(lifecycle.Joining, joining)
		t := j.search.target(addr)
		switch {
		case err == nil:
			accepted = append(accepted, hs)
			t.name = hs.host.Node
		case errors.Is(err, errSelf):
			t.self = true
		case errors.Is(err, errPartitioned): // this node starts on its side, and joins that node after the heal
		case errors.Is(err, errRefused):
			return err
		case j.MustJoin:
			return &UnreachableError{err}
		case ctx.Err() == nil:
			j.Bus.Notice("%v; trying again", err)
			j.Life.Enter(lifecycle.Isolated, nobodyAnswers)
		}
	}
	if j.requiresPeer && j.search.areAllSelf(j.Join) {
		return &UnreachableError{fmt.Errorf("%w at %s: only this process is listening there; "+
			"start that node first, or pass --bind %s if this is meant to be that node", errUnreachable, j.Join[0], j.Addr)}
	}
	for _, hs := range accepted {
		err := j.joinNode(ctx, hs)
		if err == nil {
			continue
		}
		if j.MustJoin {
			return &UnreachableError{err}
		}
		if ctx.Err() == nil {
			j.Bus.Notice("%v; trying again", err)
		}
	}
	return nil
}

// joinOwnSide joins the nodes of which this node has learned with the faults, if it has found no others. The nodes that
// it was told to join may all be behind a cut.
func (j *Joiner) joinOwnSide(ctx context.Context) error {
	if len(j.View.Others()) > 0 {
		return nil
	}
	j.View.AwaitRefresh(ctx)
	var known []cluster.Neighbour
	for _, m := range j.View.All() {
		known = append(known, cluster.Neighbour{Name: m.Name, Addr: m.Addr, Incarnation: m.Incarnation})
	}
	_, err := j.joinNeighbours(ctx, known)
	return err
}

// Run joins nodes that are not members yet, and looks for members that have failed or left. It returns when ctx ends.
func (j *Joiner) Run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { j.findLot(ctx) })
	loops.Go(func() { j.search.run(ctx) })
	loops.Go(func() { j.reconnectFailed(ctx) })
	loops.Go(func() { j.redialDeparted(ctx) })
	loops.Go(func() { j.mergeClusters(ctx) })
	loops.Go(func() { j.pullMissing(ctx) })
	loops.Go(func() { j.checkConnections(ctx) })
	loops.Wait()
}

// Welcomed returns the time when another node first accepted this one, or zero. Call it only after Start.
func (j *Joiner) Welcomed() time.Time { return j.joinState.acceptedAt }

// Close waits for the goroutines of Start. The caller must end the context of Start first.
func (j *Joiner) Close() { j.search.close() }

// reportRefusal tells people once why this node does not join the node at an address.
func (c *Config) reportRefusal(addr string, err error) {
	ending := ""
	if errors.Is(err, errStranger) {
		ending = "; it is left alone"
	}
	c.Bus.NoticeOnce(addr, "%v%s", err, ending)
}
