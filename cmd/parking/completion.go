package main

import (
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parking/cmd/internal/bench"
	"parking/cmd/internal/demo"
	"parking/cmd/internal/host"
	"parking/cmd/internal/session"
	"parking/repl"
	"parking/scripts"
)

// noFiles stops the shell from falling back to file name completion.
const noFiles = cobra.ShellCompDirectiveNoFileComp

// addCompletion adds the "completion" sub-command, and derives the completion of flags and arguments from their usage
// texts. Call it after all other sub-commands have been added.
func addCompletion(root *cobra.Command) {
	root.CompletionOptions.SetDefaultShellCompDirective(noFiles)
	root.InitDefaultCompletionCmd()
	eachCommand(root, func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			kind, usage := pflag.UnquoteUsage(f)
			_ = c.RegisterFlagCompletionFunc(f.Name, func(c *cobra.Command, _ []string, word string) ([]string, cobra.ShellCompDirective) {
				return complete(c, kind, usage, word)
			})
		})
		if c.ValidArgsFunction == nil && !c.HasSubCommands() {
			c.ValidArgsFunction = completeArgument
		}
	})
	c, _, _ := root.Find([]string{"completion"})
	c.Short = "print a shell completion script"
	c.Run = func(c *cobra.Command, _ []string) { _ = c.Help() } // cobra only validates Args on runnable commands
	eachCommand(c, func(c *cobra.Command) { c.Args = noArgs })
}

func eachCommand(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, sub := range c.Commands() {
		eachCommand(sub, visit)
	}
}

var (
	// choices captures the keywords at the end of a usage text, as in "FORMAT: table or json" or "ADDR:PORT, or off".
	choices = regexp.MustCompile(`(?:: |,)((?:\S+, )*\S*) or (\S+)$`)
	// aside matches the parts of a usage text that aren't typed as they are: remarks in parentheses, and placeholders.
	aside = regexp.MustCompile(` \(.*?\)|[A-Z]+\[.*?\]`)
)

// complete offers values for a flag or an argument, given its placeholder and its usage text.
func complete(c *cobra.Command, kind, usage, word string) (names []string, _ cobra.ShellCompDirective) {
	keywords := choices.FindStringSubmatch(aside.ReplaceAllString(usage, ""))
	switch {
	case strings.Contains(usage, "YAML FILE"):
		return []string{"yaml", "yml"}, cobra.ShellCompDirectiveFilterFileExt
	case kind == "FILE":
		return nil, cobra.ShellCompDirectiveDefault
	case kind == "DIR":
		return nil, cobra.ShellCompDirectiveFilterDirs
	case strings.Contains(usage, "cluster NAME"):
		names = clusterNames()
	case strings.Contains(usage, "node NAME"), usage == "NAME":
		names = nodeNames(c.Flag("cluster").Value.String(), word)
	case kind == "LESSON":
		for _, l := range session.Lessons() {
			names = append(names, cobra.CompletionWithDesc(strconv.Itoa(l.Number), l.Title))
		}
	case keywords != nil:
		names = strings.Fields(strings.ReplaceAll(keywords[1], ",", "") + " " + keywords[2])
	case usage == kind && kind == strings.ToLower(kind): // a literal argument, such as "events"
		names = []string{kind}
	}
	return names, noFiles
}

// completeArgument finds the next argument in c's usage line, such as "learn [LESSON [FILE]]".
func completeArgument(c *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	kinds := strings.Split(strings.TrimRight(c.Use, "]"), " [")[1:]
	if len(args) >= len(kinds) {
		return nil, noFiles
	}
	return complete(c, kinds[len(args)], kinds[len(args)], word)
}

func nodeNames(cluster, word string) (names []string) {
	nodes, _ := host.RunningNodes(env())
	for _, e := range nodes {
		inCluster := cluster == "" || e.Cluster == cluster
		if inCluster && strings.HasPrefix(e.Name, word) {
			names = append(names, cobra.CompletionWithDesc(e.Name, e.Addr+", cluster "+e.Cluster))
		}
	}
	return names
}

func clusterNames() (names []string) {
	nodes, _ := host.RunningNodes(env())
	for _, e := range nodes {
		names = append(names, e.Cluster)
	}
	slices.Sort(names)
	return slices.Compact(names)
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
