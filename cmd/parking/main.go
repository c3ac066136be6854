// Command parking runs a node of a distributed system. Each process is one named node with a prompt.
// The README shows what to type.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parking/repl"
	"parking/repl/console"
	"parking/repl/host"
	"parking/repl/lab/bench"
	"parking/repl/lab/show"
	"parking/repl/settings"
	"parking/scripts"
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

// noFiles tells the shell not to complete file names.
const noFiles = cobra.ShellCompDirectiveNoFileComp

// addCompletion adds the completion command, and the functions that complete arguments and values of flags.
func addCompletion(root *cobra.Command) {
	root.CompletionOptions.SetDefaultShellCompDirective(noFiles)
	root.InitDefaultCompletionCmd()
	anyFile := cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
	values := map[string]cobra.CompletionFunc{
		"format":      cobra.FixedCompletions([]string{string(repl.Table), string(repl.JSON)}, noFiles),
		"log-level":   cobra.FixedCompletions([]string{"debug", "info", "warn", "error"}, noFiles),
		"discover":    cobra.FixedCompletions([]string{settings.DiscoverHost, settings.DiscoverNone, settings.DiscoverDNS}, noFiles),
		"cluster":     completeCluster,
		"cookie-file": anyFile,
		"file":        anyFile,
		"record":      anyFile,
		"attach":      completeNode,
		"plots":       cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs),
		"config":      cobra.FixedCompletions([]string{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt),
	}
	var addTo func(c *cobra.Command)
	addTo = func(c *cobra.Command) {
		for name, f := range values {
			if c.Flags().Lookup(name) != nil {
				_ = c.RegisterFlagCompletionFunc(name, f) // fails only if the flag already has such a function
			}
		}
		if c.CommandPath() == "parking completion" {
			c.Short = "print a shell completion script"
			c.Run = func(c *cobra.Command, _ []string) { _ = c.Help() } // without Run, cobra does not check Args
			for _, shell := range append(c.Commands(), c) {
				shell.Args = noArgs
			}
		}
		for _, sub := range c.Commands() {
			addTo(sub)
		}
	}
	addTo(root)
}

func completeNode(c *cobra.Command, args []string, word string) (names []string, _ cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, noFiles
	}
	cluster := c.Flag("cluster").Value.String()
	nodes, _ := host.RunningNodes(env())
	for _, e := range nodes {
		inCluster := cluster == "" || e.Cluster == cluster
		if inCluster && strings.HasPrefix(e.Name, word) {
			names = append(names, cobra.CompletionWithDesc(e.Name, e.Addr+", cluster "+e.Cluster))
		}
	}
	return names, noFiles
}

func completeCluster(*cobra.Command, []string, string) (names []string, _ cobra.ShellCompDirective) {
	nodes, _ := host.RunningNodes(env())
	for _, e := range nodes {
		names = append(names, e.Cluster)
	}
	slices.Sort(names)
	return slices.Compact(names), noFiles
}

func completeWorkload(*cobra.Command, []string, string) (names []string, _ cobra.ShellCompDirective) {
	for _, name := range bench.Names() {
		names = append(names, cobra.CompletionWithDesc(name, bench.Summary(name)))
	}
	return names, noFiles
}

// completeSession completes the names of built-in sessions, and the paths of files that may contain a session.
func completeSession(_ *cobra.Command, _ []string, word string) (names []string, d cobra.ShellCompDirective) {
	d = noFiles
	for _, name := range scripts.Names() {
		if s, err := show.ReadSession(name); err == nil && strings.HasPrefix(name, word) {
			names = append(names, cobra.CompletionWithDesc(name, s.Title))
		}
	}
	for _, path := range repl.Files(word, env().ExpandHome) {
		isDir := strings.HasSuffix(path, "/")
		if isDir {
			d |= cobra.ShellCompDirectiveNoSpace // add no blank, because the user may type more of the path
		}
		if isDir || slices.Contains([]string{scripts.Ext, ".md"}, filepath.Ext(path)) {
			names = append(names, path)
		}
	}
	return names, d
}
