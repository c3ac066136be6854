package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"parking/repl/settings"

	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/pflag"
)

// settingsInDocs returns the table rows under heading in docs/configuration.md, keyed by flag.
func settingsInDocs(t *testing.T, heading string) map[string][]string {
	t.Helper()
	b, err := os.ReadFile("../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(b), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := make(map[string][]string)
	for line := range strings.Lines(section) {
		if cells := strings.Split(strings.TrimSpace(line), "|"); strings.HasPrefix(line, "| `--") && len(cells) == 5 {
			for i, c := range cells {
				cells[i] = strings.Trim(strings.TrimSpace(c), "`")
			}
			rows[cells[1]] = cells[1:4]
		}
	}
	return rows
}

func TestSettingsInDocs(t *testing.T) {
	ofNode := nodeCommand(nil).Flags()
	for heading, flags := range map[string]*pflag.FlagSet{
		"Node settings":       ofNode,
		"Settings for serve":  serveCommand(new(settings.Settings)).Flags(),
		"Settings for attach": attachCommand().Flags(),
	} {
		rows := settingsInDocs(t, heading)
		for _, name := range settings.SettingNames(flags) {
			same := ofNode.Lookup(name)
			if strings.HasSuffix(heading, "serve") && same != nil && same.DefValue == flags.Lookup(name).DefValue {
				continue // documented under "Node settings"
			}
			row := rows["--"+name]
			if row == nil {
				t.Errorf("%s: --%s is missing", heading, name)
				continue
			}
			delete(rows, "--"+name)
			preset := strings.Trim(flags.Lookup(name).DefValue, "[]")
			if row[1] != preset || row[2] == "" {
				t.Errorf("%s: --%s has the row %q, want the default %q and a description", heading, name, row, preset)
			}
			if got, want := settings.EnvVariable(name), "PARKING_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_")); got != want {
				t.Errorf("%s: --%s has the variable %s, want %s by the manual's rule", heading, name, got, want)
			}
		}
		for flag := range rows {
			t.Errorf("%s: %s is not a setting", heading, flag)
		}
	}
}

func TestUnknownSubcommand(t *testing.T) {
	for word, want := range map[string]string{
		"larry":    `unknown sub-command "larry"; did you mean "parking --sname larry"?`,
		"atach":    `unknown sub-command "atach"; did you mean "attach"?`,
		"No_name!": `unknown sub-command "No_name!"; ` + helpHint,
	} {
		root := rootCommand(newSettings(make(settings.Sources)))
		root.SetArgs([]string{word})
		if err := root.Execute(); err == nil || err.Error() != want {
			t.Errorf("parking %s: the error is %v, want %s", word, err, want)
		}
	}
}

func TestHelpListsBooleanFlagsWithoutValues(t *testing.T) {
	for _, args := range [][]string{{"--help"}, {"help", "demo"}, {"completion", "bash", "-h"}} {
		var out strings.Builder
		root := rootCommand(newSettings(make(settings.Sources)))
		root.SetOut(&out)
		root.SetArgs(args)
		if err := root.Execute(); err != nil {
			t.Fatal(err)
		}
		if help := out.String(); !strings.Contains(help, "--help  ") || strings.Contains(help, "false") {
			t.Errorf("parking %v lists a boolean flag with a value:\n%s", args, help)
		}
	}
}

// In a narrow window, help must wrap between words and keep descriptions aligned.
func TestHelpFitsWindow(t *testing.T) {
	var out strings.Builder
	for _, args := range [][]string{nil, {"serve"}, {"demo"}, {"bench"}, {"lab"}, {"help", "config"}} {
		root := rootCommand(newSettings(make(settings.Sources)))
		root.SetOut(&out)
		root.SetArgs(append(args, "--help"))
		if err := root.Execute(); err != nil {
			t.Fatal(err)
		}
	}
	wrapped := wrapHelp(out.String(), 70)
	for line := range strings.Lines(wrapped) {
		if text.StringWidthWithoutEscSequences(strings.TrimSuffix(line, "\n")) > 70 {
			t.Errorf("too wide: %s", line)
		}
	}
	if got, want := strings.Fields(wrapped), strings.Fields(out.String()); !slices.Equal(got, want) {
		t.Error("a word was broken or is missing")
	}
	want := "      --discover HOW           HOW to find other nodes: host,\n" + strings.Repeat(" ", 31) + "dns:NAME[:PORT] or none"
	if !strings.Contains(wrapped, want) {
		t.Errorf("the text lacks\n%s", want)
	}
}
