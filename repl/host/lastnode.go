package host

import (
	"fmt"

	"parking/node/consensus"
	"parking/node/core/join"
	"parking/node/core/replicate"
	"parking/node/member"
	"parking/repl"
)

// UnsavedVehicles returns how many vehicles would be lost if this node exited now, and the lot's digest. It returns 0 if the
// lot is on disk, in a file that was saved or loaded at this node, or on another node that answers. If the members are
// silent, it blocks for a second or two.
func (h *Node) UnsavedVehicles() (vehicles int, digest string) {
	if h.data != nil {
		return 0, ""
	}
	r := h.Read()
	if r.Spaces.Taken == 0 || h.Engine.IsSaved(r) || h.isLotCopied() {
		return 0, ""
	}
	return r.Spaces.Taken, fmt.Sprintf("%x", r.Digest[:])
}

// isLotCopied reports whether the responsive members have this node's whole lot, or will receive it when the node leaves.
func (h *Node) isLotCopied() bool {
	survivors, hasSuccessor := join.FindCopies(h.Joiner)
	if hasSuccessor || replicate.IsCopied(h.Replicator, survivors) {
		return true
	}
	status := h.Status()
	if status.Ledger != consensus.Name {
		return false
	}
	// Raft followers don't acknowledge entries to each other, and a minority may hold entries that it can never commit.
	return consensus.IsMajority(status.Group, survivors) || join.IsCopied(h.Joiner, survivors)
}

// LossLine returns a warning if the lot was lost with this node, and "" otherwise. Call it after the node has left. Until
// then, nodes that leave together each count on the other's copy.
func (h *Node) LossLine() string {
	vehicles, _ := h.UnsavedVehicles()
	if vehicles == 0 {
		return ""
	}
	line := fmt.Sprintf("%s was the last node, so the lot with %s is gone", h.Name(), repl.Count(vehicles, "vehicle"))
	var failed []string // if they are only partitioned, they still have a copy
	for _, m := range h.Members() {
		if m.Status == member.Failed {
			failed = append(failed, m.Name)
		}
	}
	if listed := OtherMembers(h.Node); len(listed) > 0 { // listed as alive, but silent, leaving or empty
		line += fmt.Sprintf(", unless another node (%s) still has it", abbreviateNames(append(listed, failed...)))
	} else if len(failed) > 0 {
		line += fmt.Sprintf(", unless a failed node (%s) still runs", abbreviateNames(failed))
	}
	line += "; --data DIR or save FILE keeps a lot"
	if len(h.Members()) > 1 {
		line += fmt.Sprintf(", and %s cannot know whether another node has saved this one", h.Name())
	}
	return line
}
