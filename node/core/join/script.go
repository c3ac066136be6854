package join

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/member"
	"parking/node/wait"
)

// RequirePeer makes Start fail if no other node answers at any address in Join, and isRequired returns true at that point.
// Call it before Start. If the requirement can arise later, also call [Joiner.AwaitPeer].
func (j *Joiner) RequirePeer(isRequired func() bool) { j.requiresPeer = isRequired }

// mayLackPeer reports whether Start or [Joiner.AwaitPeer] may yet fail because of [Joiner.RequirePeer].
func (j *Joiner) mayLackPeer() bool {
	return len(j.Join) > 0 && j.requiresPeer() && !j.hasPeer.Load() && !j.search.checkAnswered()
}

// AwaitPeer returns an error unless another node has answered at an address in Join, or does so in the search's
// next round. Call it once the node is ready.
func (j *Joiner) AwaitPeer(ctx context.Context) error {
	if j.joinErr == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, searchInterval+time.Second)
	defer cancel()
	for !j.search.checkAnswered() || j.IsJoining() {
		if !wait.For(ctx, yieldInterval) {
			return j.joinErr
		}
	}
	return nil
}

// checkAnswered reports whether a node at an address in Join has been a live member, at this call or an earlier one. That node
// may have dialled first, in which case the search never greets it.
func (s *search) checkAnswered() bool {
	isJoinNode := func(m cluster.Member) bool {
		return !m.Self && m.Status == member.Alive && slices.Contains(s.Join, m.Addr)
	}
	if slices.ContainsFunc(s.View.All(), isJoinNode) {
		s.hasJoinedConfigured.Store(true)
	}
	return s.hasJoinedConfigured.Load()
}

// guestName is the name of a guest without a disk whose default name belongs to a stopped member. Such a guest leaves nothing
// behind, so the next one can reuse the name, and scripts that run every minute don't fill the member list.
const guestName = "script"

// nameForGuest returns name, unless a stopped member has it and the guest doesn't have that member's lot. The member couldn't
// restart while the guest runs, and a Raft leader would conclude that it has lost its disk and drop its vote.
func (q *nameQuery) nameForGuest(name string, u nameUse) string {
	members := slices.Concat(u.local, u.remote, slices.Collect(maps.Keys(q.LastPorts)))
	switch {
	case slices.Contains(q.Stored, name) || !slices.Contains(members, name):
		return name
	case q.HasDisk && !q.hasCluster(): // it creates a lot, which a later start will look for under the usual name
		return name
	case q.HasDisk:
		return lot.FreeName(slices.Concat(members, u.running))
	}
	name = guestName
	for n := 2; slices.Contains(u.running, name) || q.LastPorts[name] != 0; n++ {
		name = fmt.Sprint(guestName, "-", n)
	}
	return name
}

// stoppedPorts returns the ports on this host at which the cluster expects members to return, except that of a guest
// called name that has the member's lot.
func (q *nameQuery) stoppedPorts(name string) []int {
	ports := make(map[string]int)
	maps.Copy(ports, q.LastPorts)
	// The members also know of nodes with another runtime directory. For those in ours, LastPorts is the better source,
	// because it leaves out earlier guests, whose port may be the only one that the firewall lets through.
	for _, c := range q.contacts {
		for _, p := range c.reply.GetProcesses() {
			at, err := netip.ParseAddrPort(p.GetAddr())
			isKnownHere := slices.Contains(q.Ended, lot.Host{Node: p.GetNode(), Incarnation: p.GetIncarnation()})
			if err == nil && q.IsLocal(p.GetAddr()) && !isKnownHere && !strings.HasPrefix(p.GetNode(), guestName) {
				ports[p.GetNode()] = int(at.Port())
			}
		}
	}
	own := 0
	if slices.Contains(q.Stored, name) {
		own = ports[name]
	}
	return slices.DeleteFunc(slices.Collect(maps.Values(ports)), func(port int) bool { return port == own })
}
