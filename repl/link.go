package repl

import (
	"context"
	"strconv"
	"strings"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/fault"
	"parking/repl/spelling"
)

var linkCommand = &Command{
	Name:    "link",
	Args:    "A>B EFFECT...",
	Help:    "drop or delay messages",
	Example: "link larry>gary drop 30%",
	More: "A>B is one direction, and A<>B means both. Use * for all running nodes: larry<>* is all of larry's links, and " +
		"* is every link. The effects are: " + effectsHelp + ". You can combine them: link " +
		`larry>gary drop 30% delay 200ms jitter 50ms dup 5%. Several faults on one link add up. They last until "heal". ` +
		keepHelp,
	group:     causeFaults,
	minArgs:   2,
	maxArgs:   -1,
	takesKeep: true,
	suggest:   suggestLink,
	run:       injectLinkFault,
}

func injectLinkFault(c *call) (answer, error) {
	args, ctx, keep := c.cutKeep()
	links, err := parseLink(args[0])
	if err != nil {
		return answer{}, err
	}
	e, err := parseEffect(args[1:])
	if err != nil {
		return answer{}, err
	}
	if e.DropPushes && c.node.LedgerKind() == node.RaftLedger {
		return answer{}, lot.Refuse(lot.Usage, `"drop pushes" needs nodes with --ledger crdt; with raft, use drop 30%% or cut`)
	}
	all := make(map[fault.Link]fault.Effect)
	for _, l := range links {
		all[l] = e
	}
	if strings.Contains(args[0], fault.Any) {
		members, err := c.node.RunningMembers(ctx)
		if err != nil {
			return answer{}, err
		}
		all = fault.Expand(all, members)
	}
	if len(all) == 0 {
		return answer{}, lot.Refuse(lot.Usage, "%s is the only running node, so it has no links; start another node", c.node.Name())
	}
	what := strings.Join(args, " ") + keep
	// Don't wait for silent members just to word the answer. Without their replies, Faults lists what this node knows.
	listCtx, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	earlier, err := c.node.Faults(listCtx)
	if err != nil {
		return answer{}, err
	}
	unreached, err := c.node.Inject(ctx, "link "+what, all)
	if affectsAny(earlier, all) {
		what += "; this adds to earlier faults on the link, which are still active"
	}
	return c.answerFault(unreached, err, "%s", what)
}

func affectsAny(faults []fault.ActiveFault, links map[fault.Link]fault.Effect) bool {
	for _, f := range faults {
		for l := range links {
			if _, ok := f.Links[l]; ok {
				return true
			}
		}
	}
	return false
}

// parseLink parses larry>gary or, for both directions, larry<>gary. Either name may be *, and * alone is short for *<>*.
func parseLink(s string) ([]fault.Link, error) {
	if s == fault.Any {
		s += "<>" + fault.Any
	}
	from, to, both := strings.Cut(s, "<>")
	if !both {
		from, to, _ = strings.Cut(s, ">")
	}
	if !fault.ValidEnd(from) || !fault.ValidEnd(to) {
		return nil, lot.Refuse(lot.Usage, "%.40q is not a link; write larry>gary for one direction, or larry<>gary for both", s)
	}
	links := []fault.Link{{From: from, To: to}}
	if both {
		links = append(links, fault.Link{From: to, To: from})
	}
	return links, nil
}

const effectsHelp = "drop 30%, delay 200ms, jitter 50ms, dup 5%, drop pushes or cut"

// dropPushes is the only effect with a two-word name. It discards pushed changes but lets pulls through.
const dropPushes = "drop pushes"

// parseEffect parses effects such as "drop 30% delay 200ms jitter 50ms dup 5%", or "cut".
func parseEffect(args []string) (e fault.Effect, err error) {
	switches := map[string]*bool{"cut": &e.Cut, dropPushes: &e.DropPushes}
	rates := map[string]*float64{"drop": &e.Drop, "dup": &e.Dup}
	delays := map[string]*time.Duration{"delay": &e.Delay, "jitter": &e.Jitter}
	given := make(map[string]bool)
	for i := 0; i < len(args); i++ {
		name := args[i]
		if name == "drop" && i+1 < len(args) && args[i+1] == "pushes" {
			name = dropPushes
			i++
		}
		on, rate, delay := switches[name], rates[name], delays[name]
		switch {
		case on == nil && rate == nil && delay == nil:
			return e, lot.Refuse(lot.Usage, "unknown effect %.40s; %s", spelling.Printable(name),
				spelling.DidYouMean(name, []string{"cut", "drop", "delay", "jitter", "dup"}, "expected "+effectsHelp))
		case given[name]:
			return e, lot.Refuse(lot.Usage, "%s is given twice; give each effect once", name)
		case on == nil && i+1 == len(args):
			return e, lot.Refuse(lot.Usage, "missing argument: %s takes a value, as in drop 30%% delay 200ms", name)
		}
		given[name] = true
		if on != nil {
			*on = true
			continue
		}
		i++
		if rate != nil {
			number, isPercentage := strings.CutSuffix(args[i], "%")
			*rate, err = strconv.ParseFloat(number, 64)
			if err != nil || !isPercentage {
				return e, lot.Refuse(lot.Usage, "%s takes a share such as 30%%, not %.40q", name, args[i])
			}
			*rate /= 100
			continue
		}
		*delay, err = time.ParseDuration(args[i])
		if err != nil {
			return e, lot.Refuse(lot.Usage, "%s takes a duration such as 200ms, not %.40q", name, args[i])
		}
	}
	if e == (fault.Effect{}) {
		return e, lot.Refuse(lot.Usage, "%s changes nothing; give %s, or heal the link", strings.Join(args, " "), effectsHelp)
	}
	return e, nil
}
