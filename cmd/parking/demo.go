package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parking/cmd/internal/demo"
	"parking/cmd/internal/session"
	"parking/node"
	"parking/node/core/replica"
	"parking/repl/console"
	"parking/repl/settings"
	"parking/scripts"
)

// newDemo returns the defaults shared by demo, compare and learn.
func newDemo(sources settings.Sources) demo.Demo {
	return demo.Demo{
		Config:        session.DefaultConfig(),
		TerminalFlags: settings.TerminalFlags{Env: env()},
		Sources:       sources,
		Version:       version,
	}
}

func demoCommand(sources settings.Sources) *cobra.Command {
	d := newDemo(sources)
	c := &cobra.Command{
		Use:               "demo [FILE...]",
		ValidArgsFunction: completeSession,
		Short:             "play scripted sessions with real nodes",
		Long: "demo plays scripted sessions: it starts real nodes, types commands at their\n" +
			"prompts and checks the answers. By default it plays the walkthrough.\n\n" +
			"FILE can be a session file, a Markdown page with a session in ```parking blocks,\n" +
			"or the name of a built-in session:\n",
		Example: `  parking demo --pace 700ms                      type slowly, for an audience
  parking demo partition --ui --stay             explain each step in a browser (press PageDown to advance)
  parking demo failover --step                   wait for a key before each step
  parking demo failover --verbose                also show each node's events
  parking demo failover --record failover.cast   record an asciinema cast
  parking demo failover --record failover.svg    save the session as an image
  parking demo README.md                         check the commands in a page
  parking demo scripts/full.park --update        update the expected output`,
		RunE: func(c *cobra.Command, args []string) error {
			if err := node.CheckLedger(d.Ledger); err != nil {
				return d.SettingError("ledger", err)
			}
			var err error
			d.RecordPath, err = d.Expand(d.RecordPath)
			if err == nil && d.RecordPath != "" {
				err = session.CheckRecording(d.RecordPath)
			}
			if err != nil {
				return d.SettingError("record", err)
			}
			if len(args) == 0 {
				args = []string{demo.FirstSession}
			}
			nodesStay := d.UI || d.KeepNodes // the nodes outlive the session
			writesFile := d.RecordPath != "" || d.Update
			switch {
			case d.Pace < 0:
				return settings.Usagef("--pace can't be negative (got %v); use 0 for no pauses", d.Pace)
			case nodesStay && len(args) > 1:
				return settings.Usagef("--ui and --stay only work with a single session (got %d)", len(args))
			case nodesStay && writesFile:
				return settings.Usagef("--record and --update can't be combined with --ui or --stay; use them in a separate run")
			}
			return withCleanup(c.Context(), func(ctx context.Context, sig *console.Signals) error {
				return d.Run(ctx, sig, args)
			})
		},
	}
	// List the sessions lazily. Every invocation builds the whole command tree, and parsing them would dominate that.
	c.SetHelpFunc(func(c *cobra.Command, args []string) {
		c.Long += listSessions()
		c.Root().HelpFunc()(c, args)
	})
	f := c.Flags()
	f.DurationVar(&d.Pace, "pace", 0,
		"pause for `DURATION` before each step, then type it key by key; in a terminal, the default leaves time to read")
	f.BoolVar(&d.StepByStep, "step", false, "show each step, then wait for Enter, Space or PageDown before playing it")
	f.BoolVar(&d.Verbose, "verbose", false, "also show each node's events and how long slow steps took")
	f.StringVar(&d.RecordPath, "record", "", "record to `FILE`: .cast for asciinema or .svg for an image")
	f.BoolVar(&d.UI, "ui", false, "show the session on the live page, in a browser")
	f.BoolVar(&d.KeepNodes, "stay", false, "keep the nodes running at the end and open a prompt on the first one")
	f.StringVar(&d.Ledger, "ledger", node.Ledger, "`KIND` of ledger to use: crdt or raft")
	f.BoolVar(&d.Update, "update", false, "update the expected output in FILE to match the actual answers")
	f.StringVar(&d.Bug, "bug", "", "build the nodes with bug `NAME` from scripts/mutants (requires Go and a clone of the repository)")
	f.BoolVar(&d.Verdict, "verdict", false, "after each session, fail if the nodes broke a promise")
	d.AddColorFlag(f)
	return c
}

func listSessions() string {
	var list strings.Builder
	for _, name := range scripts.Names() {
		if s, err := demo.ReadSession(name); err == nil {
			fmt.Fprintf(&list, "  %-12s %s\n", name, s.Title)
		}
	}
	return list.String()
}

func compareCommand(sources settings.Sources) *cobra.Command {
	d := newDemo(sources)
	var ack int
	c := &cobra.Command{
		Use:               "compare [FILE]",
		ValidArgsFunction: completeSession,
		Short:             "play a session under both ledgers and compare the results",
		Long: `compare plays a session twice, with --ledger crdt and then with --ledger raft,
and shows what each ledger gives its users and at what cost. FILE is any session
that "parking demo" accepts.

In the default session, 95 of 100 spaces are taken when the network splits in
two, and then 10 more vehicles arrive on each side. With --ui, the default is
the shorter "partition" session.`,
		Example: `  parking compare                  print the differences
  parking compare my.park --ack 2  add a column for crdt with --ack 2
  parking compare partition --ui   step through both runs in a browser`,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return settings.Usagef("expected one session, got %d", len(args))
			}
			switch {
			case !d.OnCommandLine("ack"):
				ack = 0 // PARKING_ACK is meant for nodes
			case ack == 0 || node.CheckAck(ack) != nil:
				return settings.Usagef("--ack must be from 1 to %d (got %d)", replica.MaxAcks, ack)
			case d.UI:
				return settings.Usagef("--ack and --ui can't be combined; leave out --ui to get the table with three columns")
			}
			if d.UI && len(args) == 0 {
				args = []string{"partition"} // the usual default has too many steps for an audience
			}
			script, err := session.Parse("a full lot in two halves", strings.NewReader(demo.FullLotInTwoHalves()))
			if len(args) == 1 {
				script, err = demo.ReadSession(args[0])
			}
			if err != nil {
				return err
			}
			if err := script.CheckForComparison(); err != nil {
				return err
			}
			if script.Ledger != "" {
				return fmt.Errorf("nothing to compare: the session %s always uses --ledger %s", script.Name, script.Ledger)
			}
			return withCleanup(c.Context(), func(ctx context.Context, sig *console.Signals) error {
				if d.UI {
					return d.CompareOnPage(ctx, sig, script)
				}
				return demo.CompareLedgers(ctx, sig, script, ack)
			})
		},
	}
	c.Flags().BoolVar(&d.UI, "ui", false, "show both runs on the live page, in a browser")
	c.Flags().IntVar(&ack, "ack", 0, "add a third column for crdt with --ack `N`")
	return c
}

func learnCommand(sources settings.Sources) *cobra.Command {
	l := &demo.Learn{Demo: newDemo(sources)}
	c := &cobra.Command{
		Use:   "learn [LESSON [FILE]]",
		Short: "take a ten-lesson course on distributed systems",
		Long: `learn is a course on distributed systems. Run it without arguments to list the
lessons, or pass a LESSON number to play one on real nodes. A lesson explains an
idea, asks you to predict what will happen, then shows you step by step. If you
stop partway through, it resumes there next time.

Each lesson ends with an exercise in which you write a session of your own. Pass
it as FILE, and learn plays it to check whether it solves the exercise.`,
		Example: `  parking learn              list the lessons and your progress
  parking learn 1            play the first lesson
  parking learn 1 my.park    check your answer to lesson 1's exercise
  parking learn 1 --answer   print a sample answer`,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 2 {
				return settings.Usagef("too many arguments (%d): expected a lesson number and, optionally, your answer file", len(args))
			}
			return withCleanup(c.Context(), func(ctx context.Context, sig *console.Signals) error {
				return l.Run(ctx, sig, c.OutOrStdout(), args)
			})
		},
	}
	f := c.Flags()
	f.BoolVar(&l.Restart, "restart", false, "start the lesson over instead of resuming it")
	f.BoolVar(&l.UI, "ui", true, "open the live page to watch the nodes")
	f.BoolVar(&l.Answer, "answer", false, "print a sample answer to the lesson's exercise")
	l.AddColorFlag(f)
	return c
}
