package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"parking/repl"
	"parking/repl/host"
	"parking/repl/lab/show"
	"parking/repl/settings"
)

func uiCommand() *cobra.Command {
	var cluster string
	c := &cobra.Command{
		Use:               "ui [NAME]",
		ValidArgsFunction: completeNode,
		Short:             "open a local node's live page in your browser",
		Long: "ui prints the address of a node's live page, and opens the page if this terminal has a browser.\n" +
			"The page shows what happens on all nodes, and has a prompt for each of them. Without a NAME,\n" +
			"ui chooses a node.",
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return settings.Usagef("ui takes one name, not %d", len(args))
			}
			address, err := host.Ask(c.Context(), env(), strings.Join(args, ""), cluster, "ui")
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
	c.Flags().StringVar(&cluster, "cluster", "", "`NAME` of the cluster, if two clusters have a node with this name")
	return c
}

func storyCommand() *cobra.Command {
	var cluster string
	c := &cobra.Command{
		Use:   "story [FILE]",
		Short: "save a cluster's history as a scripted session",
		Long: "story saves the commands of all nodes as a scripted session, which\n" +
			"parking demo FILE plays again. It replaces an older story, but no other file. Without a\n" +
			"FILE, it prints the session. It warns if timing can make the story go another way.",
		Example: "  parking story monday.park\n" +
			"  parking demo monday.park --pace 700ms",
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return settings.Usagef("story takes one file, not %d", len(args))
			}
			if len(args) == 1 && args[0] == "" {
				return settings.Usagef("the name of the file is empty; leave it out to print the story")
			}
			text, err := host.Ask(c.Context(), env(), "", cluster, "story")
			switch {
			case err != nil:
			case len(args) > 0:
				err = show.SaveStory(env(), args[0], text)
			default:
				_, err = fmt.Fprint(c.OutOrStdout(), text)
			}
			if err == nil {
				show.WarnOfTiming(c.ErrOrStderr(), text)
			}
			return err
		},
	}
	c.Flags().StringVar(&cluster, "cluster", "", "`NAME` of the cluster, if several clusters run on this host")
	return c
}
