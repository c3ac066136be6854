package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"parking/cmd/internal/demo"
	"parking/cmd/internal/host"
	"parking/repl"
	"parking/repl/settings"
)

func uiCommand() *cobra.Command {
	var cluster string
	c := &cobra.Command{
		Use:   "ui [NAME]",
		Short: "open a local node's live page in your browser",
		Long: `ui prints the address of a node's live page and opens it in a browser, if one is
available. The page shows what is happening on every node and has a prompt for
each one. If you omit NAME, ui picks a node.`,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return settings.Usagef("expected one node name, got %d", len(args))
			}
			name := ""
			if len(args) > 0 {
				name = args[0]
			}
			address, err := host.Ask(c.Context(), env(), name, cluster, "ui")
			if err != nil {
				return err
			}
			if term.IsTerminal(int(os.Stdout.Fd())) {
				fmt.Fprintln(c.ErrOrStderr(), repl.KeyWarning)
			}
			fmt.Fprint(c.OutOrStdout(), address)
			host.OpenPage(c.Context(), env(), strings.TrimSpace(address))
			return nil
		},
	}
	c.Flags().StringVar(&cluster, "cluster", "", "look in cluster `NAME`, if several have a node with the same name")
	return c
}

func storyCommand() *cobra.Command {
	var cluster string
	c := &cobra.Command{
		Use:   "story [FILE]",
		Short: "save a cluster's history as a scripted session",
		Long: `story saves the commands that were run on all nodes as a scripted session, which
you can replay with "parking demo FILE". It warns you if the replay depends on
timing.

If FILE exists, story overwrites it only if it holds an earlier story, and keeps
that as FILE.bak. If you omit FILE, the session goes to standard output.`,
		Example: "  parking story monday.park\n" +
			"  parking demo monday.park --pace 700ms",
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return settings.Usagef("expected one file name, got %d", len(args))
			}
			if len(args) == 1 && args[0] == "" {
				return settings.Usagef("the file name is empty; omit it to print the story")
			}
			text, err := host.Ask(c.Context(), env(), "", cluster, "story")
			if err != nil {
				return err
			}
			if len(args) > 0 {
				err = demo.SaveStory(env(), args[0], text, c.ErrOrStderr())
			} else {
				_, err = fmt.Fprint(c.OutOrStdout(), text)
			}
			if err != nil {
				return err
			}
			demo.WarnOfTiming(c.ErrOrStderr(), text)
			return nil
		},
	}
	c.Flags().StringVar(&cluster, "cluster", "", "use cluster `NAME`, if several are running on this machine")
	return c
}
