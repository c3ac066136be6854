package settings

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// settingsIn loads text as a configuration file, and returns the settings that came from it.
func settingsIn(t *testing.T, text string) (map[string]any, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "lot.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := pflag.NewFlagSet("node", pflag.ContinueOnError)
	s := &Settings{Sources: make(Sources), TerminalFlags: TerminalFlags{Env: Env{"HOME=" + filepath.Dir(path)}}}
	s.AddNodeFlags(flags)
	if err := flags.Parse([]string{"--config", path}); err != nil {
		t.Fatal(err)
	}
	if err := s.Load(flags, Env{"HOME=" + filepath.Dir(path)}); err != nil {
		return nil, err
	}
	if err := s.Check(); err != nil {
		return nil, err
	}
	rows, err := s.Describe(flags)
	if err != nil {
		return nil, err
	}
	values := make(map[string]any)
	for _, r := range rows {
		if s.SourceKind(r.Name) == "file" {
			values[r.Name] = r.Value
		}
	}
	if s.SourceKind("cookie") == "file" {
		values["cookie"] = s.Cookie // read it directly, since Describe hides the cookie
	}
	return values, nil
}

func TestConfigurationFiles(t *testing.T) {
	for text, want := range map[string]map[string]any{
		"":                   {},
		"# spaces: 3\n":      {},
		"spaces: 30\r\n":     {"spaces": 30},
		"\ufeffspaces: 30\n": {"spaces": 30},
		"\xff\xfes\x00p\x00a\x00c\x00e\x00s\x00:\x00 \x003\x000\x00\r\x00": {"spaces": 30},
		"---\nspaces: 30\n---\n":  {"spaces": 30},
		"---\n---\nspaces: 30\n":  {"spaces": 30},
		"cookie: 012\n":           {"cookie": "012"},
		"cookie: 2026-03-01\n":    {"cookie": "2026-03-01"},
		"cookie: 0x10\n":          {"cookie": "0x10"},
		"cookie: yes\n":           {"cookie": "yes"},
		"cookie: !!binary QUI=\n": {"cookie": "QUI="},
		"cookie: \"null\"\n":      {"cookie": "null"},
		"cluster: 7\n":            {"cluster": "7"},
		"no-faults: True\n":       {"no-faults": true},
		"spaces: 30\nsname: ~\n":  {"spaces": 30},
		"gates:\ncluster: null\n": {},
		"join:\n# - a:1\n":        {},
		"join: [1.2.3.4:5]\n":     {"join": []string{"1.2.3.4:5"}},
		"command:\n- read\n- ~\n": {"command": []string{"read"}},
	} {
		got, err := settingsIn(t, text)
		if err != nil {
			t.Errorf("loading a configuration file containing %q: unexpected error: %v", text, err)
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%q sets %v, want %v", text, got, want)
		}
	}
}

// YAML 1.2 forbids these forms, but users' files may contain them, and those must still open.
func TestLenientYAML(t *testing.T) {
	for name, c := range map[string]struct {
		text string
		want map[string]any
	}{
		"comment right after a quote":   {`cluster: "lots"# ours`, map[string]any{"cluster": "lots"}},
		"comment right after a bracket": {`join: [1.2.3.4:5]# larry`, map[string]any{"join": []string{"1.2.3.4:5"}}},
		"escaped single quote":          {`cookie: "it\'s"`, map[string]any{"cookie": "it's"}},
		"several, after other letters": {
			"# für uns\r\ncookie: \"ü\\'s\"# 1\r\ncluster: 'a'#2\r\n", map[string]any{"cookie": "ü's", "cluster": "a"},
		},
		"the same characters in a value": {`cookie: a"#\'-]`, map[string]any{"cookie": `a"#\'-]`}},
		"bare hyphen in braces":          {`{file: -}`, map[string]any{"file": []string{"-"}}},
		"bare hyphen in a list":          {`file: [-]`, map[string]any{"file": []string{"-"}}},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := settingsIn(t, c.text)

			if err != nil {
				t.Fatalf("loading %q: %v", c.text, err)
			}
			if !reflect.DeepEqual(got, c.want) {
				t.Errorf("%q sets %v, want %v", c.text, got, c.want)
			}
		})
	}
}

// The error must be one line that says what is wrong, and must never leak the cookie.
func TestInvalidConfigurationFiles(t *testing.T) {
	for text, want := range map[string]string{
		"cookie: null\n":                        "the cookie is empty",
		"cookie: ~\n":                           "the cookie is empty",
		"cookie:\n":                             "the cookie is empty",
		"cookie: !vault limozeen\n":             "cookie must be a value",
		"cookie: limozeen\nspaces: 0x10\n":      `invalid value "0x10" for spaces: expected a whole number`,
		"cookie: limozeen\nno-faults: yes\n":    `invalid value "yes" for no-faults: expected true or false`,
		"gates: 4\n---\ncookie: limozeen\n":     "remove the --- above line 3",
		"cookie: limozeen\nsname: sch\xf6n":     "line 2: a letter here is not in UTF-8, but in the code page of another system; save the file as UTF-8",
		"c\x00o\x00o\x00k\x00i\x00e\x00:\x00":   "save the file as UTF-8",
		"cookie: limozeen\ngates: 4\x1b[D\n":    "contains control characters; save it as plain text",
		"colour:\n":                             `unknown setting "colour"`,
		"```\ncookie: limozeen\n":               "check line 1",
		"cookie: limozeen\nspaces:\u00a030\n":   "check line 2 and replace non-breaking spaces",
		"- limozeen\n":                          "check line 1",
		"ack: 1\ncookie: \"limozeen\nui: off\n": "check line 2",
		"ack: 1\njoin: [a:1\nui: off\n":         "check line 2",
		"ack: 1\n\tui: off\n":                   "check line 2",
		"# ours\nack: 1\n- limozeen\n":          "check line 3",
		"  ack: 1\n  gates: 2\n  - limozeen\n":  "check line 3",
		"ack: 1\ncookie: *limozeen\n":           "check line 2",
	} {
		_, err := settingsIn(t, text)
		if err == nil {
			t.Errorf("%q is valid", text)
			continue
		}
		if line := err.Error(); !strings.Contains(line, want) || strings.Contains(line, "limozeen") || strings.Contains(line, "\n") {
			t.Errorf("%q: %s, want %s", text, line, want)
		}
	}
}

// PARKING_UI normally holds a live page's address, but --ui is a boolean in "demo", "learn" and "compare". Those
// commands must accept a boolean in the variable, and ignore an address.
func TestUIVariableAsSwitch(t *testing.T) {
	for _, byDefault := range []bool{false, true} {
		load := func(value string) (bool, error) {
			flags := pflag.NewFlagSet("demo", pflag.ContinueOnError)
			ui := flags.Bool("ui", byDefault, "")
			err := make(Sources).Load(flags, Env{"PARKING_UI=" + value})
			return *ui, err
		}
		for value, want := range map[string]bool{
			"off": false, `"off"`: false, "false": false, "true": true,
			"": byDefault, ":0": byDefault, "127.0.0.1:4000": byDefault, "[::1]:4000": byDefault,
		} {
			if got, err := load(value); got != want || err != nil {
				t.Errorf("PARKING_UI=%s turns the default %v into %v, %v", value, byDefault, got, err)
			}
		}
		if _, err := load("of"); err == nil || !strings.Contains(err.Error(), "PARKING_UI") {
			t.Errorf("PARKING_UI=of: %v", err)
		}
	}
}
