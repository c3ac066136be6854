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
	"parking/repl/spelling"
)

// noArgs is like [cobra.NoArgs], but its error points to the likely cause, such as curly quotes or a misspelt sub-command.
func noArgs(c *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case spelling.HasQuotes(strings.Join(args, "")):
		return settings.Usagef("unexpected argument %.40q: the shell doesn't recognise curly quotes; use straight ones", args[0])
	case strings.HasPrefix(args[0], "–"), strings.HasPrefix(args[0], "—"):
		return settings.Usagef("%.40q starts with a typographic dash; flags start with two hyphens (--)", args[0])
	case !c.HasSubCommands():
		return settings.Usagef("unexpected argument %.40q for %q", args[0], c.CommandPath())
	}
	var names []string
	for _, sub := range c.Commands() {
		names = append(names, sub.Name())
	}
	hint := helpHint
	if !c.HasParent() && lot.ValidName(args[0]) {
		hint = fmt.Sprintf(`did you mean "parking --sname %s"?`, args[0])
	}
	return settings.Usagef("unknown sub-command %.40q; %s", args[0], spelling.DidYouMean(args[0], names, hint))
}

// flagError turns a pflag error into a usage error, adding the expected type or a similar flag where it can.
func flagError(c *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		f := invalid.GetFlag()
		return settings.Usagef("invalid value %.40q for --%s: expected %s", invalid.GetValue(), f.Name, settings.ExpectedValue(f))
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := unknown.GetSpecifiedName()
		if short := unknown.GetSpecifiedShortnames(); short != "" { // probably a missing hyphen, as in -sname
			name = short
		}
		var flags []string
		for _, n := range settings.SettingNames(c.Flags()) {
			flags = append(flags, "--"+n)
		}
		return settings.Usagef("%w; %s", err, spelling.DidYouMean("--"+name, flags, helpHint))
	}
	return settings.Usagef("%w", err)
}

// helpEntryName matches the first column of a flag or command listing, including its padding.
var helpEntryName = regexp.MustCompile(`^ +\S.*?  +`)

// wrapHelp wraps help text to width, with a hanging indent for flag and command descriptions.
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

// addHelp adds "help" and "help config", and post-processes cobra's help to group the flags and fit the window.
func addHelp(root *cobra.Command, sources settings.Sources) {
	write := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		width, _, _ := term.GetSize(int(os.Stdout.Fd())) // 0, meaning unlimited, if not a terminal
		var text bytes.Buffer
		out := c.OutOrStdout()
		c.SetOut(&text)
		settings.Normalize(c.Flags()) // again, or the --help that cobra has just added is listed as --help[=true|false]
		write(c, args)
		c.SetOut(out)
		grouped := groupFlags(text.String(), c.LocalFlags())
		fmt.Fprint(out, wrapHelp(grouped, width))
	})
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Short = `show help for a sub-command ("help config" lists the settings)`
	help.Args = func(_ *cobra.Command, args []string) error {
		c, rest, err := root.Find(args)
		if err != nil {
			return settings.Usagef("%w", err)
		}
		if len(rest) > 0 && c.HasParent() && !c.HasSubCommands() {
			return settings.Usagef(`too many arguments; did you mean "%s --help"?`, c.CommandPath())
		}
		return noArgs(c, rest)
	}
	config := configCommand(sources, "config [FLAG...]", "list every setting with its value and source",
		(*settings.Settings).AddNodeFlags)
	config.Long = `config lists every node setting, its value, and where the value comes from: a
flag passed to this command, an environment variable, the --config file or the
default. Some defaults are different for "parking serve"; to see its settings,
run "parking help config serve".`
	serve := configCommand(sources, "serve [FLAG...]", `list the settings for "parking serve"`, (*settings.Settings).AddServeFlags)
	config.AddCommand(serve)
	help.AddCommand(config)
}

// configCommand returns a command that prints the effective value and source of each setting that addFlags registers.
func configCommand(sources settings.Sources, use, short string, addFlags func(*settings.Settings, *pflag.FlagSet)) *cobra.Command {
	s := newSettings(sources)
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
			opt.Width, _, _ = term.GetSize(int(os.Stdout.Fd())) // 0, meaning unlimited, if not a terminal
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
