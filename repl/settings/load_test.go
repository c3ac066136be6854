package settings

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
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
	Normalize(flags)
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
		"---\nspaces: 30\n---\n":           {"spaces": 30},
		"---\n---\nspaces: 30\n":           {"spaces": 30},
		"cookie: 012\n":                    {"cookie": "012"},
		"cookie: 2026-03-01\n":             {"cookie": "2026-03-01"},
		"cookie: 0x10\n":                   {"cookie": "0x10"},
		"cookie: yes\n":                    {"cookie": "yes"},
		"cookie: !!binary QUI=\n":          {"cookie": "QUI="},
		"cookie: \"null\"\n":               {"cookie": "null"},
		"cluster: 7\n":                     {"cluster": "7"},
		"no-faults: True\n":                {"no-faults": true},
		"spaces: 30\nsname: ~\n":           {"spaces": 30},
		"gates:\ncluster: null\n":          {},
		"join: \"\"\n":                     {},
		"join: [\"\", a:1]\n":              {"join": []string{"a:1"}},
		"data: ~\n":                        {"data": ""},
		"command: “read”\n":                {"command": []string{"read"}},
		"<<: {ack: 1, gates: 2}\nack: 3\n": {"ack": 3, "gates": 2},
		"command: [&c read, *c]\n":         {"command": []string{"read", "read"}},
		"join:\n# - a:1\n":                 {},
		"join: [1.2.3.4:5]\n":              {"join": []string{"1.2.3.4:5"}},
		"command:\n- read\n- ~\n":          {"command": []string{"read"}},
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
		"cookie: \"\"\n":                        "the cookie is empty",
		"cookie: limozeen\nack: 1\ncookie: x\n": "line 3: this setting appears twice",
		"<<:\n  ack: 1\n  ack: 2\n":             "line 3: this setting appears twice",
		"cookie: \"limozeen\nui: off\n":         "check line 1",
		"# ours\nack: 1\n\tui: off\n":           "check line 3",
		"spaces:5\ngates: 3\n":                  "check line 1",
		"# ours\nspaces 5\ngates: 3\n":          "check line 2",
		"ack: 1\ngates:2\nui: off\n":            "check line 2",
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
			Normalize(flags)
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

// loadFrom returns the description of one setting, given these arguments and variables.
func loadFrom(name string, args []string, env Env) (settingDescription, error) {
	flags := pflag.NewFlagSet("node", pflag.ContinueOnError)
	s := &Settings{Sources: make(Sources)}
	s.AddNodeFlags(flags)
	Normalize(flags)
	if err := cmp.Or(flags.Parse(args), s.Load(flags, env), s.Check()); err != nil {
		return settingDescription{}, err
	}
	if name == "cookie" {
		return settingDescription{Value: s.Cookie}, nil
	}
	rows, err := s.Describe(flags)
	if err != nil {
		return settingDescription{}, err
	}
	return rows[slices.IndexFunc(rows, func(r settingDescription) bool { return r.Name == name })], nil
}

func TestValuesMeanTheSameFromEverySource(t *testing.T) {
	for _, c := range []struct {
		name, text string
		want       any // nil if the value is invalid
	}{
		{"spaces", "050", 50},
		{"spaces", "089", 89},
		{"spaces", " “50”\r", 50},
		{"spaces", "0x10", nil},
		{"spaces", "1_000", nil},
		{"cluster", `"lots"`, "lots"},
		{"no-faults", "‘true’", true},
		{"join", `a:1, "b:2"`, []string{"a:1", "b:2"}},
		{"cookie", ` "x" `, ` "x" `},
	} {
		file := filepath.Join(t.TempDir(), "lot.yaml")
		if err := os.WriteFile(file, fmt.Appendf(nil, "%s: %q\n", c.name, c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		check := func(args []string, env Env) {
			if got, err := loadFrom(c.name, args, env); !reflect.DeepEqual(got.Value, c.want) {
				t.Errorf("%s %q from flags %q and variables %q: got %v, %v; want %v", c.name, c.text, args, env, got.Value, err, c.want)
			}
		}

		check([]string{"--" + c.name + "=" + c.text}, nil)
		check(nil, Env{EnvVariable(c.name) + "=" + c.text})
		check([]string{"--config", file}, nil)
	}
}

func TestEmptyValuesAreUnsetExceptInFlags(t *testing.T) {
	for _, name := range []string{"join", "spaces", "cluster", "cookie-file", "config"} {
		for _, text := range []string{"", `""`, " \r"} {
			got, err := loadFrom(name, nil, Env{EnvVariable(name) + "=" + text})
			if got.Source != "default" {
				t.Errorf("%s=%q: got the source %q and error %v, want the default", EnvVariable(name), text, got.Source, err)
			}
		}
	}
	for _, flag := range []string{"--join=", "--join=,", `--join=""`, "--spaces=", "--cluster=", "--cookie=", "--cookie-file="} {
		if _, err := loadFrom("join", []string{flag}, nil); err == nil {
			t.Errorf("%s: got no error, want one", flag)
		}
	}
}

func TestCommandFlagIsVerbatim(t *testing.T) {
	want := []string{` "read" `, ""}

	got, err := loadFrom("command", []string{"-c", want[0], "-c", want[1]}, nil)

	if !reflect.DeepEqual(got.Value, want) {
		t.Errorf("passing %q to -c: got %q, %v; want them unchanged", want, got.Value, err)
	}
}

func TestOddFilesAreRefusedCheaply(t *testing.T) {
	for name, text := range map[string]string{
		"repeated key":           strings.Repeat("spaces: 1\n", 2000),
		"repeated key in a list": "join:\n-\n" + strings.Repeat("  a: 1\n", 2000),
		"aliases":                "command: [&a " + strings.Repeat("a", 20_000) + strings.Repeat(", *a", 5000) + "]",
		"many repairs":           "join: [" + strings.Repeat("aaaaaaaaa,", 20_000) + strings.Repeat("-,", 100) + "]",
		"long path":              "data: " + strings.Repeat("a/", 20_000) + `\`,
		"long variable":          "data: $" + strings.Repeat("A", 4000),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)

		_, err := settingsIn(t, text)

		runtime.ReadMemStats(&after)
		if err == nil || len(err.Error()) > 500 {
			t.Errorf("%s: got the error %.600v, want a short one", name, err)
		}
		if used := (after.TotalAlloc - before.TotalAlloc) >> 20; used > 100 {
			t.Errorf("%s: loading %d bytes allocated %d MB, want at most 100", name, len(text), used)
		}
	}
}
