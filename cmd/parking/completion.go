package main

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parking/cmd/internal/bench"
	"parking/cmd/internal/demo"
	"parking/cmd/internal/host"
	"parking/repl"
	"parking/repl/settings"
	"parking/scripts"
)

// noFiles stops the shell from falling back to file name completion.
const noFiles = cobra.ShellCompDirectiveNoFileComp

// addCompletion adds the "completion" sub-command and registers completions for flag values. Call it after all other
// sub-commands have been added.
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
				_ = c.RegisterFlagCompletionFunc(name, f) // fails only if one is already registered
			}
		}
		if c.CommandPath() == "parking completion" {
			c.Short = "print a shell completion script"
			c.Run = func(c *cobra.Command, _ []string) { _ = c.Help() } // cobra only validates Args on runnable commands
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

// completeSession offers built-in sessions, session and Markdown files, and directories.
func completeSession(_ *cobra.Command, _ []string, word string) (names []string, d cobra.ShellCompDirective) {
	d = noFiles
	for _, name := range scripts.Names() {
		if s, err := demo.ReadSession(name); err == nil && strings.HasPrefix(name, word) {
			names = append(names, cobra.CompletionWithDesc(name, s.Title))
		}
	}
	for _, path := range repl.Files(word, env().ExpandHome) {
		isDir := strings.HasSuffix(path, "/")
		if isDir {
			d |= cobra.ShellCompDirectiveNoSpace // let the user continue the path
		}
		if isDir || slices.Contains([]string{scripts.Ext, ".md"}, filepath.Ext(path)) {
			names = append(names, path)
		}
	}
	return names, d
}
