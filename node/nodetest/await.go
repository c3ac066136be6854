package nodetest

import (
	"fmt"
	"slices"
	"strings"

	"parking/node/member"
	"parking/node/testkit"
)

// AwaitMembers waits until each of the named nodes sees exactly count members alive, including itself.
//
// Like the other waits, it checks all running nodes if you name none. After a minute of virtual time, it fails the test
// and reports what each node had instead.
func (c *Cluster) AwaitMembers(count int, names ...string) {
	c.t.Helper()
	c.await(fmt.Sprint("members ", count), names, func(p *process) (bool, string) {
		alive := p.alive()
		return len(alive) == count, fmt.Sprintf("sees %v alive", alive)
	})
}

// AwaitGates waits until the named nodes, or all running ones, agree on a single owner for each gate, and that owner is
// one of them and runs the gate. Call it after a crash or a partition to wait for the failover.
func (c *Cluster) AwaitGates(names ...string) {
	c.t.Helper()
	all := c.running(names...)
	c.await("gates", names, func(p *process) (bool, string) {
		holds := true
		var states []string
		for _, g := range p.GateStates() {
			var runners []string
			for _, other := range all {
				if other.Controller.Runs(g.Gate) {
					runners = append(runners, other.Name())
				}
			}
			holds = holds && len(runners) == 1 && slices.Equal(g.Owners, runners)
			states = append(states, fmt.Sprintf("gate %d on %v", g.Gate, g.Owners))
		}
		return holds && states != nil, fmt.Sprintf("sees %s, and runs %v", strings.Join(states, ", "), p.Controller.Running())
	})
}

// AwaitConverged waits until the named nodes, or all running ones, have identical replicas. Under Raft, they must also
// have every write that has been acknowledged, which takes a majority.
func (c *Cluster) AwaitConverged(names ...string) {
	c.t.Helper()
	first := c.running(names...)[0]
	c.await("convergence", names, func(p *process) (bool, string) {
		err := p.CatchUp(c.t.Context())
		state := fmt.Sprintf("has digest %v and %d of %d spaces taken", p.Digest(), p.Spaces().Taken, p.Spaces().Total)
		if err != nil {
			return false, fmt.Sprintf("%s, and can't catch up: %v", state, err)
		}
		return p.Digest() == first.Digest(), state
	})
}

// checkJoined is Start's condition for one running node, which may be the newcomer itself.
func (c *Cluster) checkJoined(newcomer, p *process) (holds bool, state string) {
	isCut := c.cuts[[2]string{newcomer.Name(), p.Name()}]
	haveMet := slices.Contains(p.alive(), newcomer.Name()) && slices.Contains(newcomer.alive(), p.Name())
	status := p.Status()
	state = fmt.Sprintf("sees %v alive", p.alive())
	if status.Awaits != "" {
		state += "; " + status.Awaits
	}
	isJoining := p.Joiner.IsJoining() || status.Group.IsJoining
	if isIntact := len(c.cuts) == 0 && len(c.running()) == len(c.names); isIntact && status.Group.Leader != "" {
		isJoining = status.Awaits != "" // no vote is reserved for a missing node, though a newcomer may briefly think so
	}
	return isCut || haveMet && !isJoining, state
}

// await polls until check holds for all the named nodes in one round. check also describes what it found.
func (c *Cluster) await(what string, names []string, check func(*process) (holds bool, state string)) {
	c.t.Helper()
	all := c.running(names...)
	var report strings.Builder
	checkAll := func() bool {
		report.Reset()
		allHold := true
		for _, p := range all {
			holds, state := check(p)
			allHold = allHold && holds
			fmt.Fprintf(&report, "\n%s %s", p.Name(), state)
		}
		return allHold
	}
	if !testkit.Poll(testkit.Patience, checkAll) {
		c.t.Fatalf("timed out after %v waiting for %s:%s", testkit.Patience, what, &report)
	}
}

// alive returns the members that p considers alive, including itself.
func (p *process) alive() (names []string) {
	for _, m := range p.Members() {
		if m.Status == member.Alive {
			names = append(names, m.Name)
		}
	}
	return names
}
