package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parking/repl/settings"
)

func helpOf(t *testing.T, c *cobra.Command) string {
	t.Helper()
	var out strings.Builder
	root := c.Root()
	root.SetOut(&out)
	root.SetArgs(append(strings.Fields(c.CommandPath())[1:], "--help"))
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestHelpIsGrouped(t *testing.T) {
	const flags = `\n\nIdentity Flags:\n +--sname [^\n]+\n +--cookie .*\n\nNetwork Flags:\n +--join .*\n\nOther Flags:\n`
	for name, want := range map[string]string{
		"":       `(  parking --sname \w+ --cookie limozeen\n){3}.*\nUsage:.*\nRun Nodes:\n.*\nAdditional Commands:\n.*` + flags,
		"node":   flags,
		"serve":  flags,
		"lab":    `\nIdentity Flags:\n +--cookie `,
		"attach": `\nFlags:\n +--cluster `,
	} {
		c, _, err := rootCommand(newSettings(make(settings.Sources))).Find(strings.Fields(name))
		if err != nil {
			t.Fatal(err)
		}
		help := helpOf(t, c)
		if !regexp.MustCompile("(?s)" + want).MatchString(help) {
			t.Errorf("%s --help doesn't match %s:\n%s", c.CommandPath(), want, help)
		}
		if strings.Contains(help, "Flags:\n\n") {
			t.Errorf("%s --help has an empty group:\n%s", c.CommandPath(), help)
		}
	}
}

// Help must list every sub-command and visible flag exactly once, including new ones that nobody has put in a group.
func TestHelpOmitsNothing(t *testing.T) {
	root := rootCommand(newSettings(make(settings.Sources)))
	root.AddCommand(&cobra.Command{Use: "ungrouped", Short: "a new command", Run: func(*cobra.Command, []string) {}})
	for _, c := range append([]*cobra.Command{root}, root.Commands()...) {
		c.Flags().Bool("ungrouped", false, "a new flag")
		help := helpOf(t, c)
		check := func(name string) {
			if n := len(regexp.MustCompile(`(?m)^ +(-\w, )?`+name+` `).FindAllString(help, -1)); n != 1 {
				t.Errorf("%s --help lists %s %d times, want once", c.CommandPath(), name, n)
			}
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				check("--" + f.Name)
			}
		})
		for _, sub := range c.Commands() {
			check(sub.Name())
		}
	}
}
