package exercise

import (
	"context"
	"slices"

	"parking/lot"
)

// shares lists the vehicles that each node must admit in lesson 8, one per space in its share.
var shares = map[string][]string{"gary": {"GARY 1", "GARY 2"}, "larry": {"LARRY 1", "LARRY 2"}}

// isPartitioned reports whether the link between larry and gary is cut in both directions.
func isPartitioned(n network) bool { return n.isCut("larry", "gary") && n.isCut("gary", "larry") }

// checkEscrowStep enforces lesson 8's rule that vehicles enter only during the partition and within their node's share.
func checkEscrowStep(ctx context.Context, r *run, s step) error {
	plate := s.entering()
	share := shares[s.Node]
	switch {
	case plate == "" || s.refusal != "":
		return nil
	case !slices.Contains(share, plate):
		return unsolved("line %d lets %s in at %s; only LARRY 1 and LARRY 2 may enter at larry, and only GARY 1 and GARY 2 at gary",
			s.Line, plate, s.Node)
	case !isPartitioned(s.before):
		return unsolved("%s enters on line %d, while there is no partition; first cut the link between larry and gary in both directions",
			plate, s.Line)
	}
	if total := r.query(ctx, s.Node, "spaces").Get("total").Int(); total > int64(len(share)) {
		return unsolved("%s can still use %d spaces when %s enters on line %d; give each node a share of two spaces first",
			s.Node, total, plate, s.Line)
	}
	return nil
}

// checkEscrow grades lesson 8: each side must use up its share and then refuse a vehicle, and the healed lot must be
// exactly full.
func checkEscrow(ctx context.Context, r *run) error {
	if err := r.requireOnly("gary", "larry"); err != nil {
		return err
	}
	for _, name := range r.now.allNodes() {
		lastEntry := -1
		for _, plate := range shares[name] {
			i := r.lastStep(func(s step) bool { return s.entering() == plate && s.refusal == "" })
			if i < 0 {
				return unsolved("%s never enters at %s", plate, name)
			}
			lastEntry = max(lastEntry, i)
		}
		lastRefusal := r.lastStep(func(s step) bool { return s.Node == name && s.refusal == lot.Full && isPartitioned(s.before) })
		if lastRefusal < lastEntry {
			return unsolved(`during the partition, %s must refuse a third vehicle because its share is used up; `+
				`add: ! %[1]s> gate 1 enter "THIRD"`, name)
		}
	}
	if r.now.isCut("larry", "gary") || r.now.isCut("gary", "larry") {
		return unsolved(`the network is still cut at the end; repair it with "heal"`)
	}
	r.query(ctx, "larry", "await converged")
	spaces := r.query(ctx, "larry", "spaces")
	if spaces.Get("total").Int() != 4 || spaces.Get("taken").Int() != 4 {
		return unsolved("the lot must have 4 spaces and 4 vehicles at the end, but it has %s spaces and %s vehicles",
			spaces.Get("total"), spaces.Get("taken"))
	}
	return nil
}
