package repl

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"parking/node"
	"parking/node/member"
)

func membersWith(n Node, s member.Status) (names []string) {
	for _, m := range n.Members() {
		if m.Status == s {
			names = append(names, m.Name)
		}
	}
	return names
}

var membersCommand = &Command{
	Name:          "members",
	Help:          "the nodes and their state",
	group:         manageNodes,
	run:           showMembers,
	hasLongAnswer: true,
}

func showMembers(c *call) (answer, error) {
	rows := mapSlice(c.node.Members(), func(m node.Member) []cell {
		status := string(m.Status)
		self := ""
		switch m.Status {
		case member.Alive:
			status = c.paintGood(status)
		case member.Failed:
			status = c.paintBad(status)
			if m.Reason != "" {
				status += " (" + m.Reason + ")"
			}
		default:
			status = c.paintWarning(status)
		}
		if m.Self {
			self = "this node"
		}
		return []cell{
			{field{"name", m.Name}, "NODE", c.paintNode(m.Name)},
			plainCell("addr", m.Addr, "ADDRESS"),
			{field{"status", m.Status}, "STATUS", status},
			{field{"self", m.Self}, " ", self},
		}
	})
	return c.answerList("members", rows), nil
}

var statusCommand = &Command{
	Name:  "status",
	Help:  "address, version, digest",
	group: manageNodes,
	run:   showStatus,
}

func showStatus(c *call) (answer, error) {
	s := c.node.Status()
	cells := []cell{
		{field{"node", s.Node}, "node", c.paintNode(s.Node)},
		plainCell("cluster", s.Cluster, "cluster"),
		plainCell("addr", s.Addr, "address"),
		plainCell("pid", os.Getpid(), "process"),
		plainCell("ledger", s.Ledger, "ledger"),
		plainCell("incarnation", fmt.Sprintf("%016x", s.Incarnation), "incarnation"),
		{field{"version", s.Version}, "version", describeVersion(s.Version)},
		{field{"digest", digestHex(s.Digest)}, "digest", s.Digest.String()},
		{field{"lag", s.Lag}, "lag", Count(int(s.Lag), "change")},
		{field{"queue_depth", s.Queue}, "queue", Count(s.Queue, "change")},
		{field{"uptime_seconds", s.Uptime.Seconds()}, "up", formatAge(s.Uptime)},
	}
	if c.Text == versionQuery {
		cells = append(cells, cell{field: field{"cloud", s.Cloud}})
	}
	if s.Data != "" {
		cells = append(cells, plainCell("data", s.Data, "data"))
	}
	if s.Ledger != node.Ledger {
		g := s.Group
		learners := cell{field: field{"learners", g.Learners}}
		problem := cell{field: field{"problem", g.Problem}}
		if len(g.Learners) > 0 {
			learners.title = "learners"
			learners.text = strings.Join(g.Learners, " ")
		}
		if g.Problem != "" {
			problem.title = "problem"
			problem.text = c.paintWarning(g.Problem)
		}
		cells = append(cells,
			cell{field{"leader", g.Leader}, "leader", cmp.Or(c.paintNode(g.Leader), c.paintWarning("none"))},
			plainCell("term", g.Term, "term"),
			plainCell("commit", g.Applied, "commit"),
			cell{field{"voters", g.Voters}, "voters", cmp.Or(strings.Join(g.Voters, " "), c.paintWarning("none"))},
			learners, problem)
		if g.Warning != "" {
			cells = append(cells, cell{field{"warning", g.Warning}, "warning", c.paintWarning(g.Warning)})
		}
	}
	if s.Awaits != "" {
		cells = append(cells, cell{field{"awaits", s.Awaits}, "not ready", c.paintWarning(s.Awaits)})
	}
	var rows [][]string
	for _, x := range cells {
		if x.title != "" {
			rows = append(rows, []string{x.title, x.text})
		}
	}
	return answer{documentOf(cells), c.RenderTable(nil, rows)}, nil
}

// maxVersionEntries keeps "status" readable as the version vector grows with every node restart.
const maxVersionEntries = 8

// describeVersion formats a version vector, which doesn't count changes received past a gap. A long vector is
// abbreviated by summing each node's incarnations.
func describeVersion(vector map[string]uint64) string {
	list := func(numbers map[string]uint64) []string {
		names := slices.Sorted(maps.Keys(numbers))
		return mapSlice(names, func(name string) string { return fmt.Sprintf("%s=%d", name, numbers[name]) })
	}
	if len(vector) <= maxVersionEntries {
		return strings.Join(list(vector), " ")
	}
	sums := make(map[string]uint64)
	for replica, seq := range vector {
		name, _, _ := strings.Cut(replica, "/")
		sums[name+"/*"] += seq
	}
	words := list(sums)
	if len(words) > maxVersionEntries {
		words = append(words[:maxVersionEntries], "and "+Count(len(sums)-maxVersionEntries, "more node"))
	}
	return fmt.Sprintf("%s (%d replicas; --format json lists each)", strings.Join(words, " "), len(vector))
}
