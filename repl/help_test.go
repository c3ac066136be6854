package repl

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jedib0t/go-pretty/v6/text"
)

// "help" must list every command within the window's width, with the introductory ones on the first screen. The rest
// may need the pager.
func TestHelpFitsAWindow(t *testing.T) {
	const screenRows = 22 // a window of 24 rows, less the typed line and the next prompt
	for _, width := range []int{60, 80, 200} {
		c := &call{Options: Options{Format: Table, Width: width, Color: true}}
		rows := strings.Split(strings.TrimSuffix(text.StripEscape(c.helpText()), "\n"), "\n")
		firstScreen := strings.Join(rows[:min(len(rows), screenRows)], "\n")
		for _, cmd := range commands {
			if cmd.group == startHere && !strings.Contains(firstScreen, "\n "+cmd.Name+" ") {
				t.Errorf("help on %d columns: want %s on the first screen, got:\n%s", width, cmd.Name, firstScreen)
			}
		}
		if isOneColumn := rows[0] == string(startHere); width >= 80 && isOneColumn {
			t.Errorf("help on %d columns has one column, want two; shorten the longest name or Help:\n%s", width, firstScreen)
		}
		if !strings.HasPrefix(rows[1], " ") {
			t.Errorf("on %d columns the heading goes on without an indent: the pager repeats only half of it", width)
		}
		all := " " + strings.Join(strings.Fields(strings.Join(rows, " ")), " ") + " "
		for _, cmd := range commands {
			if !strings.Contains(all, " "+cmd.Name+" "+cmd.Help+" ") {
				t.Errorf("on %d columns %s is missing, or what it does:\n%s", width, cmd.Name, strings.Join(rows, "\n"))
			}
		}
		for _, row := range rows {
			if text.StringWidth(row) > width {
				t.Errorf("wider than %d columns: %s", width, row)
			}
		}
		if width == 80 {
			t.Logf("\n%s", strings.Join(rows, "\n"))
		}
	}
	for _, line := range []string{"help", "read", "verdict --details", "why A", "diff gary", "gates", "members"} {
		if !Parse(line).needsPager() {
			t.Errorf("%s has no pager, and may be longer than a window", line)
		}
	}
	if Parse("verdict").needsPager() {
		t.Error("a short answer such as that of verdict disappears in a pager")
	}
}

func TestDocsHaveGroupsOfHelp(t *testing.T) {
	page, err := os.ReadFile("../docs/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, cmd := range commands {
		_, section, _ := strings.Cut(string(page), "\n## "+string(cmd.group)+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		if cmd.group == startHere {
			section = string(page)
		}
		if !strings.Contains(section, "`"+cmd.Name) {
			t.Errorf("%s is not below the heading %q", cmd.Name, cmd.group)
		}
	}
}

// Adding commands to any group must not break the layout of "help": it must still list them all in two aligned,
// balanced columns.
func TestHelpWithMoreCommands(t *testing.T) {
	original := commands
	t.Cleanup(func() { commands = original })
	for _, g := range groups {
		for _, added := range []int{1, 2, 30} {
			commands = slices.Clone(original)
			for i := range added {
				commands = append(commands, &Command{Name: "new" + strconv.Itoa(i), Help: "a new command", group: g})
			}
			help := (&call{Options: Options{Width: 120}}).helpText()
			columns := make(map[int]bool)
			for _, cmd := range commands {
				before := regexp.MustCompile(`(?m)^(.*) ` + cmd.Name + ` +` + regexp.QuoteMeta(cmd.Help)).FindStringSubmatch(help)
				if before == nil {
					t.Fatalf("%s is missing:\n%s", cmd.Name, help)
				}
				columns[text.StringWidth(before[1])] = true
			}
			if len(columns) != 2 {
				t.Fatalf("the commands start in %d columns, want 2:\n%s", len(columns), help)
			}
			if g == waitAndRepeat && added == 30 && !strings.Contains(help, "\n"+string(manageNodes)) {
				t.Errorf("%q should have moved to the shorter column:\n%s", manageNodes, help)
			}
		}
	}
}
