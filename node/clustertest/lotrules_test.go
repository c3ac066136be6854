package clustertest

import (
	"slices"
	"strings"
	"time"
)

// If a diskless node is missing the lot while another node on its computer has it, the first must not report ready.
// Under the CRDT, it must also consider itself cut off, so that it doesn't overwrite a saved lot.
func (s *sim) checkMissingLot(n *testNode) {
	if s.computers != oneComputer || s.disk != "none" || s.mayLackLot() {
		return
	}
	isSafe := func() bool {
		if hasResident(n) || !slices.ContainsFunc(s.running(), hasResident) {
			return true
		}
		if isReady(n) {
			return false
		}
		return s.isRaft() || n.Status().IsCutOff
	}
	if !s.within(time.Second, isSafe) {
		s.failf("missing lot", "%s lacks the lot, but is ready: %t, and cut off: %t", n.Name(), isReady(n), n.Status().IsCutOff)
	}
}

// A node must not suggest "heal" when there is nothing to heal.
func (s *sim) checkAdvice() {
	if !s.faults.isHealed() {
		return
	}
	for _, n := range s.running() {
		if _, why := n.Readiness(); strings.Contains(why, "type heal") {
			s.failf("advice", "there is no fault, but %s says %q", n.Name(), why)
		}
	}
}
