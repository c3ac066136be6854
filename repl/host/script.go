package host

import (
	"context"
	"fmt"
	"slices"

	"parking/node/core/join"
	"parking/node/discover"
	"parking/repl/settings"
)

// CheckLot returns an error if a script is about to run its first command on a lot that the user can't have meant. Nobody
// reads a script's notes, so it has to fail instead. Call CheckLot once the node is ready.
func (h *Node) CheckLot(ctx context.Context) error {
	s := h.settings
	switch {
	case s.HasCommand() && len(s.Join) > 0:
		return join.AwaitPeer(ctx, h.Joiner)
	case !needsCompany(s) || join.HasCompany(h.Joiner):
		return nil
	}
	if why := h.directory.explainUnjoined(); why != "" {
		return fmt.Errorf("this script has found no lot to join: %s; to start a separate lot, pass --discover none", why)
	}
	return nil
}

// needsCompany reports whether this is a script that can get a lot only from the other nodes on this host.
func needsCompany(s *settings.Settings) bool {
	return s.HasCommand() && s.JoinLocal && len(s.Join) == 0 && s.Data == ""
}

// explainUnjoined describes a local node that this one has failed to join, and what to do about it. It returns "" if there is
// none. Nodes that started later don't count, because it is up to them to join.
func (d *directory) explainUnjoined() string {
	running, _ := discover.List(d.path) // Neighbours has reported the error
	d.mu.Lock()
	defer d.mu.Unlock()
	unjoined := filter(running, func(e discover.LiveNode) bool {
		wasSeen := slices.ContainsFunc(d.seenAtStart, func(seen discover.LiveNode) bool { return seen.Incarnation == e.Incarnation })
		return wasSeen && e.ID != d.ownID
	})
	if len(unjoined) == 0 {
		return explainHidden(d.env, discover.ID{})
	}
	// The user most likely meant the node that differs least.
	isInCluster := func(e discover.LiveNode) bool { return e.Cluster == d.ownID.Cluster }
	if peers := filter(unjoined, func(e discover.LiveNode) bool { return isSameCluster(e.ID, d.ownID) }); len(peers) > 0 {
		return peers[0].Name + " runs on this host, but is paused or cut off; resume it, heal the partition or check the firewall"
	}
	stranger := append(filter(unjoined, isInCluster), unjoined...)[0]
	difference, flags := compareIDs(d.ownID, stranger.ID)
	return fmt.Sprintf("%s runs on this host %s; to join it, pass %s", stranger.Name, difference, flags)
}
