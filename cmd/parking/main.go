// Command parking runs a node of a distributed system. Each process is one named node with a prompt.
// The README shows what to type.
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

	"parking/repl"
	"parking/repl/console"
	"parking/repl/host"
	"parking/repl/settings"
)

// version is the version of the program. A release build sets it: go build -ldflags '-X main.version=1.2.3'.
var version = "0.5.0"

// env returns the environment variables of this process.
func env() settings.Env { return os.Environ() }

// newSettings returns settings without values. The caller adds the flags, which set the default values.
func newSettings(sources settings.Sources) *settings.Settings {
	return &settings.Settings{Sources: sources, TerminalFlags: settings.TerminalFlags{Env: env()}}
}

// thisProgram returns the version of this program, and the function that ends its process.
func thisProgram() host.Program { return host.Program{Version: version, Die: die} }

func main() {
	os.Exit(run(context.Background(), os.Args[1:]))
}

// run executes one command line, prints its error and returns the exit code.
func run(ctx context.Context, args []string) int {
	if i := slices.Index(args, "#"); i >= 0 { // zsh passes a comment after a typed command as arguments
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
	}
	if c.CommandPath() == "parking serve" {
		_ = serve.Load(c.Flags(), env()) // a wrong flag may have ended the command before it loaded --log-format
		if serve.LogFormat == settings.LogJSON {
			serve.Logger(os.Stderr).Error(message)
			return code
		}
	}
	fmt.Fprintf(os.Stderr, "parking: %s\n", message)
	return code
}

// rootCommand returns the command parking with all sub-commands. The sub-command "serve" uses the given settings, from
// which the caller learns how to log an error.
func rootCommand(serve *settings.Settings) *cobra.Command {
	sources := serve.Sources // all commands can share this map, because each process runs only one of them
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
	return root
}

// versionWriter passes on what cobra prints, but makes --version print the same line as the sub-command.
//
// SetVersionTemplate would do that, too. But a template can call any method by its name, so the linker would have to
// keep all exported methods, and the program would grow by a sixth.
type versionWriter struct{ io.Writer }

func (w versionWriter) Write(text []byte) (int, error) {
	line := thisProgram().Line() + "\n"
	if string(text) == "parking version "+line {
		_, err := io.WriteString(w.Writer, line)
		return len(text), err
	}
	return w.Writer.Write(text)
}

// The exit codes after a failure. If a signal ends the program, the code is 128 plus the signal's number.
const (
	exitFailed = 1
	exitUsage  = 2
	exitKilled = 137 // 128 + SIGKILL
)

// An exitError is the exit code after a signal.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit %d", int(e)) }

// helpHint is the default advice at the end of a usage error.
const helpHint = `see "parking --help"`
