package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"parking/lot"
	"parking/repl/console"
	"parking/repl/host"
	"parking/repl/settings"
)

// maxLabNodes limits the number of panes, so that each remains large enough to read.
const maxLabNodes = 12

func labCommand(from settings.Sources) *cobra.Command {
	s := newSettings(from)
	c := &cobra.Command{
		Use:   "lab [NAME...]",
		Short: "run several nodes side by side in tmux",
		Long: "lab starts a node for each NAME in a pane of tmux, or the nodes larry, gary and harry. All\n" +
			"nodes get the flags.\n" +
			"The line above a pane shows the digest of the node's lot, the spaces taken, and the nodes\n" +
			"that this node cannot reach. Nodes with the same lot have a flag of the same colours.\n" +
			"If you are in tmux already, lab opens another window there.",
		Example: "  parking lab\n  parking lab larry gary harry moe --spaces 20",
		RunE: func(c *cobra.Command, names []string) error {
			if len(names) == 0 {
				names = []string{"larry", "gary", "harry"}
			}
			if err := checkLab(s, names); err != nil {
				return err
			}
			return withSignals(c.Context(), func(ctx context.Context, sig *console.Signals) error {
				return host.RunLab(ctx, s, names, settings.TypedFlags(c.Flags()), &sig.Restore)
			})
		},
	}
	s.AddNodeFlags(c.Flags())
	for _, name := range []string{"sname", "command", "file"} { // these flags make no sense in a lab, and checkLab says why
		c.Flags().Lookup(name).Hidden = true
	}
	return c
}

// checkLab checks the settings and names of the nodes of a lab.
func checkLab(s *settings.Settings, names []string) error {
	switch {
	case s.OnCommandLine("sname"):
		return settings.Usagef("lab takes its nodes' names without --sname: parking lab larry gary")
	case len(names) > maxLabNodes:
		return settings.Usagef("a lab has %d nodes at most, not %d", maxLabNodes, len(names))
	case s.Scripted():
		from := s.Sources["command"]
		if len(s.Files) > 0 {
			from = s.Sources["file"]
		}
		return settings.Usagef("lab cannot run commands (%s); type them at the prompts of its nodes", from)
	}
	s.Name = "" // ignore a name from the environment, because each node of a lab has another name
	if err := s.Check(); err != nil {
		return err
	}
	if err := checkLabPorts(s, len(names)); err != nil {
		return err
	}
	for i, name := range names {
		if err := lot.CheckName("name", name); err != nil {
			return settings.Usagef("%w", err)
		}
		if slices.Contains(names[:i], name) {
			return settings.Usagef("the name %s is given twice", name)
		}
	}
	return nil
}

// checkLabPorts refuses a setting that gives several nodes the same port.
func checkLabPorts(s *settings.Settings, nodes int) error {
	refuse := func(setting, value, advice string) error {
		return s.SettingError(setting, fmt.Errorf("--%s %s: %d nodes cannot share one port; %s", setting, value, nodes, advice))
	}
	switch {
	case nodes == 1:
	case s.PodIP != "":
		return refuse("pod-ip", s.PodIP, "use --bind instead")
	case s.Port != 0:
		return refuse("bind", s.Bind, "leave the port out")
	case s.MetricsAddr.Port() != 0:
		return refuse("metrics", s.Metrics, "give port 0, or none")
	case s.UIAddr.Port() != 0 && s.IsSet("ui"):
		return refuse("ui", s.UI, "give port 0, or none")
	}
	return nil
}
