package repl

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jedib0t/go-pretty/v6/text"

	"parking/lot"
	"parking/node"
	"parking/node/member"
	"parking/node/wait"
	"parking/repl/spelling"
)

const (
	defaultAwaitTimeout = 10 * time.Second
	awaitInterval       = 10 * time.Millisecond // polling interval
	awaitReportDelay    = time.Second           // how long to wait before showing progress

	conditionsHelp = "converged, converged N nodes, members N, gates N nodes, vehicle PLATE, no vehicle PLATE"
)

// A condition is a predicate that "await" polls. state describes what it found, for progress and timeout messages.
type condition func(context.Context) (holds bool, state string)

var awaitCommand = &Command{
	Name:    "await",
	Args:    "CONDITION [DURATION]",
	Help:    "wait for a condition",
	Example: "await members 3 5s",
	More: "The conditions are: " + conditionsHelp + `. Plain "await gates" waits until every gate has one owner that answers. ` +
		`Without a duration, "await" gives up after 10s. Put a plate in quotes if it looks like a duration.`,
	group:   waitAndRepeat,
	minArgs: 1,
	maxArgs: 4,
	suggest: suggestCondition,
	run:     normalizePlates(awaitCondition, inLot),
}

func awaitCondition(c *call) (answer, error) {
	args, timeout, err := c.splitTimeout()
	if err != nil {
		return answer{}, err
	}
	check, err := c.parseCondition(args)
	if err != nil {
		return answer{}, err
	}
	begin := time.Now()
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	mustReport := c.Width > 0 && c.Format == Table
	state := ""
	for {
		holds, latest := check(ctx)
		if state == "" || ctx.Err() == nil { // a check cut short by the timeout may have seen only part of the state
			state = latest
		}
		if holds {
			took := time.Since(begin).Round(time.Millisecond)
			if args[0] != "converged" {
				return c.answerOK(nil, "after %s", took)
			}
			// Failed nodes weren't compared, so tell the user which nodes the result covers.
			return c.answerWith(object{{"state", text.StripEscape(state)}}, nil, "after %s; %s", took, state)
		}
		if mustReport && time.Since(begin) >= awaitReportDelay {
			line := fmt.Sprintf("not yet: %s; waiting up to %v (Ctrl-C cancels)", state, timeout)
			fmt.Fprintln(c.remarks, c.paintDim(Wrap(line, 2, c.Width)))
			mustReport = false
		}
		if !wait.For(ctx, awaitInterval) {
			if c.ctx.Err() != nil {
				return answer{}, c.ctx.Err()
			}
			return answer{}, lot.Refuse(lot.Timeout, "timed out after %v waiting for %s; %s", timeout, strings.Join(args, " "), state)
		}
	}
}

// splitTimeout splits the arguments of "await" into a condition and a timeout, which defaults to defaultAwaitTimeout.
// The last word is ambiguous: it may be a duration, a count or a plate. l.Args must not be empty.
func (l CommandLine) splitTimeout() (args []string, timeout time.Duration, err error) {
	args = l.Args
	last := len(args) - 1
	before, word := args[:last], args[last]
	d, err := parseDuration(word)
	_, goErr := time.ParseDuration(word) // fails for 3d, so that "vehicle 3d" means the plate 3d
	isPlate := last > 0 && before[last-1] == "vehicle"
	// If the condition has a fixed length, the word after it must be a duration. Conditions that end in a plate are left
	// out, because an extra word there may be the rest of an unquoted plate.
	wordCounts := map[string]int{"converged": 1, "members": 2, "gates": 1}
	needed := wordCounts[args[0]]
	if needed == 1 && countsNodes(args) {
		needed = 3
	}
	switch {
	case l.lastArgQuoted(), isPlate && goErr != nil:
		return args, defaultAwaitTimeout, nil
	case err != nil && last > 0 && last == needed:
		hint := ""
		if n, err := strconv.Atoi(word); err == nil && n > 0 && needed == 1 {
			hint = fmt.Sprintf(`; to count nodes, type "await %s %s"`, args[0], Count(n, "node"))
		}
		return nil, 0, lot.Refuse(lot.Usage, `"await %s" takes a duration such as 5s or 2m after it, not %.40q%s`,
			strings.Join(before, " "), word, hint)
	case err != nil, last == 1 && needed > 1: // the 0 in "members 0" is a number, not a duration
		return args, defaultAwaitTimeout, nil
	case last == 0:
		return nil, 0, lot.Refuse(lot.Usage, `%s is a duration; write a condition before it, as in "await converged %[1]s"`, word)
	case isPlate:
		return nil, 0, lot.Refuse(lot.Usage, "%s alone is a duration; quote a plate that looks like one: %q", word, word)
	case d < 0:
		return nil, 0, lot.Refuse(lot.Usage, "%s is over before it begins; give a positive duration", word)
	}
	return before, d, nil
}

// awaitDuration returns the explicit timeout of an "await" line, or 0 if there is none.
func (l CommandLine) awaitDuration() time.Duration {
	if l.Name() != "await" || len(l.Args) == 0 {
		return 0
	}
	condition, timeout, err := l.splitTimeout()
	if err != nil || len(condition) == len(l.Args) {
		return 0
	}
	return timeout
}

// countsNodes reports whether a condition continues with "N nodes".
func countsNodes(args []string) bool {
	return len(args) >= 3 && strings.TrimSuffix(args[2], "s") == "node"
}

// parseCondition must not use c.node until the condition is polled, because CheckUsage calls it without a node.
func (c *call) parseCondition(args []string) (condition, error) {
	operands := map[string]string{
		"members":    "members N",
		"vehicle":    "vehicle PLATE",
		"no":         "no vehicle PLATE",
		"no vehicle": "no vehicle PLATE",
	}
	text := strings.Join(args, " ")
	switch first := args[0]; {
	case operands[text] != "":
		return nil, lot.Refuse(lot.Usage, "missing argument: await %s", operands[text])
	case text == "converged":
		return c.checkConverged, nil
	case len(args) == 3 && first == "converged" && countsNodes(args):
		want, err := parsePositiveNumber(args[1], "the number of nodes")
		return func(ctx context.Context) (bool, string) { return c.checkConvergedNodes(ctx, want) }, err
	case len(args) == 2 && first == "members":
		want, err := parsePositiveNumber(args[1], "the number of members")
		return func(context.Context) (bool, string) { return c.checkMembers(want) }, err
	case text == "gates":
		return c.checkGatesAnswer, nil
	case len(args) == 3 && first == "gates" && countsNodes(args):
		want, err := parsePositiveNumber(args[1], "the number of nodes")
		return func(context.Context) (bool, string) { return checkGateOwners(c.node.GateStates(), want) }, err
	case len(args) == 2 && first == "vehicle", len(args) == 3 && first == "no" && args[1] == "vehicle":
		p, err := lot.ParsePlate(args[len(args)-1])
		wantParked := first == "vehicle"
		return func(context.Context) (bool, string) {
			_, in := c.node.Vehicle(p)
			return in == wantParked, fmt.Sprintf("%s %s on %s", p, describePresence(in), c.node.Name())
		}, err
	case slices.Contains(args, "vehicle"):
		return nil, lot.Refuse(lot.Usage,
			`unknown condition %.60q; it takes one plate, in quotes if it has spaces, and a duration: await vehicle "ABC 123" 5s`, text)
	}
	hint := "expected one of: " + conditionsHelp
	if names := []string{"converged", "members", "gates", "vehicle"}; !slices.Contains(names, args[0]) {
		hint = spelling.DidYouMean(args[0], names, hint)
	}
	return nil, lot.Refuse(lot.Usage, "unknown condition %.60q; %s", text, hint)
}

// checkConverged reports whether every live node has this node's digest. state also lists the failed nodes, which may
// have diverged on the other side of a partition.
func (c *call) checkConverged(ctx context.Context) (holds bool, state string) {
	others := c.node.CompareDigests(ctx)
	others.SameVehicles = nil // matching vehicles aren't enough, so report these nodes as differing
	state = cmp.Or(strings.Join(c.describeComparison(others), ", "), "no other node is alive")
	if failed := membersWith(c.node, member.Failed); failed != nil {
		state += "; not compared, because they failed: " + strings.Join(mapSlice(failed, c.paintNode), " ")
	}
	allAgree := len(others.Differ) == 0 && len(others.NoAnswer) == 0
	return allAgree && ctx.Err() == nil, state
}

// checkConvergedNodes is like checkConverged but also requires exactly want live nodes.
func (c *call) checkConvergedNodes(ctx context.Context, want int) (holds bool, state string) {
	if ok, alive := c.checkMembers(want); !ok {
		return false, alive
	}
	holds, state = c.checkConverged(ctx)
	if ok, alive := c.checkMembers(want); !ok { // a node joined or failed during the comparison
		return false, alive
	}
	return holds, state
}

// checkMembers reports whether exactly want nodes are alive, including this one.
func (c *call) checkMembers(want int) (holds bool, state string) {
	alive := membersWith(c.node, member.Alive)
	return len(alive) == want, fmt.Sprintf("alive: %d (%s)", len(alive), strings.Join(alive, " "))
}

// checkGatesAnswer reports whether every gate has a single owner that confirms that it runs the gate. This node's view
// isn't enough, because it lists an owner until the failure detector notices that it is gone.
func (c *call) checkGatesAnswer(ctx context.Context) (holds bool, state string) {
	owned := make(map[string][]lot.GateID)
	for _, g := range c.node.GateStates() {
		if len(g.Owners) != 1 {
			return false, fmt.Sprintf("gate %d is %s", g.Gate, g.State())
		}
		owned[g.Owners[0]] = append(owned[g.Owners[0]], g.Gate)
	}
	problems := make([]string, len(owned))
	var asking sync.WaitGroup // concurrently, or the round trips of slow links would add up
	for i, name := range slices.Sorted(maps.Keys(owned)) {
		asking.Go(func() {
			running, hasAnswered := c.node.FetchRunningGates(ctx, name)
			switch {
			case !hasAnswered:
				problems[i] = fmt.Sprintf("%s owns %s, but has not answered", name, formatGates(owned[name]))
			case !slices.Equal(running, owned[name]):
				problems[i] = fmt.Sprintf("%s and %s disagree on which gates %[2]s runs", c.node.Name(), name)
			}
		})
	}
	asking.Wait()
	state = cmp.Or(problems...)
	return state == "", state
}

// checkGateOwners reports whether every gate has a single owner and there are want distinct owners.
func checkGateOwners(gates []node.GateState, want int) (holds bool, state string) {
	count := make(map[string]int) // gates per owner
	var parts []string
	for _, g := range gates {
		if len(g.Owners) == 1 {
			count[g.Owners[0]]++
		} else {
			parts = append(parts, fmt.Sprintf("gate %d is %s", g.Gate, g.State()))
		}
	}
	holds = len(parts) == 0 && len(count) == want
	for _, name := range slices.Sorted(maps.Keys(count)) {
		parts = append(parts, fmt.Sprintf("%s runs %d", name, count[name]))
	}
	return holds, strings.Join(parts, ", ")
}
