package gates

import (
	"slices"

	"parking/lot"
)

// The reasons for claims, as users read them. After a failure the reason names the failed node instead.
const (
	ReasonFirst    = "first node"
	ReasonTogether = "started together"
	ReasonSplit    = "both sides ran it"
	ReasonNew      = "new gate"
	ReasonMoved    = "moved by " // followed by the name of the node whose user ordered the move
)

// A Member is a node of the cluster with the facts that Decide needs.
type Member struct {
	Host   Host
	Alive  bool
	Left   bool // the node has left the cluster on purpose, or is leaving
	Silent bool // the node counts as failed only because it does not answer
}

// Live returns the hosts of the members that are alive.
func Live(members []Member) (hosts []Host) {
	for _, m := range members {
		if m.Alive {
			hosts = append(hosts, m.Host)
		}
	}
	return hosts
}

// A Situation is the input of Decide: everything that a node knows about the members and the gates.
type Situation struct {
	Self    Host
	Site    lot.Site // the number of gates and the claims to them
	Members []Member
	Running func(lot.GateID) bool // whether the gate runs on this node now; Controller.Reconcile passes Keeper.Runs
	Moving  func(lot.GateID) bool // whether this node is handing the gate over; Controller.Reconcile reads Controller.moving
	Waiting map[lot.GateID]bool   // gates that are not orphans yet, because the host that claims them may be alive
}

// A Plan says which gates a node should run.
type Plan struct {
	Run    map[lot.GateID]bool
	Claims []lot.GateClaim // the claims that the node must record before it starts the gates
	Split  []lot.GateID    // gates that several nodes run after a partition; this plan leaves each on one node
}

// Decide returns the plan for one node. Every node decides alone. If all nodes know the same
// members and claims, their plans together run each gate exactly once.
//
//   - A gate stays on the live host with the highest claim.
//   - An orphan, which is a gate that no live host claims, goes to the host that Place chooses. That host claims it
//     with an epoch that is one higher than the highest known epoch.
//   - After a partition, several live hosts may claim a gate, because each side has run it. The host with the highest
//     claim claims the gate again, which replaces all these claims, and the other hosts stop the gate.
func Decide(s Situation) Plan {
	p := Plan{Run: make(map[lot.GateID]bool)}
	live := Live(s.Members)
	place := Place(s.Site.Gates, live, Holders(s.Site, live))
	claim := func(g lot.GateID, reason string) {
		p.Claims = append(p.Claims, lot.GateClaim{
			Gate:  g,
			Claim: Claim{Host: s.Self, Epoch: lot.HighestEpoch(s.Site.Claims[g]) + 1, Reason: reason},
		})
	}
	for g := lot.GateID(1); int(g) <= s.Site.Gates; g++ {
		claims := s.Site.Claims[g]
		winner, held := Winner(claims, live)
		switch {
		case s.Moving(g):
		case !held && s.Waiting[g]: // neither start nor stop the gate
			if s.Running(g) {
				p.Run[g] = true
			}
		case place[g] != s.Self:
			if s.Running(g) && claimedByOthers(claims, s.Self) {
				p.Split = append(p.Split, g)
			}
		case !held:
			p.Run[g] = true
			claim(g, orphanReason(s, g))
		case len(Claimants(claims, live)) > 1:
			p.Run[g] = true
			if isFromStart(winner) {
				claim(g, ReasonTogether)
			} else {
				claim(g, ReasonSplit)
				p.Split = append(p.Split, g)
			}
		default:
			p.Run[g] = true
		}
	}
	return p
}

// Holders returns the holder of each gate, which is the live host with the highest claim. A gate without a holder is an
// orphan.
func Holders(site lot.Site, live []Host) map[lot.GateID]Host {
	holders := make(map[lot.GateID]Host, site.Gates)
	for g := lot.GateID(1); int(g) <= site.Gates; g++ {
		if c, ok := Winner(site.Claims[g], live); ok {
			holders[g] = c.Host
		}
	}
	return holders
}

// Claimants returns the live hosts that claim a gate.
func Claimants(claims []Claim, live []Host) (hosts []Host) {
	for _, c := range claims {
		if slices.Contains(live, c.Host) && !slices.Contains(hosts, c.Host) {
			hosts = append(hosts, c.Host)
		}
	}
	return hosts
}

// isFromStart reports whether a claim dates from the start of the cluster. Nodes that start at the same time may
// claim the same gate without a partition.
func isFromStart(c Claim) bool { return c.Epoch == 1 || c.Reason == ReasonTogether }

// claimedByOthers reports whether all claims to a gate come from other hosts, and none dates from the cluster's start.
// If this host still runs such a gate, another host has claimed the gate because this host seemed dead. Until now, both
// hosts ran the gate.
func claimedByOthers(claims []Claim, self Host) bool {
	isOwnOrInitial := func(c Claim) bool { return c.Host == self || isFromStart(c) }
	return len(claims) > 0 && !slices.ContainsFunc(claims, isOwnOrInitial)
}

// orphanReason returns the reason for claiming a gate that no live host holds.
func orphanReason(s Situation, g lot.GateID) string {
	if claims := s.Site.Claims[g]; len(claims) > 0 {
		last := claims[0].Host
		i := slices.IndexFunc(s.Members, func(m Member) bool { return m.Host == last })
		switch {
		case i < 0 && slices.ContainsFunc(s.Members, func(m Member) bool { return m.Host.Node == last.Node }):
			return last.Node + " restarted"
		case i < 0:
			return last.Node + " is gone"
		case s.Members[i].Left:
			return last.Node + " left"
		}
		return last.Node + " failed"
	}
	switch {
	case len(s.Site.Claims[1]) > 0:
		return ReasonNew
	case len(Live(s.Members)) == 1:
		return ReasonFirst
	}
	return ReasonTogether
}
