package repl

import (
	"slices"
	"strings"

	"github.com/jedib0t/go-pretty/v6/text"
)

// A group is a heading under which "help" lists related commands.
type group string

// Except for startHere, these match the headings in docs/commands.md.
const (
	startHere       group = `Basics (type "help COMMAND" for more)`
	manageLot       group = "Manage the lot"
	compareAndCheck group = "Compare and check"
	manageNodes     group = "Manage nodes and gates"
	causeFaults     group = "Cause faults"
	waitAndRepeat   group = "Wait, repeat and look back"
)

// groups is in display order.
var groups = []group{startHere, manageLot, compareAndCheck, manageNodes, causeFaults, waitAndRepeat}

var helpCommand = &Command{
	Name:          "help",
	Args:          "[COMMAND]",
	Help:          "list or explain commands",
	Example:       "help gate",
	group:         waitAndRepeat,
	maxArgs:       1,
	suggest:       argumentCompleter(suggestCommands),
	run:           showHelp,
	hasLongAnswer: true,
}

func showHelp(c *call) (answer, error) {
	if len(c.Args) == 0 {
		return answer{helpDocument(commands...), c.helpText()}, nil
	}
	cmd, err := findCommand(c.Args[0])
	if err != nil {
		return answer{}, err
	}
	out := Wrap(cmd.Usage(), 4, c.Width) + "\n"
	for _, line := range []string{cmd.Help, cmd.More, "for example: " + cmd.Example} {
		if line != "" {
			out += "  " + Wrap(line, 2, c.Width) + "\n"
		}
	}
	return answer{helpDocument(cmd), out}, nil
}

func helpDocument(commands ...*Command) object {
	documents := mapSlice(commands, func(c *Command) object {
		return object{
			{"name", c.Name},
			{"usage", c.Usage()},
			{"help", c.Help},
			{"more", c.More},
			{"example", c.Example},
		}
	})
	return object{{"ok", true}, {"commands", documents}}
}

// helpText lists the commands in two columns if they fit. Output that isn't going to a screen gets one column, with examples.
func (c *call) helpText() string {
	left, right := c.helpColumns()
	leftWidth := text.LongestLineLen(strings.Join(left, "\n"))
	rightWidth := text.LongestLineLen(strings.Join(right, "\n"))
	gap := min(4, c.Width-leftWidth-rightWidth)
	if gap > 0 {
		for i, row := range right {
			if i == len(left) {
				left = append(left, "")
			}
			left[i] = text.Pad(left[i], leftWidth+gap, ' ') + row
		}
		return strings.Join(left, "\n") + "\n"
	}
	return strings.Join(c.helpColumn(groups), "\n") + "\n"
}

// helpColumns splits the groups at the point that minimizes the height of the taller column.
func (c *call) helpColumns() (left, right []string) {
	for split := 1; split < len(groups); split++ {
		l, r := c.helpColumn(groups[:split]), c.helpColumn(groups[split:])
		if left == nil || max(len(l), len(r)) < max(len(left), len(right)) {
			left, right = l, r
		}
	}
	return left, right
}

func (c *call) helpColumn(groups []group) (rows []string) {
	width := 0
	for _, cmd := range commands {
		if slices.Contains(groups, cmd.group) {
			width = max(width, len(cmd.Name)+3)
		}
	}
	for _, g := range groups {
		heading := string(g)
		if c.Color {
			heading = "\x1b[1m" + heading + "\x1b[0m"
		}
		rows = append(rows, heading)
		for _, cmd := range commands {
			if cmd.group != g {
				continue
			}
			help := c.paintDim(Wrap(cmd.Help, width, c.Width))
			if c.Width == 0 {
				help = text.Pad(help, 41, ' ') + cmd.Example
			}
			rows = append(rows, text.Pad(" "+cmd.Name, width, ' ')+help)
		}
	}
	return rows
}
