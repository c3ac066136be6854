package exercise

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parking/cmd/internal/session"
	"parking/lot"
)

// partitionsRules grades lesson 8: each side must use up its share and then refuse a vehicle, and the healed lot must be
// exactly full.
func partitionsRules() rules {
	l := new(partitions)
	return rules{
		beforeStep:  l.findOwnersBeforeCut,
		checkStep:   l.checkStep,
		explainStep: l.checkWaitsForTakeover,
		checkEnd:    l.checkEnd,
	}
}

type partitions struct {
	views []gateView // oldest first
}

// A gateView is what one node knew about the gates just before a step that may cut the network.
type gateView struct {
	step   int // index in run.steps
	node   string
	owners map[string]string // by gate
}

// shares lists the vehicles that each node must admit, one per space in its share.
var shares = map[string][]string{"gary": {"GARY 1", "GARY 2"}, "larry": {"LARRY 1", "LARRY 2"}}

// isPartitioned reports whether the link between larry and gary is cut in both directions.
func isPartitioned(n network) bool { return n.isCut("larry", "gary") && n.isCut("gary", "larry") }

// hasCut reports whether that link is cut in either direction.
func hasCut(n network) bool { return n.isCut("larry", "gary") || n.isCut("gary", "larry") }

// checkStep enforces the rule that vehicles enter only during the partition and within their node's share.
func (l *partitions) checkStep(ctx context.Context, r *run, s step) error {
	if missing := l.checkWaitsForTakeover(r, s); missing != nil && s.refusal == "" { // a refusal changes nothing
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

func (l *partitions) checkEnd(ctx context.Context, r *run) error {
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
			return s.Node == name && s.refusal == lot.Full && isPartitioned(s.before) && l.checkWaitsForTakeover(r, s) == nil
		})
		if lastRefusal < lastEntry {
			return l.explainThirdVehicle(r, name, r.steps[lastEntry].Line)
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
func (l *partitions) explainThirdVehicle(r *run, name string, secondLine int) error {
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
	if missing := l.checkWaitsForTakeover(r, s); missing != nil {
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

// findOwnersBeforeCut records the gates' owners just before larry and gary are cut apart. Afterwards, a takeover may
// already have happened. It asks each node, because they can disagree after an earlier fault.
func (l *partitions) findOwnersBeforeCut(ctx context.Context, r *run, _ session.Step) {
	if !r.current.triesFault() || hasCut(r.now) {
		return
	}
	r.forgetEndedPauses(ctx)
	for _, node := range r.now.awake() {
		owners := make(map[string]string)
		for _, gate := range r.query(ctx, node, "gates").Get("gates").Array() {
			owners[gate.Get("gate").String()] = gate.Get("owners.0").String()
		}
		l.views = append(l.views, gateView{step: len(r.steps), node: node, owners: owners})
	}
}

// ownersKnownTo returns the gates' owners as node saw them before step i, or before its pause if it was paused then.
func (l *partitions) ownersKnownTo(node string, i int) map[string]string {
	for _, v := range slices.Backward(l.views) {
		if v.node == node && v.step <= i {
			return v.owners
		}
	}
	return nil
}

// checkWaitsForTakeover enforces the rule that a node waits before it uses a gate from the other side of the
// partition. Each side takes over on its own schedule, so without the wait, s would only work by luck.
func (l *partitions) checkWaitsForTakeover(r *run, s step) *Unsolved {
	if !s.usesGate() || !isPartitioned(s.before) {
		return nil
	}
	// The first step starts without a cut, so there is always a match.
	cut := r.lastStep(func(t step) bool { return t.Line < s.Line && !hasCut(t.before) })
	owners := l.ownersKnownTo(s.Node, cut)
	owner := owners[s.arg(0)]
	if owner == "" || owner == s.Node {
		return nil
	}
	ownsAll := !slices.Contains(slices.Collect(maps.Values(owners)), s.Node)
	givesTime := func(t step) bool {
		switch {
		case t.is("restart"), t.Name == "await" && t.refusal != "": // a failed wait lasts until its timeout
			return true
		case t.Node != s.Node:
			return false
		case t.is("gate"):
			return t.arg(1) == "move"
		case t.awaitsGates():
			countsNodes := strings.HasPrefix(t.arg(2), "node")
			return !countsNodes || !ownsAll // "await gates 1 node" already holds if the other side owns every gate
		}
		return t.is("await") && (t.arg(0) == "converged" || t.arg(0) == "members" && t.arg(1) == "1")
	}
	if r.lastStep(func(t step) bool { return t.Line < s.Line && givesTime(t) }) > cut {
		return nil
	}
	return unsolved("line %d uses one of %s's gates without waiting for the takeover; %s", s.Line, owner, adviseWaiting(s.Node))
}

func adviseWaiting(node string) string {
	return fmt.Sprintf(`put "%s> await members 1" and then "%[1]s> await gates 1 node" before it`, node)
}
