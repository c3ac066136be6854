package repl

import (
	"fmt"
	"slices"
	"strings"

	"parking/lot"
	"parking/node/lab/fault"
)

var partitionCommand = &Command{
	Name:    "partition",
	Args:    "NODE... | NODE...",
	Help:    "split the network",
	Example: "partition larry | gary",
	More: "You can name any number of groups. The nodes that you do not name form one more group. The partition lasts " +
		`until "heal". ` + keepHelp,
	group:     startHere,
	minArgs:   1,
	maxArgs:   -1,
	takesKeep: true,
	suggest:   suggestPartition,
	run:       partitionNodes,
}

func partitionNodes(c *call) (answer, error) {
	var groups [][]string
	args := withoutKeep(c.Args)
	for part := range strings.SplitSeq(strings.Join(args, " "), "|") {
		group := strings.Fields(part)
		if len(group) == 0 {
			return answer{}, lot.Refuse(lot.Usage, "a side of the partition is empty; for example: partition larry | gary harry")
		}
		groups = append(groups, group)
	}
	sides, unreached, err := c.cutLinks("partition", groups)
	if err != nil {
		return answer{}, err
	}
	all, err := c.node.Faults(c.ctx)
	apart := splitSides(sides, all)
	if err == nil && len(apart) > len(sides) {
		return c.answerFault(unreached, nil, "partitioned: %s; earlier faults are still active", joinSides(apart))
	}
	return c.answerFault(unreached, err, "partitioned: %s", joinSides(sides))
}

// splitSides divides each side of a partition into its connected components under the active faults, for the command's
// answer only. Two nodes are adjacent if neither direction of their link is blocked.
func splitSides(sides [][]string, faults []fault.ActiveFault) (parts [][]string) {
	stopped := make(map[fault.Link]bool)
	for _, f := range faults {
		for l, e := range f.Links {
			if e.Stops() {
				stopped[l] = true
			}
		}
	}
	for _, side := range sides {
		for len(side) > 0 {
			part := []string{side[0]}
			for i := 0; i < len(part); i++ { // breadth-first search, with part as the queue
				for _, name := range side {
					there := fault.Link{From: part[i], To: name}
					back := fault.Link{From: name, To: part[i]}
					if !stopped[there] && !stopped[back] && !slices.Contains(part, name) {
						part = append(part, name)
					}
				}
			}
			parts = append(parts, part)
			side = slices.DeleteFunc(slices.Clone(side), func(name string) bool { return slices.Contains(part, name) })
		}
	}
	return parts
}

var isolateCommand = &Command{
	Name:      "isolate",
	Args:      "NODE",
	Help:      "cut off one node",
	Example:   "isolate gary",
	More:      `The cut lasts until "heal". ` + keepHelp,
	group:     causeFaults,
	minArgs:   1,
	maxArgs:   1,
	takesKeep: true,
	suggest:   argumentCompleter(suggestAliveNodes, suggestKeep),
	run:       isolateNode,
}

func isolateNode(c *call) (answer, error) {
	args := withoutKeep(c.Args)
	sides, unreached, err := c.cutLinks("isolate", [][]string{args})
	if err != nil {
		return answer{}, err
	}
	return c.answerFault(unreached, nil, "%s is cut off from all others: %s", args[0], joinSides(sides[1:]))
}

// cutLinks partitions the cluster into groups, plus one more side for any nodes left over. command starts the fault's
// description, as in "partition larry | gary".
func (c *call) cutLinks(command string, groups [][]string) (sides [][]string, unreached []string, err error) {
	if sides, err = c.node.Sides(c.ctx, groups); err != nil {
		return nil, nil, err
	}
	_, ctx, keep := c.cutKeep()
	prefix := command + " "
	room := maxFaultText - len(prefix) - len(keep)
	description := prefix + shortenSides(sides, room) + keep
	unreached, err = c.node.Partition(ctx, sides, description)
	return sides, unreached, err
}

// joinSides renders sides as "larry | gary harry".
func joinSides(sides [][]string) string {
	return strings.Join(mapSlice(sides, func(names []string) string { return strings.Join(names, " ") }), " | ")
}

// maxFaultText is the length in bytes above which a partition's description is abbreviated. It isn't the wire limit,
// which is 300, but stored sessions expect the descriptions that it produces.
const maxFaultText = 80

// shortenSides is like joinSides, but above limit bytes it abbreviates large sides to "node-1 and 29 more". The result
// may still exceed limit.
func shortenSides(sides [][]string, limit int) string {
	if text := joinSides(sides); len(text) <= limit {
		return text
	}
	return joinSides(mapSlice(sides, func(names []string) []string {
		if len(names) > 2 {
			return []string{names[0], fmt.Sprintf("and %d more", len(names)-1)}
		}
		return names
	}))
}
