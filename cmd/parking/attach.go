package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parking/repl/console"
	"parking/repl/host"
	"parking/repl/settings"
)

func attachCommand() *cobra.Command {
	t := settings.TerminalFlags{Env: env()}
	var cluster string
	c := &cobra.Command{
		Use:               "attach [NAME [events]]",
		ValidArgsFunction: completeNode,
		Short:             "open a prompt on a local node, or print its events",
		Long: "attach opens a prompt on a node that runs on this host.\n" +
			"With the word events after the name, it prints all events of the node until Ctrl-C.",
		Example: "  parking attach larry\n  parking attach larry -c \"await members 3\"\n  parking attach larry events --format json",
		RunE: func(c *cobra.Command, args []string) error {
			name := strings.Join(args[:min(1, len(args))], "")
			switch {
			case len(args) < 2:
				return withSignals(c.Context(), func(ctx context.Context, sig *console.Signals) error {
					return runAttach(ctx, sig, t, name, cluster)
				})
			case args[1] != "events":
				return settings.Usagef("attach takes one name, not %d; a command goes after -c: parking attach %s -c spaces",
					len(args), name)
			case len(args) > 2:
				return settings.Usagef("attach %s events takes no further words", name)
			case c.Flags().Changed("command"), c.Flags().Changed("file"): // their variables are meant for other runs
				return settings.Usagef("attach %s events runs no commands; leave -c and -f out", name)
			}
			return withSignals(c.Context(), func(ctx context.Context, _ *console.Signals) error {
				return host.StreamEvents(ctx, t, name, cluster)
			})
		},
	}
	c.Flags().SortFlags = false
	c.Flags().StringVar(&cluster, "cluster", "", "`NAME` of the cluster, if two clusters have a node with this name")
	t.AddFlags(c.Flags())
	return c
}

func runAttach(ctx context.Context, sig *console.Signals, t settings.TerminalFlags, name, cluster string) error {
	terminal, err := console.Open(t, sig)
	if err != nil {
		return err
	}
	timeout := host.AttachTimeout
	if t.Interactive() {
		timeout = 0
	}
	client, e, err := host.DialNode(ctx, t.Env, name, cluster, timeout)
	if err != nil {
		return err
	}
	defer client.Close()
	if t.Interactive() {
		fmt.Printf("attached to %s %s   cluster %s\nhelp lists commands; quit ends this terminal, not the node\n",
			e.Name, e.Addr, e.Cluster)
	}
	c := console.New(terminal, console.Node{Name: e.Name, Cluster: e.Cluster, Session: client, Connect: host.ConnectHere(t.Env, e)})
	return c.Report(c.Run(ctx))
}
