package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"parking/cmd/internal/host"
	"parking/repl/console"
	"parking/repl/settings"
)

func attachCommand() *cobra.Command {
	t := settings.TerminalFlags{Env: env()}
	var cluster string
	c := &cobra.Command{
		Use:   "attach [NAME [events]]",
		Short: "open a prompt on a local node, or print its events",
		Long: `attach opens a prompt on a node that is running on this machine. Add "events"
after the name to stream the node's events instead, until you press Ctrl-C.`,
		Example: "  parking attach larry\n  parking attach larry -c \"await members 3\"\n  parking attach larry events --format json",
		RunE: func(c *cobra.Command, args []string) error {
			name := ""
			if len(args) > 0 {
				name = args[0]
			}
			switch {
			case len(args) < 2:
				return withSignals(c.Context(), func(ctx context.Context, sig *console.Signals) error {
					return runAttach(ctx, sig, t, name, cluster)
				})
			case args[1] != "events":
				return settings.Usagef(`too many arguments; to run a command, pass it with -c, as in "parking attach %s -c spaces"`, name)
			case len(args) > 2:
				return settings.Usagef(`unexpected argument %.40q after "events"`, args[2])
			case c.Flags().Changed("command"), c.Flags().Changed("file"): // PARKING_COMMAND and PARKING_FILE are simply ignored
				return settings.Usagef(`"parking attach %s events" doesn't run commands; remove -c and -f`, name)
			}
			return withSignals(c.Context(), func(ctx context.Context, _ *console.Signals) error {
				return host.StreamEvents(ctx, t, name, cluster)
			})
		},
	}
	c.Flags().SortFlags = false
	c.Flags().StringVar(&cluster, "cluster", "", "look in cluster `NAME`, if several have a node with the same name")
	t.AddFlags(c.Flags())
	return c
}

func runAttach(ctx context.Context, sig *console.Signals, t settings.TerminalFlags, name, cluster string) error {
	terminal, err := console.Open(t, sig)
	if err != nil {
		return err
	}
	start, timeout := host.StartTimeout, host.AttachTimeout
	if t.Interactive() {
		start, timeout = 0, 0
	}
	client, e, err := host.DialNode(ctx, t.Env, name, cluster, start, timeout)
	if err != nil {
		return err
	}
	defer client.Close()
	if t.Interactive() {
		fmt.Printf("attached to %s %s   cluster %s\n%s\n", e.Name, e.Addr, e.Cluster,
			`Type "help" for commands, or "quit" to detach (the node keeps running).`)
	}
	c := console.New(terminal, console.Node{
		Name:    e.Name,
		Cluster: e.Cluster,
		Session: client,
		Connect: host.ConnectHere(t.Env, e),
	})
	return c.Report(c.Run(ctx))
}
