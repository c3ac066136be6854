package fault

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/event"
	"parking/node/member"
)

const (
	// retryInterval is the delay between exchanges with a lagging process. After a change, a node first holds off for one
	// to three intervals, because the originator usually reaches everyone itself.
	retryInterval = 250 * time.Millisecond
	// antiEntropyInterval is how often to exchange with a random peer, lagging or not. That recovers updates that this
	// node missed while the others had forgotten it.
	antiEntropyInterval = 30 * time.Second
	// probeInterval is how often to look for restarts hidden by a cut. The new process may know of no peer to contact.
	probeInterval = time.Second
)

// Run replicates faults and watches local pauses until ctx is done. It then resumes the processes that this node paused.
func (c *Controller) Run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { c.watchPauses(ctx) })
	for ctx.Err() == nil {
		changed := c.changed.Next()
		membersChanged := c.cfg.Bus.LayoutChanged.Next()
		c.reconcile(ctx)
		select {
		case <-ctx.Done():
		case <-changed:
		case <-membersChanged: // a new member needs the tombstones
		}
	}
	loops.Wait()
	c.isLeaving.Store(true)
	c.releasePauses()
}

// reconcile runs retries, anti-entropy and restart probes. It returns once no fault is active and no process lags, so a
// healthy cluster pays nothing for them.
func (c *Controller) reconcile(ctx context.Context) {
	lastAntiEntropy := time.Now()
	lastProbe := time.Now()
	for ctx.Err() == nil {
		membersChanged := c.cfg.Bus.LayoutChanged.Next()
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
		if len(due) > 0 { // include every process with a due name, to find out which is current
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

// restartedEndpoints returns the live members that a fault knows under a different incarnation.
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

// probeTargets returns the endpoints to check for a restart: all that have exited, and one of the unreachable ones on
// other machines. Those are sampled because each costs a TLS handshake.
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

// randomPeer returns one random process other than this one, or nil if there is none.
func randomPeer(processes []cluster.Member) []cluster.Member {
	others := slices.DeleteFunc(slices.Clone(processes), func(m cluster.Member) bool { return m.Self })
	if len(others) == 0 {
		return nil
	}
	return []cluster.Member{others[rand.N(len(others))]}
}

// recordLeaves copies graceful leaves from the membership view into the records. It also refutes any record that says
// this process has exited, since late gossip about a predecessor can make Serf briefly list it as left.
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

func (c *Controller) recordExit(h lot.Host, how wire.KnownFaults_End_Life) {
	c.update(func(r record) record {
		if r.endpoints[h.Node].incarnation != h.Incarnation {
			return r
		}
		return r.afterExit(h.Node, how, time.Now())
	})
}

// announceLeave does a final sync after a graceful leave, because Serf's announcement can't cross a cut. That also hands
// over any records that only this node has.
func (c *Controller) announceLeave(e event.End) {
	if e.KilledBy != "" {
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
