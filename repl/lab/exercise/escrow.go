package exercise

import (
	"context"
	"fmt"
	"slices"

	"parking/lot"
)

// shares lists the vehicles that each node must admit in lesson 8, one per space in its share.
var shares = map[string][]string{"gary": {"GARY 1", "GARY 2"}, "larry": {"LARRY 1", "LARRY 2"}}

// isPartitioned reports whether the link between larry and gary is cut in both directions.
func isPartitioned(n network) bool { return n.isCut("larry", "gary") && n.isCut("gary", "larry") }

// hasCut reports whether that link is cut in either direction.
func hasCut(n network) bool { return n.isCut("larry", "gary") || n.isCut("gary", "larry") }

// checkEscrowStep enforces lesson 8's rule that vehicles enter only during the partition and within their node's share.
func checkEscrowStep(ctx context.Context, r *run, s step) error {
	if missing := checkWaitsForTakeover(r, s); missing != nil && s.refusal == "" { // a refusal changes nothing
		return missing
	}
	plate := s.entering()
	share := shares[s.Node]
	switch {
	case plate == "" || s.refusal != "":
		return nil
	case !slices.Contains(share, plate):
		return unsolved("line %d lets %s in at %s; only LARRY 1 and LARRY 2 may enter at larry, and only GARY 1 and GARY 2 at gary",
			s.Line, plate, s.Node)
	case !isPartitioned(s.before):
		problem := fmt.Sprintf("%s enters on line %d, while there is no partition", plate, s.Line)
		return r.missingStep(step.triesFault, problem, "first cut the link between larry and gary in both directions")
	}
	if total := r.query(ctx, s.Node, "spaces").Get("total").Int(); total > int64(len(share)) {
		return explainShare(r, s, total)
	}
	return nil
}

// explainShare explains why the node of an entry could use total spaces, rather than its share.
func explainShare(r *run, entry step, total int64) error {
	problem := fmt.Sprintf("%s can still use %d spaces when %s enters on line %d", entry.Node, total, entry.entering(), entry.Line)
	setsSpaces := func(s step) bool { return s.Name == "set" && s.arg(0) == "spaces" }
	i := r.lastStep(setsSpaces)
	if i < 0 || r.steps[i].refusal != "" || r.steps[i].arg(1) != "2" {
		return r.missingStep(setsSpaces, problem, "give each node a share of two spaces first")
	}
	set := r.steps[i]
	missing := unsolved(`%s; the change on line %d hasn't reached %s, so make it before the partition and wait with "%s> await converged"`,
		problem, set.Line, entry.Node, set.Node)
	missing.mayBeUnlucky = !isPartitioned(set.before) // the partition may have overtaken it
	return missing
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
				triesEntry := func(s step) bool { return s.entering() == plate }
				return r.missingStep(triesEntry, plate+" never enters at "+name, "")
			}
			lastEntry = max(lastEntry, i)
		}
		lastRefusal := r.lastStep(func(s step) bool {
			return s.Node == name && s.refusal == lot.Full && isPartitioned(s.before) && checkWaitsForTakeover(r, s) == nil
		})
		if lastRefusal < lastEntry {
			return explainThirdVehicle(r, name, r.steps[lastEntry].Line)
		}
	}
	if hasCut(r.now) {
		return r.missingStep(step.triesHeal, "the network is still cut at the end", `repair it with "larry> heal"`)
	}
	r.query(ctx, "larry", "await converged")
	spaces := r.query(ctx, "larry", "spaces")
	if spaces.Get("total").Int() != 4 || spaces.Get("taken").Int() != 4 {
		return unsolved("the lot must have 4 spaces and 4 vehicles at the end, but it has %s spaces and %s vehicles",
			spaces.Get("total"), spaces.Get("taken"))
	}
	return nil
}

// explainThirdVehicle explains why the named node never refused a vehicle for lack of space during the partition.
// Its second vehicle entered on secondLine.
func explainThirdVehicle(r *run, name string, secondLine int) error {
	problem := "during the partition, " + name + " must refuse a third vehicle because its share is used up"
	i := r.lastStep(func(s step) bool {
		isInPlace := s.Line > secondLine && isPartitioned(s.before)
		mayBeThird := isInPlace || s.refusal == lot.Full
		return s.Node == name && s.entering() != "" && s.refusal != "" && mayBeThird
	})
	if i < 0 {
		return unsolved(`%s; add: ! %s> gate 1 enter "THIRD"`, problem, name)
	}
	s := r.steps[i]
	if missing := checkWaitsForTakeover(r, s); missing != nil {
		missing.Failure = s.quote()
		return missing
	}
	var advice string
	switch s.refusal {
	case lot.Full:
		return unsolved(`%s; move line %d after %s's two entries and before "heal"`, problem, s.Line, name)
	case lot.Unknown, lot.Unreachable:
		advice = name + " hasn't taken over that gate yet, so " + adviseWaiting(name)
	case lot.Present:
		advice = "use a new plate"
	default:
		advice = `write it like this: ! ` + name + `> gate 1 enter "THIRD"`
	}
	missing := unsolved("%s, but line %d fails for another reason; %s", problem, s.Line, advice)
	missing.Failure = s.quote()
	return missing
}
