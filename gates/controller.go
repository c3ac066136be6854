package gates

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"parking/lot"
)

// Config has the parts of the node that a Controller uses. In a node, core.Node.initGates fills it. The comment of each
// function field ends with the function that it has there.
type Config struct {
	Self   Host
	Ledger lot.Ledger
	Peers  Peers
	Log    *slog.Logger

	// Members returns the members of the cluster, sorted: core.Node.gateMembers.
	Members func() []Member
	// Changed returns a channel that closes at the next change of members, claims or settings: event.Bus.SiteChanged.Next.
	Changed func() <-chan struct{}
	// Joined returns false while this node may not know all claims of other nodes: core.Node.hasJoined.
	Joined func() bool
	// HasQuorum returns false while this node must not run gates, because it cannot reach a majority of the nodes. Only
	// a ledger with a consensus protocol needs a majority: core.Ledger.HasQuorum.
	HasQuorum func() bool
	// RecordTimeout returns how long the ledger may need to record a change now. If this is longer than CallTimeout, a
	// request to a gate waits as long. It may be nil. node.New sets it under raft: consensus.Ledger.RequestTimeout.
	RecordTimeout func() time.Duration
	// Ready blocks until this node has joined: lifecycle.Lifecycle.Await.
	Ready func(context.Context) error
	// CheckNode returns an error if no member has this name: core.Node.checkMember.
	CheckNode func(name string) error

	// OnRun hears that a gate has started (on is true) or stopped on this node: core.Node.announceRun.
	OnRun func(g lot.GateID, on bool)
	// OnCrash hears that a gate of this node has crashed: core.Node.announceCrash.
	OnCrash func(g lot.GateID, why string)
	// OnSplit hears after a partition which gates several nodes ran until now: core.Node.announceSplit.
	OnSplit func([]lot.GateID)
}

// A Controller starts and stops the gates of this node according to the plan of Decide. It also sends requests to
// gates on any node.
//
// Reconcile records a claim before it starts a gate. Under crdt, that does not keep the other side of a partition from
// running the gate, too.
type Controller struct {
	Config
	*Keeper[lot.Receipt]               // runs the gates of this node
	wake                 chan struct{} // has a value after Wake

	mu           lock // guards the fields below; held even while the ledger records a claim
	gracePeriods gracePeriods
	moving       map[lot.GateID]bool // gates that this node is handing over; Reconcile neither starts nor stops them
	holdCount    int                 // the calls of Hold minus those of Release; Reconcile does nothing while it is above 0
	retired      bool                // this node is leaving and takes no more gates; never false again
}

// NewController returns a controller that does nothing before Run.
func NewController(cfg Config) *Controller {
	c := &Controller{
		Config:       cfg,
		wake:         make(chan struct{}, 1),
		mu:           newLock(),
		gracePeriods: make(gracePeriods),
		moving:       make(map[lot.GateID]bool),
	}
	c.Keeper = NewKeeper(c.recordPassage, cfg.OnCrash, cfg.OnRun)
	return c
}

// recordPassage adds the passage of a vehicle through a gate of this node to the ledger.
func (c *Controller) recordPassage(g lot.GateID, p Passage) (lot.Receipt, error) {
	return c.Ledger.Record(context.Background(), lot.Request{
		Movements: []lot.Movement{{Plate: p.Plate, Gate: g, Out: p.Out}},
		Gate:      g,
		For:       p.For,
	})
}

// Run calls Reconcile after each change of members, claims or settings, until ctx ends.
func (c *Controller) Run(ctx context.Context) {
	for {
		changed := c.Changed()
		c.Reconcile()
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-c.wake:
		}
	}
}

// Wake makes Run call Reconcile soon. It never blocks.
func (c *Controller) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Hold keeps Reconcile from starting and stopping gates until Release has been called as often as Hold.
func (c *Controller) Hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holdCount++
}

// Release ends the effect of one call of Hold.
func (c *Controller) Release() {
	c.mu.Lock()
	c.holdCount--
	c.mu.Unlock()
	c.Wake()
}

// Reconcile carries out the plan of Decide: it claims, starts and stops gates.
func (c *Controller) Reconcile() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.retired || c.holdCount > 0 || !c.Joined() {
		return
	}
	if !c.HasQuorum() {
		for _, g := range c.Running() {
			c.Stop(g)
		}
		return
	}
	s := Situation{Self: c.Self, Members: c.Members(), Running: c.Runs, Moving: func(g lot.GateID) bool { return c.moving[g] }}
	var longestGrace time.Duration
	var plan Plan
	var split []lot.GateID
	// After a claim, plan again, because another node may have claimed the same gate. If the other node's claim arrives
	// only after this loop, both nodes run the gate for a moment. Then Run calls Reconcile again, and one of the nodes
	// stops the gate.
	for range 3 {
		s.Site = c.Ledger.Site()
		s.Waiting, longestGrace = c.gracePeriods.update(s.Site, s.Members, time.Now())
		plan = Decide(s)
		split = append(split, plan.Split...)
		if len(plan.Claims) == 0 {
			break
		}
		if _, err := c.Ledger.Record(context.Background(), lot.Request{Claims: plan.Claims}); err != nil {
			c.Log.Info("gates not claimed yet", "err", err)
			time.AfterFunc(claimRetry, c.Wake)
			return
		}
	}
	for _, g := range c.Running() {
		if !plan.Run[g] && !c.moving[g] {
			c.Stop(g)
		}
	}
	for g := range plan.Run {
		c.Start(g)
	}
	if longestGrace > 0 {
		time.AfterFunc(longestGrace, c.Wake)
	}
	if len(split) > 0 {
		slices.Sort(split)
		c.OnSplit(slices.Compact(split))
	}
}

// claimRetry is how long the controller waits after a failed claim before it tries again. Claims fail only if the
// ledger needs the consent of other nodes.
const claimRetry = 100 * time.Millisecond

// Check blocks until the locks of the controller and its keeper are free. If Check returns, neither is stuck.
func (c *Controller) Check() {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.Running()
}

// graceDuration is how long a gate stays with a node that has just claimed it but seems to have failed. When a
// partition heals, the claim may arrive before Serf reports that its node is alive.
const graceDuration = 250 * time.Millisecond

// A gracePeriod is the time in which a gate stays with the host that claims it, even if that host does not answer.
// claim is the highest known claim to the gate.
type gracePeriod struct {
	claim Claim
	until time.Time
}

// gracePeriods has the latest grace period of each gate.
type gracePeriods map[lot.GateID]gracePeriod

// update starts a grace period for a gate if a new claim arrives whose host does not answer. It returns the gates whose
// grace period has not ended yet, and the longest remaining period. The first claim that this node sees for a gate
// starts no grace period, because this claim may be old. So if a node dies long after its last claim, its gates move at
// once.
func (gs gracePeriods) update(site lot.Site, members []Member, now time.Time) (waiting map[lot.GateID]bool, longest time.Duration) {
	waiting = make(map[lot.GateID]bool)
	for g, claims := range site.Claims {
		highest := slices.MaxFunc(claims, Claim.Compare)
		silent := slices.ContainsFunc(members, func(m Member) bool { return m.Host == highest.Host && m.Silent })
		last, known := gs[g]
		if !known || last.claim != highest {
			last = gracePeriod{claim: highest}
			if known && silent {
				last.until = now.Add(graceDuration)
			}
			gs[g] = last
		}
		if left := last.until.Sub(now); silent && left > 0 {
			waiting[g] = true
			longest = max(longest, left)
		}
	}
	return waiting, longest
}
