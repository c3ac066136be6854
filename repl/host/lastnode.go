package host

import (
	"fmt"

	"parking/node/consensus"
	"parking/node/core/join"
	"parking/node/core/replicate"
	"parking/node/member"
	"parking/repl"
)

// UnsavedVehicles returns the number of vehicles that get lost if this node ends now, and the digest of its lot. The
// number is 0 if the lot is on disk, on another node that may be running, or in a file that a user has saved or loaded at
// this node.
func (h *Node) UnsavedVehicles() (vehicles int, digest string) {
	if h.data != nil || len(OtherMembers(h.Node)) > 0 {
		return 0, ""
	}
	r := h.Read()
	if digest = fmt.Sprintf("%x", r.Digest[:]); r.Spaces.Taken == 0 || h.Engine.IsSaved(digest) || h.isLotCopied() {
		return 0, ""
	}
	return r.Spaces.Taken, digest
}

// isLotCopied reports whether members that are out of reach, but may be running, have this node's whole lot.
func (h *Node) isLotCopied() bool {
	survivors, status := join.Survivors(h.Joiner), h.Status()
	if replicate.IsCopied(h.Replicator, survivors) {
		return true
	}
	// Raft's followers confirm nothing to each other. A minority may have an entry in its logs that it can never commit.
	return status.Ledger == consensus.Name && (consensus.IsMajority(status.Group, survivors) || join.IsCopied(h.Joiner, survivors))
}

// LossLine says that the lot has ended with this node, or returns "". Call it after the node has left, because nodes that
// leave together still count on each other before.
func (h *Node) LossLine() string {
	vehicles, _ := h.UnsavedVehicles()
	if vehicles == 0 {
		return ""
	}
	line := fmt.Sprintf("%s was the last node, so the lot with %s is gone", h.Name(), repl.Count(vehicles, "vehicle"))
	var failed []string // behind a partition, they still have a copy
	for _, m := range h.Members() {
		if m.Status == member.Failed {
			failed = append(failed, m.Name)
		}
	}
	if len(failed) > 0 {
		line += fmt.Sprintf(", unless a failed node (%s) still runs", abbreviateNames(failed))
	}
	line += "; --data DIR or save FILE keeps a lot"
	if len(h.Members()) > 1 {
		line += fmt.Sprintf(", and %s cannot know whether another node has saved this one", h.Name())
	}
	return line
}
