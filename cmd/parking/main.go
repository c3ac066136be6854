// Command parking runs one node of a distributed parking lot and opens a prompt on it. Its sub-commands attach to running
// nodes, play demos and lessons, and run benchmarks. See the README for usage.
//
// This package handles the command line, signals and exit status, and leaves the rest to the packages under repl.
// main.go builds the command tree. To follow a node from startup to shutdown, read runNode in node.go.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parking/cmd/internal/host"
	"parking/lot"
	"parking/repl"
	"parking/repl/console"
	"parking/repl/settings"
)

// version is overridden in release builds with -ldflags '-X main.version=1.2.3'.
var version = "0.8.0"

func env() settings.Env { return os.Environ() }

// newSettings returns empty settings. Defaults are filled in when the caller registers the flags.
func newSettings(sources settings.Sources) *settings.Settings {
	return &settings.Settings{Sources: sources, TerminalFlags: settings.TerminalFlags{Env: env()}}
}

func thisProgram() host.Program { return host.Program{Version: version, Die: die} }

func main() {
	os.Exit(run(context.Background(), os.Args[1:]))
}

// run executes a command line, prints any error and returns the exit status.
func run(ctx context.Context, args []string) int {
	if i := slices.Index(args, "#"); i >= 0 { // interactive zsh passes trailing comments as arguments
		args = args[:i]
	}
	serve := newSettings(make(settings.Sources))
	root := rootCommand(serve)
	root.SetArgs(args)
	c, err := root.ExecuteContextC(ctx)
	if err == nil {
		return 0
	}
	if exit, ok := errors.AsType[exitError](err); ok {
		return int(exit)
	}
	if errors.Is(err, console.ErrReported) {
		return exitFailed
	}
	message := repl.Plain(err)
	code := exitFailed
	if _, ok := errors.AsType[*settings.UsageError](err); ok {
		code = exitUsage
		hasHint := strings.HasSuffix(message, "?") || strings.HasSuffix(message, helpHint)
		if !hasHint {
			message += "; " + helpHint
		}
		err = lot.Refuse(lot.Usage, "%s", message)
	}
	if len(serve.Sources) == 0 { // the error may have come before the settings were loaded
		loadDespiteErrors(c.Flags(), args, serve.Sources)
	}
	if c.CommandPath() == "parking serve" && serve.LogFormat == settings.LogJSON {
		serve.Logger(os.Stderr).Error(message)
		return code
	}
	if wantsJSONFailure(c.Flags(), err) {
		repl.WriteFailure(err, repl.Options{Format: repl.JSON}, os.Stdout, io.Discard)
	}
	fmt.Fprintf(os.Stderr, "parking: %s\n", message)
	return code
}

// loadDespiteErrors loads the settings that come after a bad flag, since they may say how to report it.
func loadDespiteErrors(flags *pflag.FlagSet, args []string, sources settings.Sources) {
	flags.ParseErrorsAllowlist.UnknownFlags = true
	_ = flags.ParseAll(args, func(f *pflag.Flag, value string) error {
		_ = flags.Set(f.Name, value)
		return nil
	})
	_ = sources.Load(flags, env())
}

// wantsJSONFailure reports whether a script is reading JSON answers. A stream of events just ends when its node does.
func wantsJSONFailure(flags *pflag.FlagSet, err error) bool {
	format, _ := flags.GetString("format")
	runsCommands := flags.Lookup("command") != nil
	endsEvents := flags.Arg(1) == "events" && errors.Is(err, repl.ErrGone)
	return format == string(repl.JSON) && runsCommands && !endsEvents
}

// rootCommand builds the command tree. The caller supplies the settings for "parking serve" so that it can report a
// failure in the configured log format.
func rootCommand(serve *settings.Settings) *cobra.Command {
	sources := serve.Sources // safe to share, since only one command runs
	root := nodeCommand(sources)
	root.Use = "parking [node] [--sname NAME]"
	root.Long = overview
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error { return sources.Load(c.Flags(), env()) }
	node := nodeCommand(sources)
	node.Use = "node [--sname NAME]"
	node.Short = "run a node with a prompt (the default)"
	addCommandGroup(root, "Run Nodes", node, serveCommand(serve), labCommand(sources))
	addCommandGroup(root, "Work with a Cluster", attachCommand(), uiCommand(), storyCommand())
	addCommandGroup(root, "Learn and Experiment", demoCommand(sources), learnCommand(sources), compareCommand(sources), benchCommand())
	root.AddCommand(&cobra.Command{
		Use:   "version",
		Short: "print the version",
		Args:  noArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(c.OutOrStdout(), thisProgram().Line())
			return err
		},
	})
	root.SilenceErrors = true
	root.SilenceUsage = true
	root.SetFlagErrorFunc(flagError)
	root.Version = thisProgram().Line()
	root.SetOut(versionWriter{os.Stdout})
	addHelp(root, sources)
	addCompletion(root)
	eachCommand(root, func(c *cobra.Command) { settings.Normalize(c.Flags()) })
	return root
}

// versionWriter filters cobra's output so that --version prints the same line as "parking version".
//
// SetVersionTemplate would be simpler, but templates call methods by reflection. That forces the linker to keep every
// exported method, which grows the binary by a sixth.
type versionWriter struct{ io.Writer }

func (w versionWriter) Write(text []byte) (int, error) {
	line := thisProgram().Line() + "\n"
	if string(text) == "parking version "+line {
		_, err := io.WriteString(w.Writer, line)
		return len(text), err
	}
	return w.Writer.Write(text)
}

// Exit statuses. As in the shell, termination by a signal is reported as 128 plus the signal number.
const (
	exitFailed = 1
	exitUsage  = 2
	exitKilled = 137 // 128 + SIGKILL
)

// An exitError makes the program exit silently with the given status.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit %d", int(e)) }

// helpHint is appended to usage errors that don't end in a "did you mean" suggestion.
const helpHint = `see "parking --help"`
