package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const gates, spaces = 4, 100

// owner returns the ID of the node that runs a gate: the live node whose name gives the highest hash with the gate
// number. This is rendezvous hashing. Nodes that see the same members pick the same owner, so failover needs no extra
// messages. When a node dies, only its own gates move.
func (n *Node) owner(gate int) string {
	weight := func(id string) string {
		return fmt.Sprintf("%x %s", sha256.Sum256(fmt.Append(nil, gate, nameOf(id))), id)
	}
	return slices.MaxFunc(append(n.others(), n.id), func(a, b string) int { return strings.Compare(weight(a), weight(b)) })
}

// placement describes where each gate runs, as this node sees it.
func (n *Node) placement() string {
	var places []string
	for gate := 1; gate <= gates; gate++ {
		places = append(places, fmt.Sprintf("gate %d on %s", gate, nameOf(n.owner(gate))))
	}
	return strings.Join(places, ", ")
}

// callGate asks the owner of a gate to let a vehicle in or out.
func (n *Node) callGate(c Change) error {
	owner := n.owner(c.Gate)
	var refusal string
	if err := n.ask(owner, "gate", c, &refusal); err != nil {
		return fmt.Errorf(`%w, so %s may or may not have gone through; type "read" later to check`, err, c.Plate)
	}
	if refusal != "" {
		return errors.New(refusal)
	}
	_ = n.pull(owner) // so that the user's next read shows the change
	return nil
}

// runGate serves callGate on the owner, and returns "" if the vehicle passed. It decides from the local replica, which
// may be out of date, so gates on two nodes can both give away the last space. Preventing that takes consensus.
func (n *Node) runGate(c Change) (refusal string) {
	n.gateMu.Lock()
	defer n.gateMu.Unlock()
	vehicles := n.vehicles()
	_, isInside := vehicles[c.Plate]
	switch {
	case n.owner(c.Gate) != n.id:
		return fmt.Sprintf("gate %d is moving to another node; try again", c.Gate)
	case !c.IsExit && isInside:
		return c.Plate + " is already in the lot"
	case !c.IsExit && len(vehicles) >= spaces:
		return "the lot is full; let a vehicle out first"
	}
	if err := n.track(c); err != nil {
		return err.Error()
	}
	say("%s (on this node)", c)
	return ""
}
