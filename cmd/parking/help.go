package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"parking/lot"
	"parking/repl"
	"parking/repl/settings"
)

// noArgs returns a usage error if there are arguments. If c has sub-commands, the error suggests the sub-command with
// the most similar name.
func noArgs(c *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case repl.HasTypographicQuotes(strings.Join(args, "")):
		return settings.Usagef("%.40q is not a flag: the shell does not know typographic quotes; replace them by plain ones", args[0])
	case strings.HasPrefix(args[0], "–"), strings.HasPrefix(args[0], "—"):
		return settings.Usagef("%.40q is not a flag: it begins with a typographic dash; replace it by --", args[0])
	case !c.HasSubCommands():
		return settings.Usagef("%s takes no argument %.40q", c.Name(), args[0])
	}
	var names []string
	for _, sub := range c.Commands() {
		names = append(names, sub.Name())
	}
	hint := moreHelp
	if !c.HasParent() && lot.ValidName(args[0]) {
		hint = fmt.Sprintf("did you mean parking --sname %s?", args[0])
	}
	return settings.Usagef("there is no sub-command %.40q; %s", args[0], repl.DidYouMean(args[0], names, hint))
}

// flagError converts an error of the flag parser to a usage error with advice.
func flagError(c *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		_, usage := pflag.UnquoteUsage(invalid.GetFlag())
		return settings.Usagef("--%s cannot be %.40q (%s)", invalid.GetFlag().Name, invalid.GetValue(), usage)
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := unknown.GetSpecifiedName()
		if short := unknown.GetSpecifiedShortnames(); short != "" { // the user typed -sname instead of --sname
			name = short
		}
		var flags []string
		for _, n := range settings.SettingNames(c.Flags()) {
			flags = append(flags, "--"+n)
		}
		return settings.Usagef("%w; %s", err, repl.DidYouMean("--"+name, flags, moreHelp))
	}
	return settings.Usagef("%w", err)
}

// helpEntryName matches the name of a flag or command in a help text, and the blanks before its description.
var helpEntryName = regexp.MustCompile(`^ +\S.*?  +`)

// wrapHelp breaks the lines of a help text that are wider than the window. If a description needs several lines, they
// all begin in the same column.
func wrapHelp(text string, width int) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		line, hasEnd := strings.CutSuffix(line, "\n")
		lead := helpEntryName.FindString(line)
		b.WriteString(lead + repl.Wrap(line[len(lead):], len(lead), width))
		if hasEnd {
			b.WriteByte('\n')
		}
	}
	return b.String()
}

// addHelp adds the commands "help" and "help config".
func addHelp(root *cobra.Command, from settings.Sources) {
	write := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		width, _, _ := term.GetSize(int(os.Stdout.Fd())) // 0 without a terminal, which means an unlimited width
		var text bytes.Buffer
		out := c.OutOrStdout()
		c.SetOut(&text)
		write(c, args)
		c.SetOut(out)
		fmt.Fprint(out, wrapHelp(groupFlags(text.String(), c.LocalFlags()), width))
	})
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Short = "explain a sub-command; help config lists the settings"
	help.Args = func(_ *cobra.Command, args []string) error {
		c, rest, err := root.Find(args)
		if err != nil {
			return settings.Usagef("%w", err)
		}
		if len(rest) > 0 && c.HasParent() && !c.HasSubCommands() {
			return settings.Usagef("help takes the name of a sub-command; %s --help explains %s", c.CommandPath(), c.Name())
		}
		return noArgs(c, rest)
	}
	config := configCommand(from, "config [FLAG...]", "list all settings, their values, and where these come from",
		(*settings.Settings).AddNodeFlags)
	config.Long = "config lists each setting of a node, its value, and where this value comes from: a flag of this\n" +
		"command, an environment variable, the file of --config, or the default. config serve lists\n" +
		"the settings of parking serve, some of which have other defaults."
	config.AddCommand(configCommand(from, "serve [FLAG...]", "list the settings of parking serve", (*settings.Settings).AddServeFlags))
	help.AddCommand(config)
}

// configCommand returns a command that prints all settings. The function addFlags adds a flag for each setting.
func configCommand(from settings.Sources, use, short string, addFlags func(*settings.Settings, *pflag.FlagSet)) *cobra.Command {
	s := newSettings(from)
	c := &cobra.Command{
		Use:                   use,
		Short:                 short,
		Args:                  noArgs,
		DisableFlagsInUseLine: true,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := s.Check(); err != nil {
				return err
			}
			opt, err := s.RenderOptions(term.IsTerminal(int(os.Stdout.Fd())))
			if err != nil {
				return err
			}
			opt.Width, _, _ = term.GetSize(int(os.Stdout.Fd())) // 0 without a terminal, which means an unlimited width
			rows, err := s.Describe(c.Flags())
			if err != nil {
				return err
			}
			return settings.WriteSettings(c.OutOrStdout(), rows, opt)
		},
	}
	addFlags(s, c.Flags())
	return c
}
