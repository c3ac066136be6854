package fault

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/event/news"
)

// Nothing tells a node that a process goes on, so it looks: often at a pause that it reports, and seldom at the others.
const (
	reportedInterval = 100 * time.Millisecond
	watchedInterval  = time.Second
)

// A pause is the note on the board that says why a process is stopped. It is in force while that process is stopped.
type pause struct {
	ID       uint64
	What, By string
	Since    time.Time
	Until    time.Time // zero: until a user resumes the process
	Process  cluster.Neighbour
	Pauser   uint64 // the incarnation of the node that has sent the signal; 0 if that node has given the pause up
	Start    string // identifier.StartTime of the process; nodes before 0.5.0 leave it and Cluster out
	Cluster  string // identifier.ClusterID of the nodes that look after the pause
}

func (p pause) noteName() string {
	return fmt.Sprintf("%016x-pause-%016x", p.Process.Incarnation, p.ID)
}

func (p pause) note() []byte {
	text, _ := json.Marshal(p) // cannot fail for this type
	return text
}

func (p pause) isOverdue() bool { return !p.Until.IsZero() && !time.Now().Before(p.Until) }

func (p pause) fault() Fault {
	return Fault{ID: p.ID, What: peer.Clip(p.What), By: p.By, Since: p.Since, Node: p.Process.Name, Stops: true}
}

// pauses is this node's part in the pauses of its computer.
type pauses struct {
	identifier
	found wait.Signal // wakes watchPauses

	mu     sync.Mutex
	active map[uint64]pause // the pauses that were in force at the last check, by ID
	// reported has the pauses whose beginning this node has published, by ID: its own, and those whose pauser does not run.
	reported map[uint64]pause
}

// neighbours returns the other nodes of this computer. ok is false if they are unknown at the moment.
func (c *Controller) neighbours() (all []cluster.Neighbour, ok bool) {
	all, err := c.cfg.Neighbours()
	if err != nil {
		c.cfg.Log.Warn("cannot list the nodes on this host", "err", err)
	}
	return slices.DeleteFunc(all, func(n cluster.Neighbour) bool { return n.PID <= 1 }), err == nil
}

// localProcesses returns the neighbours, and the stopped nodes of this computer, which may have missed a cookie rotation.
// Callers pick members from them by incarnation.
func (c *Controller) localProcesses() []cluster.Neighbour {
	all, _ := c.neighbours()
	for _, n := range c.pauses.Everyone() {
		if n.PID > 1 && c.isStopped(n) {
			all = append(all, n)
		}
	}
	return all
}

// findProcess returns the process of another node. It returns false if the node does not run on this host.
func (c *Controller) findProcess(h lot.Host) (cluster.Neighbour, bool) {
	for _, n := range c.localProcesses() {
		if n.Name == h.Node && n.Incarnation == h.Incarnation {
			return n, true
		}
	}
	return cluster.Neighbour{}, false
}

func (c *Controller) isStopped(n cluster.Neighbour) bool {
	isStopped, _ := c.cfg.IsStopped(n.PID)
	return isStopped
}

func (c *Controller) mayBeStopped(n cluster.Neighbour) bool {
	isStopped, isKnown := c.cfg.IsStopped(n.PID)
	return isStopped || !isKnown
}

// stoppedNeighbours returns an answer with errStopped for each stopped process of the cluster on this computer.
func (c *Controller) stoppedNeighbours() round {
	results := make(round)
	neighbours := c.localProcesses()
	c.pauses.mu.Lock()
	for _, p := range c.pauses.active {
		neighbours = append(neighbours, p.Process)
	}
	c.pauses.mu.Unlock()
	neighbours = slices.DeleteFunc(neighbours, func(n cluster.Neighbour) bool { return !c.isStopped(n) })
	for _, m := range c.processes() {
		if slices.ContainsFunc(neighbours, func(n cluster.Neighbour) bool { return n.Incarnation == m.Incarnation }) {
			results[m.Name] = exchangeResult{Member: m, err: errStopped}
		}
	}
	return results
}

// pauseProcess stops a process for the time d. If d is 0, the process stays stopped until a user resumes it. by is the
// node at which a user gave the command.
func (c *Controller) pauseProcess(process cluster.Neighbour, d time.Duration, by, command string) error {
	c.checkPauses() // the note of an earlier pause would count again
	defer c.pauses.found.Send()
	c.pauses.mu.Lock()
	defer c.pauses.mu.Unlock()
	if err := c.cfg.Signal(process.PID, true); err != nil {
		return lot.Refuse(lot.Refused, "%s cannot be stopped: %v", process.Name, err)
	}
	p := pause{
		ID:      rand.Uint64(),
		What:    command,
		By:      by,
		Since:   c.cfg.Clock.now(),
		Process: process,
		Pauser:  c.cfg.Bus.Self.Incarnation,
	}
	if d > 0 {
		p.Until = time.Now().Add(d)
	}
	p.Start, _ = c.pauses.StartTime(process.PID)
	p.Cluster = c.pauses.ClusterID()
	c.post(p.noteName(), p.note())
	c.reportPause(p)
	return nil
}

// checkPauses returns the pauses of this computer that are in force, and ends all others.
func (c *Controller) checkPauses() []pause {
	active, _ := c.reconcilePauses("", func(pause) bool { return false })
	return active
}

// reconcilePauses compares the pauses of this computer with the states of their processes. It resumes those that are
// overdue, and the selected ones among those that this node reports. by is the node at which a user gave the command.
// reconcilePauses never signals a process that has ended, because another process may have the same process ID now. The
// start time tells them apart; the list of neighbours decides only where no start time is known.
func (c *Controller) reconcilePauses(by string, selected func(pause) bool) (active []pause, resumed []string) {
	c.pauses.mu.Lock()
	defer c.pauses.mu.Unlock()
	all, notes := c.knownPauses()
	if len(all) == 0 {
		return nil, nil
	}
	neighbours, hasNeighbourList := c.neighbours()
	clusterID := c.pauses.ClusterID()
	for _, p := range all {
		_, isReported := c.pauses.reported[p.ID]
		_, wasActive := c.pauses.active[p.ID]
		note, isPosted := notes[p.ID]
		isNeighbour := slices.Contains(neighbours, p.Process)
		hasOurClusterID := p.Cluster != "" && p.Cluster == clusterID
		isOurs := isNeighbour || wasActive || hasOurClusterID

		if p.Start == "" && isNeighbour {
			p.Start, _ = c.pauses.StartTime(p.Process.PID)
		}
		exists := isNeighbour
		isKnown := hasNeighbourList
		if p.Start != "" {
			start, isRead := c.pauses.StartTime(p.Process.PID)
			exists = start == p.Start
			isKnown = isRead
		}
		if !isKnown {
			if isReported {
				active = append(active, p)
			}
			continue
		}

		delete(c.pauses.active, p.ID)
		if !isPosted && !isReported {
			if isNeighbour {
				continue // another node has seen the process run
			}
			p.Pauser = 0 // a node before 0.5.0 forgets the pause of a process that is not its neighbour
		}
		isOrphan := !slices.ContainsFunc(neighbours, func(n cluster.Neighbour) bool {
			return n.Incarnation == p.Pauser && !c.isStopped(n)
		})
		isRelevant := exists && isOurs
		end := news.FaultChanged{Transition: news.Healed}
		if p.isOverdue() {
			end.By = p.By
		} else if selected(p) {
			end.By = by
		}
		switch {
		case p.Process.Incarnation == c.cfg.Bus.Self.Incarnation: // this process runs, so its pause is over
		case !isReported && !isRelevant:
			continue // the process has ended, or belongs to another cluster
		case !exists:
			end.By = ""
			end.Reason = p.Process.Name + " ended"
		case slices.ContainsFunc(active, func(later pause) bool { return later.Process == p.Process }):
			end.Replaced = true
		case c.mayBeStopped(p.Process):
			if isOrphan && !isReported && !c.cfg.Disabled {
				isReported = true
				c.reportPause(p)
			}
			isRequested := isReported && selected(p)
			isDue := p.isOverdue() || isRequested
			isResumed := false
			if isDue && !c.cfg.Disabled {
				isResumed = c.resumeProcess(p.Process)
			}
			if !isResumed {
				p.Cluster = clusterID
				active = append(active, p)
				c.pauses.active[p.ID] = p
				isNoteStale := note.Start != p.Start || note.Cluster != p.Cluster
				if hasNeighbourList && isNoteStale { // the next node to start has only the note
					_ = c.cfg.Board.Post(p.noteName(), p.note()) // the next check tries again
				}
				c.cfg.Remember(lot.Host{Node: p.Process.Name, Incarnation: p.Process.Incarnation}, p.Process.Addr)
				continue
			}
			resumed = append(resumed, p.Process.Name)
		}

		c.post(p.noteName(), nil)
		delete(c.pauses.reported, p.ID)
		if isReported || isOrphan {
			c.publish(p.fault(), end)
			c.cfg.Reconnect()
		}
	}
	return active, resumed
}

// knownPauses returns the pauses on the board and those that this node remembers, the latest first. notes has the former
// by ID. The caller must hold c.pauses.mu.
func (c *Controller) knownPauses() (all []pause, notes map[uint64]pause) {
	notes = make(map[uint64]pause)
	for name, text := range c.cfg.Board.Notes() {
		var p pause
		err := json.Unmarshal(text, &p)
		if err == nil && p.noteName() == name && lot.ValidName(p.By) {
			notes[p.ID] = p
		}
	}
	byID := maps.Clone(c.pauses.active)
	maps.Copy(byID, notes)
	maps.Copy(byID, c.pauses.reported)
	return slices.SortedStableFunc(maps.Values(byID), func(a, b pause) int { return b.Since.Compare(a.Since) }), notes
}

// reportPause makes this node report a pause until its end. The caller must hold c.pauses.mu.
func (c *Controller) reportPause(p pause) {
	c.pauses.reported[p.ID] = p
	c.publish(p.fault(), news.FaultChanged{Transition: news.Injected, By: p.By})
}

// resumeProcess continues a stopped process, and reports whether that has worked.
func (c *Controller) resumeProcess(n cluster.Neighbour) bool {
	err := c.cfg.Signal(n.PID, false)
	if err != nil {
		c.cfg.Log.Warn("cannot resume a process", "peer", n.Name, "pid", n.PID, "err", err)
	}
	return err == nil
}

// reportedPauses returns the pauses in force that this node reports.
func (c *Controller) reportedPauses() (all []Fault) {
	c.pauses.mu.Lock()
	reported := maps.Clone(c.pauses.reported)
	c.pauses.mu.Unlock()
	if len(reported) == 0 {
		return nil
	}
	for _, p := range c.checkPauses() {
		if _, ok := reported[p.ID]; ok {
			all = append(all, p.fault())
		}
	}
	return all
}

// watchPauses checks the pauses of this computer until ctx ends. A pause shows in the members, unless a cut hides it.
// So without pauses and other faults, watchPauses looks only when the members change.
func (c *Controller) watchPauses(ctx context.Context) {
	if c.cfg.Ready(ctx) != nil {
		return
	}
	for ctx.Err() == nil {
		membersChanged := c.cfg.Bus.SiteChanged.Next()
		faultsChanged := c.changed.Next()
		found := c.pauses.found.Next()
		active := c.checkPauses()
		interval := watchedInterval
		if len(c.reportedPauses()) > 0 {
			interval = reportedInterval
		}
		for _, p := range active {
			if !p.Until.IsZero() && !p.isOverdue() {
				interval = min(interval, time.Until(p.Until))
			}
		}
		var again <-chan time.Time
		if len(active) > 0 || c.hasFaults() {
			again = time.After(interval)
		}
		select {
		case <-ctx.Done():
		case <-membersChanged:
		case <-faultsChanged:
		case <-found:
		case <-again:
		}
	}
}

// releasePauses resumes the processes that this node has stopped. If no other node of this computer runs, it resumes
// all, because nobody else could.
func (c *Controller) releasePauses() {
	if len(c.checkPauses()) == 0 {
		return
	}
	neighbours, _ := c.neighbours()
	isLast := !slices.ContainsFunc(neighbours, func(n cluster.Neighbour) bool { return !c.isStopped(n) })
	c.reconcilePauses(c.cfg.Self, func(p pause) bool { return isLast || p.Pauser == c.cfg.Bus.Self.Incarnation })
}
