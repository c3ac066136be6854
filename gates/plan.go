package gates

import (
	"slices"

	"parking/lot"
)

// Reasons for a claim, as shown to users. After a failover, the reason names the previous owner instead.
//
// Claims replicate their reasons, and both the live page and nodes of other versions act on them, so they must never change.
const (
	ReasonFirst    = "first node"
	ReasonTogether = "started together"
	ReasonSplit    = "both sides ran it"
	ReasonNew      = "new gate"
	ReasonMoved    = "moved by " // followed by the node that requested the move
)

// These suffixes follow the previous owner's name in the reason for a failover. They must never change either.
const (
	ownerLeft      = " left"
	ownerFailed    = " failed"
	ownerRestarted = " restarted"
	ownerGone      = " is gone"
)

// A Member is what placement needs to know about a cluster member.
type Member struct {
	Host   Host
	Alive  bool
	Left   bool // has left gracefully, or is leaving
	Silent bool // presumed failed only because it stopped responding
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

// A Situation is the input to [Decide]: one node's view of the members and gates. See [Controller.Reconcile] for how it
// is filled in.
type Situation struct {
	Self    Host
	Layout  lot.Layout // gate count and claims
	Members []Member
	Running func(lot.GateID) bool // whether the gate is running on this node
	Moving  func(lot.GateID) bool // whether this node is handing the gate over
	Waiting map[lot.GateID]bool   // gates in a grace period, whose owner may be alive after all
}

// A Plan says which gates a node should run.
type Plan struct {
	Run    map[lot.GateID]bool
	Claims []lot.GateClaim // claims to record before starting the gates
	Split  []lot.GateID    // gates that ran on several nodes; the plan leaves each with one owner
}

// Decide returns the plan for s.Self. Each node decides independently, but if they all see the same members and claims,
// their plans run every gate exactly once:
//
//   - A gate stays with the live host that has the highest claim.
//   - An orphaned gate goes to the host that [Place] picks, which claims it with the next epoch.
//   - After a partition, several live hosts may have claims on a gate. The winner claims it again, superseding them
//     all, and the others stop it.
func Decide(s Situation) Plan {
	p := Plan{Run: make(map[lot.GateID]bool)}
	live := Live(s.Members)
	place := Place(s.Layout.Gates, live, Owners(s.Layout, live))
	claim := func(g lot.GateID, reason string) {
		p.Claims = append(p.Claims, lot.GateClaim{
			Gate:  g,
			Claim: Claim{Host: s.Self, Epoch: lot.HighestEpoch(s.Layout.Claims[g]) + 1, Reason: reason},
		})
	}
	for g := lot.GateID(1); int(g) <= s.Layout.Gates; g++ {
		claims := s.Layout.Claims[g]
		winner, isOwned := Winner(claims, live)
		switch {
		case s.Moving(g):
		case !isOwned && s.Waiting[g]: // leave the gate as it is
			if s.Running(g) {
				p.Run[g] = true
			}
		case place[g] != s.Self:
			if s.Running(g) && claimedByOthers(claims, s.Self) {
				p.Split = append(p.Split, g)
			}
		case !isOwned:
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

// Owners returns each gate's owner, as chosen by [Winner]. Orphaned gates are omitted.
func Owners(layout lot.Layout, live []Host) map[lot.GateID]Host {
	owners := make(map[lot.GateID]Host, layout.Gates)
	for g := lot.GateID(1); int(g) <= layout.Gates; g++ {
		if c, ok := Winner(layout.Claims[g], live); ok {
			owners[g] = c.Host
		}
	}
	return owners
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

// isFromStart reports whether a claim dates from cluster startup. Nodes that start together can race for a gate, so a
// conflict with such a claim doesn't imply a partition.
func isFromStart(c Claim) bool { return c.Epoch == 1 || c.Reason == ReasonTogether }

// claimedByOthers reports whether self's claim has been superseded, other than in a race at startup. If self is still
// running the gate, another host took it for dead, and the gate has been running on both.
func claimedByOthers(claims []Claim, self Host) bool {
	isOwnOrInitial := func(c Claim) bool { return c.Host == self || isFromStart(c) }
	return len(claims) > 0 && !slices.ContainsFunc(claims, isOwnOrInitial)
}

func orphanReason(s Situation, g lot.GateID) string {
	if claims := s.Layout.Claims[g]; len(claims) > 0 {
		last := claims[0].Host
		i := slices.IndexFunc(s.Members, func(m Member) bool { return m.Host == last })
		switch {
		case i < 0 && slices.ContainsFunc(s.Members, func(m Member) bool { return m.Host.Node == last.Node }):
			return last.Node + ownerRestarted
		case i < 0:
			return last.Node + ownerGone
		case s.Members[i].Left:
			return last.Node + ownerLeft
		}
		return last.Node + ownerFailed
	}
	switch {
	case len(s.Layout.Claims[1]) > 0:
		return ReasonNew
	case len(Live(s.Members)) == 1:
		return ReasonFirst
	}
	return ReasonTogether
}
