package fault

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/phrase"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/event"
	"parking/node/member"
)

const (
	// retryInterval is the pause between two calls to a process that lags. After a change, a node waits one to three
	// intervals before its first call, because the node that has made the change usually tells all others.
	retryInterval = 250 * time.Millisecond
	// antiEntropyInterval is the time between two calls to a process that does not lag. They reveal what this node has missed
	// while the others had forgotten it.
	antiEntropyInterval = 30 * time.Second
	// probeInterval is the time between two searches for a restart that a cut hides. The new process may know no node.
	probeInterval = time.Second
)

// Run keeps this node's faults in step with the cluster's, and with the processes of its computer. When ctx ends, Run
// resumes the processes that this node has stopped.
func (c *Controller) Run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { c.watchPauses(ctx) })
	for ctx.Err() == nil {
		changed := c.changed.Next()
		membersChanged := c.cfg.Bus.SiteChanged.Next()
		c.reconcile(ctx)
		select {
		case <-ctx.Done():
		case <-changed:
		case <-membersChanged: // a new member lacks the tombstones
		}
	}
	loops.Wait()
	c.isLeaving.Store(true)
	c.releasePauses()
}

// reconcile compares the records with the members, and calls the processes that may know less or more than this node.
// It returns when no fault is left, and all processes know that.
func (c *Controller) reconcile(ctx context.Context) {
	lastAntiEntropy := time.Now()
	lastProbe := time.Now()
	for ctx.Err() == nil {
		membersChanged := c.cfg.Bus.SiteChanged.Next()
		c.recordLeaves()
		processes := c.processes()
		c.mu.Lock()
		active := c.active()
		isQuiet := time.Since(c.changedAt) > retryInterval+rand.N(2*retryInterval)
		lagging := slices.DeleteFunc(slices.Clone(processes), func(m cluster.Member) bool { return !c.lags(m) })
		c.mu.Unlock()
		if len(active) == 0 && len(lagging) == 0 {
			return
		}
		for _, r := range active {
			c.rememberEndpoints(r)
		}

		due := restartedEndpoints(active, processes)
		if isQuiet {
			due = append(due, lagging...)
		}
		if time.Since(lastAntiEntropy) > antiEntropyInterval {
			lastAntiEntropy = time.Now()
			due = append(due, randomPeer(processes)...)
		}
		if time.Since(lastProbe) >= probeInterval {
			lastProbe = time.Now()
			due = append(due, c.probeTargets(active, processes)...)
		}
		due = slices.DeleteFunc(due, func(m cluster.Member) bool { return c.strangers.IsPaused(m.Addr) })
		if len(due) > 0 { // call all processes of a name, to see which of them has it
			targets := slices.DeleteFunc(processes, func(m cluster.Member) bool {
				return !slices.ContainsFunc(due, func(d cluster.Member) bool { return d.Name == m.Name })
			})
			c.exchangeWith(ctx, targets)
		}
		select {
		case <-ctx.Done():
		case <-membersChanged:
		case <-time.After(retryInterval):
		}
	}
}

// restartedEndpoints returns the live members of whose names a fault knows another process.
func restartedEndpoints(active []record, processes []cluster.Member) []cluster.Member {
	var successors []cluster.Member
	for _, m := range processes {
		namesPredecessor := func(r record) bool {
			e, isEndpoint := r.endpoints[m.Name]
			return isEndpoint && e.incarnation != m.Incarnation
		}
		if m.Status == member.Alive && slices.ContainsFunc(active, namesPredecessor) {
			successors = append(successors, m)
		}
	}
	return successors
}

// probeTargets returns the endpoints at whose addresses a new process may run: all that have died or left, and a random one of
// those that are out of reach on other computers. Each of the latter costs a TLS handshake.
func (c *Controller) probeTargets(active []record, processes []cluster.Member) (due []cluster.Member) {
	var unseen []cluster.Member
	neighbours, _ := c.neighbours()
	for _, m := range processes {
		hasExited := slices.ContainsFunc(active, func(r record) bool { return r.endpoints[m.Name].life != running })
		isAffected := slices.ContainsFunc(active, func(r record) bool { return r.affects(m.Host()) })
		isNeighbour := slices.ContainsFunc(neighbours, func(n cluster.Neighbour) bool { return n.Name == m.Name })
		switch {
		case hasExited:
			due = append(due, m)
		case isAffected && m.Status != member.Alive && !isNeighbour:
			unseen = append(unseen, m)
		}
	}
	return append(due, randomPeer(unseen)...)
}

// randomPeer returns a random one of the processes, but not this one.
func randomPeer(processes []cluster.Member) []cluster.Member {
	others := slices.DeleteFunc(slices.Clone(processes), func(m cluster.Member) bool { return m.Self })
	if len(others) == 0 {
		return nil
	}
	return []cluster.Member{others[rand.N(len(others))]}
}

// recordLeaves notes in the records which of their processes have left the cluster. Late gossip about the leave of a
// former process can make Serf list a new one as left for a moment. So a process corrects what the records say of it.
func (c *Controller) recordLeaves() {
	for _, m := range c.cfg.Members() {
		if m.Self {
			c.update(func(r record) record {
				e := r.endpoints[m.Name]
				isMarkedGone := e.incarnation == m.Incarnation && e.life != running
				if !isMarkedGone || c.hasLeft.Load() {
					return r
				}
				return r.withEndpoint(m.Name, endpointAt(m))
			})
		} else if m.Status == member.Left {
			c.recordExit(m.Host(), left)
		}
	}
}

// recordExit notes in the records that a process has died or left.
func (c *Controller) recordExit(h lot.Host, how wire.KnownFaults_End_Life) {
	c.update(func(r record) record {
		if r.endpoints[h.Node].incarnation != h.Incarnation {
			return r
		}
		return r.afterExit(h.Node, how, time.Now())
	})
}

// announceLeave tells the other nodes that this one has left, because Serf's message does not cross a cut. It is the
// last call of a node, and also hands over whatever only this node knows.
func (c *Controller) announceLeave(e event.End) {
	if e.Why != phrase.Left {
		return
	}
	c.hasLeft.Store(true)
	c.recordExit(c.cfg.Bus.Self, left)
	processes := c.processes()
	c.mu.Lock()
	anyLags := slices.ContainsFunc(processes, c.lags)
	c.mu.Unlock()
	if anyLags {
		c.sync(context.Background(), everyNode)
	}
}
