package host

import (
	"context"
	"fmt"
	"slices"

	"parking/lot"
	"parking/node"
	"parking/node/member"
	"parking/repl/rundir"
	"parking/repl/settings"
)

// CheckLot returns an error if a script is about to run its first command on a lot that the user can't have meant. Nobody
// reads a script's notes, so it has to fail instead. Call CheckLot once the node is ready.
func (h *Node) CheckLot(ctx context.Context) error {
	s := h.settings
	if s.HasCommand() && len(s.Join) > 0 {
		return h.Joiner.AwaitPeer(ctx)
	}
	if !needsCompany(s) || h.hasLot {
		return nil
	}
	members := h.Members()
	why := ""
	if !slices.ContainsFunc(members, h.directory.isCompany) {
		why = h.directory.explainUnjoined(members)
	}
	switch {
	case why == "":
		h.hasLot = true // for good, even if the other nodes fail before a pipe's first command
		h.directory.Describe(func(e *rundir.LiveNode) { e.NeedsCompany = false })
		return h.directory.Publish(h.Addr(), h.Self.Incarnation)
	case !s.HasCommand():
		return nil
	}
	return lot.Refuse(lot.Unreachable, "this script has found no lot to join: %s; to start a separate lot, pass --discover none", why)
}

// needsCompany reports whether this is a script that can get a lot only from the other nodes on this host.
func needsCompany(s *settings.Settings) bool {
	return s.IsScript() && s.JoinLocal && len(s.Join) == 0 && s.Data == ""
}

// isCompany reports whether m is a local node that this one has joined, and not just another script in search of a lot. Two of
// those could otherwise vouch for each other.
func (d *directory) isCompany(m node.Member) bool {
	if m.Self || m.Status == member.Failed {
		return false
	}
	running, _ := rundir.List(d.path)
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(append(running, d.seenAtStart...), func(e rundir.LiveNode) bool {
		return e.Incarnation == m.Incarnation && !e.NeedsCompany
	})
}

// explainUnjoined describes a local node that this one has failed to join, and what to do about it. It returns "" if there is
// none. Nodes that started later don't count, because it is up to them to join.
func (d *directory) explainUnjoined(members []node.Member) string {
	running, _ := rundir.List(d.path) // Neighbours has reported the error
	d.mu.Lock()
	defer d.mu.Unlock()
	unjoined := filter(running, func(e rundir.LiveNode) bool {
		wasSeen := slices.ContainsFunc(d.seenAtStart, func(seen rundir.LiveNode) bool { return seen.Incarnation == e.Incarnation })
		isJoined := slices.ContainsFunc(members, func(m node.Member) bool {
			return m.Incarnation == e.Incarnation && m.Status != member.Failed
		})
		return wasSeen && !isJoined
	})
	if len(unjoined) == 0 {
		return explainHidden(d.env, rundir.ID{})
	}
	// The user most likely meant the node that differs least.
	isInCluster := func(e rundir.LiveNode) bool { return e.Cluster == d.ownID.Cluster }
	if peers := filter(unjoined, func(e rundir.LiveNode) bool { return isSameCluster(e.ID, d.ownID) }); len(peers) > 0 {
		return peers[0].Name + " runs on this host, but is paused or cut off; resume it, heal the partition or check the firewall"
	}
	stranger := append(filter(unjoined, isInCluster), unjoined...)[0]
	difference, flags := compareIDs(d.ownID, stranger.ID)
	return fmt.Sprintf("%s runs on this host %s; to join it, pass %s", stranger.Name, difference, flags)
}
