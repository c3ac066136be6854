package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"parking/cmd/internal/host"
	"parking/lot"
	"parking/repl/console"
	"parking/repl/settings"
)

// maxLabNodes keeps the tmux panes large enough to read.
const maxLabNodes = 12

func labCommand(sources settings.Sources) *cobra.Command {
	s := newSettings(sources)
	c := &cobra.Command{
		Use:   "lab [NAME...]",
		Short: "run several nodes side by side in tmux",
		Long: `lab starts one node per NAME, each in its own tmux pane. The default names are
larry, gary and harry. Flags apply to every node. If you are already in tmux,
lab opens a new window.

The bar above each pane shows the digest of that node's lot, how many spaces are
taken, and which nodes it can't reach. Nodes that are in sync show matching
coloured stripes.`,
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
	for _, name := range []string{"sname", "command", "file"} { // still parsed, so that checkLab can explain why they don't apply
		c.Flags().Lookup(name).Hidden = true
	}
	return c
}

// checkLab validates the node names and the settings that all the nodes will share.
func checkLab(s *settings.Settings, names []string) error {
	switch {
	case s.OnCommandLine("sname"):
		return settings.Usagef(`a lab doesn't use --sname; pass the names as arguments, as in "parking lab larry gary"`)
	case len(names) > maxLabNodes:
		return settings.Usagef("too many nodes (%d): a lab can have at most %d", len(names), maxLabNodes)
	case s.Scripted():
		source := s.Sources["command"]
		if len(s.Files) > 0 {
			source = s.Sources["file"]
		}
		return settings.Usagef("a lab can't run scripted commands (%s); type them at a node's prompt instead", source)
	}
	s.Name = "" // ignore any name from the environment or config file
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
			return settings.Usagef("duplicate node name %q", name)
		}
	}
	return nil
}

// checkLabPorts rejects settings that would make several nodes listen on the same port.
func checkLabPorts(s *settings.Settings, nodes int) error {
	refuse := func(setting, value, advice string) error {
		return s.SettingError(setting, fmt.Errorf("--%s %s: %d nodes cannot share one port; %s", setting, value, nodes, advice))
	}
	switch {
	case nodes == 1:
		return nil
	case s.PodIP != "":
		return refuse("pod-ip", s.PodIP, "use --bind instead")
	case s.Port != 0:
		return refuse("bind", s.Bind, "omit the port")
	case s.MetricsAddr.Port() != 0:
		return refuse("metrics", s.Metrics, "use port 0 to give each node a free one, or pass --metrics off")
	case s.UIAddr.Port() != 0 && s.IsSet("ui"):
		return refuse("ui", s.UI, "use port 0 to give each node a free one, or pass --ui off")
	}
	return nil
}
