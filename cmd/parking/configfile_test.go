package main

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parking/repl/settings"
)

// Errors must not quote unrecognized text from a config file, since it could be another program's secret.
func TestErrorsDoNotQuoteConfigurationFiles(t *testing.T) {
	h := newHost(t)
	file := filepath.Join(h.dir, "odd.yaml")
	for _, text := range []string{"cookie: *S3CR3T\n", "S3CR3T-cookie\n", "cookie S3CR3T: 1\n", "S3CR3T: 1\n"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		w := h.open(24, "--sname", "larry", "--config", file)
		w.expectExit(2)
		if strings.Contains(w.text(), "S3CR3T") {
			t.Errorf("the error for %q quotes it: %s", text, w.text())
		}
	}
}

// Every sub-command must tolerate every documented setting, whether it comes from the environment or the config file.
func TestDocumentedSettingsSuitEachSubCommand(t *testing.T) {
	manual, err := os.ReadFile("../../docs/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| `--([a-z-]+)` \\| (?:`([^`]+)` )?\\| ").FindAllStringSubmatch(string(manual), -1)
	if len(rows) < 30 {
		t.Fatalf("the manual has only %d settings", len(rows))
	}
	file := filepath.Join(t.TempDir(), "lot.yaml")
	for _, row := range rows {
		name, value := row[1], cmp.Or(row[2], "x")
		if name == "config" {
			continue
		}
		if err := os.WriteFile(file, []byte(name+": "+value+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, variable := range []string{settings.EnvVariable(name) + "=" + value, "PARKING_CONFIG=" + file} {
			root := rootCommand(newSettings(make(settings.Sources)))
			for _, c := range append(root.Commands(), root) {
				if err := make(settings.Sources).Load(c.Flags(), settings.Env{variable}); err != nil {
					t.Errorf("%s with %s: %s: %v", c.CommandPath(), name, value, err)
				}
			}
		}
	}
}

func TestNumericFlagsAreDecimal(t *testing.T) {
	eachCommand(rootCommand(newSettings(make(settings.Sources))), func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if !strings.Contains(f.Value.Type(), "int") {
				return
			}
			err := c.ParseFlags([]string{"--" + f.Name, "050"})
			if got := f.Value.String(); got != "50" {
				t.Errorf("%s --%s 050: got %s, %v; want 50", c.CommandPath(), f.Name, got, err)
			}
		})
	})
}
