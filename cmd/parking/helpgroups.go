package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// overview opens the output of parking --help.
const overview = `parking runs one node of a cluster and opens a prompt on it.
To start a cluster, run each of these commands in its own terminal:

  parking --sname larry --cookie limozeen
  parking --sname gary --cookie limozeen
  parking --sname harry --cookie limozeen

The nodes find each other. Type "help" at any prompt to see what you can do.

You can also set flags in the environment or a file; see "parking help config".`

// addCommandGroup adds sub-commands that the help lists under one heading. Cobra lists any others as "Additional Commands".
func addCommandGroup(root *cobra.Command, heading string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: heading, Title: heading + ":"})
	for _, c := range commands {
		c.GroupID = heading
	}
	root.AddCommand(commands...)
}

// A flagGroup is a set of related flags that the help lists under one heading.
type flagGroup struct {
	heading string
	names   []string
}

// flagGroups arranges a node's flags in the help. A flag that isn't listed here goes in the last group.
var flagGroups = []flagGroup{
	{"Identity Flags", []string{"sname", "cookie", "cookie-file", "cluster"}},
	{"Network Flags", []string{"join", "discover", "dns-server", "bind", "pod-ip", "profile"}},
	{"Lot and Replication Flags", []string{"gates", "spaces", "ledger", "data", "push", "ack"}},
	{"Monitoring Flags", []string{"metrics", "ui", "pprof", "log-level", "log-format"}},
	{"Scripting and Output Flags", []string{"command", "file", "format", "no-color"}},
	{"Other Flags", nil},
}

func headingOf(f *pflag.Flag) string {
	for _, g := range flagGroups {
		if slices.Contains(g.names, f.Name) {
			return g.heading
		}
	}
	return flagGroups[len(flagGroups)-1].heading
}

// groupFlags splits the list of flags in cobra's help text into flagGroups, if the command takes a node's flags.
// It edits the finished text because a usage template would make the program larger; see versionWriter.
func groupFlags(help string, flags *pflag.FlagSet) string {
	if flags.Lookup("sname") == nil {
		return help
	}
	var sections []string
	for _, g := range flagGroups {
		var members pflag.FlagSet // the zero value doesn't sort, so the flags stay in declaration order
		flags.VisitAll(func(f *pflag.Flag) {
			if headingOf(f) == g.heading {
				members.AddFlag(f)
			}
		})
		if members.HasAvailableFlags() {
			sections = append(sections, g.heading+":\n"+members.FlagUsages())
		}
	}
	return strings.Replace(help, "Flags:\n"+flags.FlagUsages(), strings.Join(sections, "\n"), 1)
}
