package fault

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"parking/node/core/cluster"
	"parking/node/event"
	"parking/node/member"
)

const (
	// retryInterval is the pause between two calls to a process that lags. After a change, a node waits one to three
	// intervals before its first call, because the node that has made the change usually tells all others.
	retryInterval = 250 * time.Millisecond
	// auditInterval is the time between two calls to a process that does not lag. They reveal what this node has missed
	// while the others had forgotten it, and a restart that a cut hides.
	auditInterval = 30 * time.Second
)

// Run keeps this node's faults in step with the cluster's, and with the processes of its computer. When ctx ends, Run
// resumes the processes that this node has stopped.
func (c *Controller) Run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { c.watchPauses(ctx) })
	for ctx.Err() == nil {
		changed := c.changed.Next()
		c.reconcile(ctx)
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
	loops.Wait()
	c.hasEnded.Store(true)
	c.mu.Lock()
	c.isLeaving = true
	c.mu.Unlock()
	c.releasePauses()
}

// reconcile compares the records with the members, and calls the processes that may know less or more than this node.
// It returns when no fault is left, and all processes know that.
func (c *Controller) reconcile(ctx context.Context) {
	audited := time.Now()
	for ctx.Err() == nil {
		membersChanged := c.cfg.Bus.SiteChanged.Next()
		c.noticeLeaves()
		processes := c.processes()
		c.mu.Lock()
		active, isQuiet := c.active(), time.Since(c.changedAt) > retryInterval+rand.N(2*retryInterval)
		lagging := slices.DeleteFunc(slices.Clone(processes), func(m cluster.Member) bool { return !c.lags(m) })
		c.mu.Unlock()
		if len(active) == 0 && len(lagging) == 0 {
			return
		}
		var due []string
		for _, m := range lagging {
			if isQuiet {
				due = append(due, m.Name)
			}
		}
		isAuditDue := time.Since(audited) > auditInterval
		if isAuditDue {
			audited, due = time.Now(), append(due, processes[rand.N(len(processes))].Name)
		}
		for _, r := range active {
			c.rememberEnds(r)
			for name, e := range r.ends {
				isReplaced := slices.ContainsFunc(processes, func(m cluster.Member) bool {
					return m.Name == name && m.Status == member.Alive && m.Incarnation != e.incarnation
				})
				if isReplaced || isAuditDue && e.life != running {
					due = append(due, name)
				}
			}
		}
		if len(due) > 0 {
			c.exchangeWith(ctx, slices.DeleteFunc(processes, func(m cluster.Member) bool { return !slices.Contains(due, m.Name) }))
		}
		select {
		case <-ctx.Done():
		case <-membersChanged:
		case <-time.After(retryInterval):
		}
	}
}

// noticeLeaves notes in the records which of their processes have left the cluster.
func (c *Controller) noticeLeaves() {
	for _, m := range c.cfg.Members() {
		if m.Status == member.Left && !m.Self {
			c.noteLeave(m.Name, m.Incarnation)
		}
	}
}

func (c *Controller) noteLeave(name string, incarnation uint64) {
	c.update(func(r record) record {
		if r.ends[name].incarnation != incarnation {
			return r
		}
		return r.ended(name, left, time.Now())
	})
}

// announceLeave tells the other nodes that this one has left, because Serf's message does not cross a cut. It is the
// last call of a node, and also hands over whatever only this node knows.
func (c *Controller) announceLeave(e event.End) {
	if e.Why != "left" {
		return
	}
	c.noteLeave(c.cfg.Self, c.cfg.Bus.Self.Incarnation)
	processes := c.processes()
	c.mu.Lock()
	isNews := slices.ContainsFunc(processes, c.lags)
	c.mu.Unlock()
	if isNews {
		c.sync(context.Background(), everyNode)
	}
}
