package core

import (
	"parking/gates"
	"parking/lot"
	"parking/node/core/cluster"
	"parking/node/core/gaterpc"
	"parking/node/event"
	"parking/node/member"
)

// initGates wires up the gate controller. Package gates can't import the node's packages, so it is given callbacks.
func (n *Node) initGates() {
	n.Controller = gates.NewController(gates.Config{
		Self:      n.Self,
		Ledger:    n.Ledger,
		Members:   n.gateMembers,
		Changed:   n.Bus.LayoutChanged.Next,
		Joined:    n.hasJoined,
		HasQuorum: n.Ledger.HasQuorum,
		Peers:     &gaterpc.Client{Links: n.Links, Replica: n.Replica, Ledger: n.Ledger, Refusals: n.Replicator, Log: n.cfg.Log},
		Ready:     n.Life.Await,
		Log:       n.cfg.Log,
		CheckNode: n.checkMember,
		OnRun:     n.announceRun,
		OnCrash:   n.announceCrash,
		OnSplit:   n.announceSplit,
	})
}

func (n *Node) gateMembers() (members []gates.Member) {
	for _, m := range n.View.All() {
		members = append(members, gates.Member{
			Host:   m.Host(),
			Alive:  m.Status == member.Alive,
			Left:   m.Status == member.Left || m.Status == member.Leaving,
			Silent: m.Status == member.Failed && m.Reason == "",
		})
	}
	return members
}

func (n *Node) hasJoined() bool { return !n.Joiner.IsJoining() }

func (n *Node) checkMember(name string) error {
	_, err := cluster.Lookup(n.View.All(), name)
	return err
}

func (n *Node) announceRun(g lot.GateID, runs bool) {
	transition := event.Stopped
	if runs {
		transition = event.Started
	}
	n.Bus.Gate.Emit(event.Gate{Gate: g, Transition: transition})
	n.Bus.Changed.Send() // a local gate counts in GateStates only while it runs, which may be later than its claim
}

func (n *Node) announceCrash(g lot.GateID, why string) {
	n.Bus.Gate.Emit(event.Gate{Gate: g, Transition: event.Crashed, Reason: why})
}

func (n *Node) announceSplit(all []lot.GateID) { n.Bus.Split.Emit(event.Split{Gates: all}) }
