package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parking/node"
	"parking/repl/console"
	"parking/repl/lab/session"
	"parking/repl/lab/show"
	"parking/repl/settings"
	"parking/scripts"
)

// newDemo returns a demo with default values. The commands demo and learn add flags that change these values.
func newDemo(from settings.Sources) show.Demo {
	return show.Demo{Config: session.DefaultConfig(), TerminalFlags: settings.TerminalFlags{Env: env()}, Sources: from, Version: version}
}

func demoCommand(from settings.Sources) *cobra.Command {
	d := newDemo(from)
	c := &cobra.Command{
		Use:               "demo [FILE...]",
		ValidArgsFunction: completeSession,
		Short:             "play scripted sessions with real nodes",
		Long: "demo plays scripted sessions: it starts real nodes, types commands at their prompts, and\n" +
			"checks the answers. Without a FILE it plays the walkthrough. FILE is the path of a session,\n" +
			"or of a Markdown page with a session in its ```parking blocks, or one of these names:\n",
		Example: "  parking demo --pace 700ms                         types slowly, for an audience\n" +
			"  parking demo partition --ui --stay                explains each step in the browser, " +
			"and plays it when you press PageDown\n" +
			"  parking demo failover --step                      waits for a key before each step\n" +
			"  parking demo failover --verbose                   also shows the events of each node\n" +
			"  parking demo failover --record failover.cast      records a film for asciinema\n" +
			"  parking demo failover --record failover.svg       draws a picture\n" +
			"  parking demo README.md                            checks the commands on a page\n" +
			"  parking demo scripts/full.park --update           replaces wrong expectations by the real answers",
		RunE: func(c *cobra.Command, args []string) error {
			if err := node.CheckLedger(d.Ledger); err != nil {
				return d.SettingError("ledger", err)
			}
			var err error
			if d.RecordPath, err = d.Expand(d.RecordPath); err == nil && d.RecordPath != "" {
				err = session.CheckRecording(d.RecordPath)
			}
			if err != nil {
				return d.SettingError("record", err)
			}
			if len(args) == 0 {
				args = []string{show.FirstSession}
			}
			nodesStay := d.UI || d.KeepNodes // until the user ends the demo
			switch {
			case d.Pace < 0:
				return settings.Usagef("--pace %v is negative; give 0 for no pauses", d.Pace)
			case nodesStay && len(args) > 1:
				return settings.Usagef("--ui and --stay take one session, not %d", len(args))
			case nodesStay && (d.RecordPath != "" || d.Update):
				return settings.Usagef("--record and --update do not work with --ui or --stay; use them in a run of their own")
			}
			return withCleanup(c.Context(), func(ctx context.Context, sig *console.Signals) error { return d.Run(ctx, sig, args) })
		},
	}
	// Each run of the program builds all commands, and parsing the sessions would take longer than the rest of that.
	c.SetHelpFunc(func(c *cobra.Command, args []string) {
		c.Long += listSessions()
		c.Root().HelpFunc()(c, args)
	})
	f := c.Flags()
	f.DurationVar(&d.Pace, "pace", 0,
		"pause for this `DURATION` before each step, and type it key by key; in a terminal, the default leaves time to read")
	f.BoolVar(&d.StepByStep, "step", false, "show each step and wait for Enter, Space or PageDown before it is played")
	f.BoolVar(&d.Verbose, "verbose", false, "also show the events of each node, and the duration of slow steps")
	f.StringVar(&d.RecordPath, "record", "", "record to a `FILE`: .cast for asciinema, or .svg for a picture")
	f.BoolVar(&d.UI, "ui", false, "show the session on the live page, in a browser")
	f.BoolVar(&d.KeepNodes, "stay", false, "keep the nodes running at the end, and open a prompt on the first one")
	f.StringVar(&d.Ledger, "ledger", node.Ledger, "`KIND` of ledger of the nodes: crdt or raft")
	f.BoolVar(&d.Update, "update", false, "replace wrong expectations in FILE by the real answers")
	f.StringVar(&d.Bug, "bug", "", "plant the bug `NAME` of scripts/mutants in the nodes; needs Go and a clone of the source")
	f.BoolVar(&d.Verdict, "verdict", false, "check each session at its end, and fail if the nodes have broken a promise")
	d.AddColorFlag(f)
	return c
}

// listSessions returns a line with the name and the title of each built-in session.
func listSessions() string {
	var list strings.Builder
	for _, name := range scripts.Names() {
		if s, err := show.ReadSession(name); err == nil {
			fmt.Fprintf(&list, "  %-12s %s\n", name, s.Title)
		}
	}
	return list.String()
}

// compareCommand returns the command that plays one session under each ledger.
func compareCommand(from settings.Sources) *cobra.Command {
	d := newDemo(from)
	c := &cobra.Command{
		Use:   "compare [FILE]",
		Short: "play a session under both ledgers and compare the results",
		Long: "compare plays a session first with --ledger crdt and then with --ledger raft, and prints what\n" +
			"users get from each ledger, and what it costs. FILE is a session as for parking demo. Without a\n" +
			"FILE, a lot with 100 spaces has 95 vehicles when the network breaks into two parts, and then 10\n" +
			"more vehicles come to each part. With --ui, the session partition is shorter.",
		Example: "  parking compare                  prints the differences\n" +
			"  parking compare partition --ui   explains both runs step by step in the browser",
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return settings.Usagef("compare takes one session, not %d", len(args))
			}
			if d.UI && len(args) == 0 {
				args = []string{"partition"} // the full lot takes too many steps for an audience
			}
			script, err := session.Parse("a full lot in two halves", strings.NewReader(show.FullLotInTwoHalves()))
			if len(args) == 1 {
				script, err = show.ReadSession(args[0])
			}
			if err != nil {
				return err
			}
			if err := script.CheckCommands(); err != nil {
				return err
			}
			if script.Ledger != "" {
				return fmt.Errorf("the session %s asks for --ledger %s, so there is nothing to compare", script.Name, script.Ledger)
			}
			return withCleanup(c.Context(), func(ctx context.Context, sig *console.Signals) error {
				if d.UI {
					return d.CompareOnPage(ctx, sig, script)
				}
				return show.CompareLedgers(ctx, sig, script)
			})
		},
	}
	c.Flags().BoolVar(&d.UI, "ui", false, "show both runs on the live page, in a browser")
	return c
}

func learnCommand(from settings.Sources) *cobra.Command {
	l := &show.Learn{Demo: newDemo(from)}
	c := &cobra.Command{
		Use:   "learn [LESSON [FILE]]",
		Short: "take a ten-lesson course on distributed systems",
		Long: "learn lists the lessons of a course about distributed systems. With the number of a LESSON, it\n" +
			"plays the lesson with real nodes: it explains, asks for your prediction, and shows step by step\n" +
			"what happens. If you stop in the middle, the lesson later continues there.\n\n" +
			"Each lesson ends with an exercise: write a session, and save it in a FILE. learn plays your\n" +
			"session, and checks whether it solves the exercise.",
		Example: "  parking learn                lists the lessons, and what you have done\n" +
			"  parking learn 1              plays the first lesson\n" +
			"  parking learn 1 my.park      checks your answer to the exercise of lesson 1\n" +
			"  parking learn 1 --answer     prints an answer",
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 2 {
				return settings.Usagef("learn takes the number of a lesson and the file with your answer, not %d arguments", len(args))
			}
			return withCleanup(c.Context(), func(ctx context.Context, sig *console.Signals) error {
				return l.Run(ctx, sig, c.OutOrStdout(), args)
			})
		},
	}
	f := c.Flags()
	f.BoolVar(&l.Restart, "restart", false, "begin the lesson again, although you stopped in the middle")
	f.BoolVar(&l.UI, "ui", true, "open the live page, which shows what the nodes do")
	f.BoolVar(&l.Answer, "answer", false, "print an answer to the lesson's exercise")
	l.AddColorFlag(f)
	return c
}
