package clustertest

import (
	"slices"
	"strings"
	"time"
)

// On one computer, a node that has started without the lot while another one has it is not ready, and replaces no saved lot.
func (s *sim) checkMissingLot(n *testNode) {
	if s.computers != oneComputer || s.disk != "none" || s.mayLackLot() {
		return
	}
	if !s.within(time.Second, func() bool {
		return hasResident(n) || !slices.ContainsFunc(s.running(), hasResident) || !isReady(n) && (s.isRaft() || n.Status().IsCutOff)
	}) {
		s.failf("missing lot", "%s lacks the lot, but is ready: %t, and cut off: %t", n.Name(), isReady(n), n.Status().IsCutOff)
	}
}

// A node advises heal only while there is something to heal.
func (s *sim) checkAdvice() {
	if len(s.faults.faults) > 0 || len(s.faults.awake()) < len(s.faults.nodes) || s.faults.isCatchingUp {
		return
	}
	for _, n := range s.running() {
		if _, why := n.Readiness(); strings.Contains(why, "type heal") {
			s.failf("advice", "there is no fault, but %s says %q", n.Name(), why)
		}
	}
}
