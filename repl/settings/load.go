package settings

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"parking/node"
	"parking/repl/internal/spelling"
)

// Sources maps the name of a setting to the place where the user has set it: "flag --spaces",
// "env PARKING_SPACES" or "file lot.yaml". A setting with its default value has no entry.
type Sources map[string]string

// SourceKind returns "flag", "env" or "file", or "" if the setting has its default value.
func (s Sources) SourceKind(name string) string {
	kind, _, _ := strings.Cut(s[name], " ")
	return kind
}

// IsSet reports whether the user has set the setting by a flag, an environment variable or the configuration file.
func (s Sources) IsSet(name string) bool { return s[name] != "" }

// OnCommandLine reports whether the user has set the setting by a flag.
func (s Sources) OnCommandLine(name string) bool { return s.SourceKind(name) == "flag" }

// SettingError returns a usage error about a setting. The error names the environment variable or the file
// that has the wrong value.
func (s Sources) SettingError(name string, err error) error {
	if s.IsSet(name) && !s.OnCommandLine(name) {
		err = fmt.Errorf("%w (%s)", err, s[name])
	}
	return &UsageError{err}
}

// Load sets the flags that are not on the command line: from environment variables, or else from the configuration
// file. After an error, it still sets the other flags, because the caller needs --log-format to print the error.
func (s Sources) Load(flags *pflag.FlagSet, env Env) error {
	path := ""
	if f := flags.Lookup("config"); f != nil {
		path = f.Value.String()
		if !f.Changed {
			path = env.Get(EnvVariable("config"))
		}
	}
	names := SettingNames(flags)
	file, firstErr := readConfig(env, path)
	slices.Sort(names)
	for _, name := range names {
		f := flags.Lookup(name)
		values, inFile := file[name]
		text, inEnv := env.Lookup(EnvVariable(name))
		if name == "ui" && f.Value.Type() == "bool" {
			text = uiAsBool(text)
		}
		if text == "" && name != "cookie" { // keep an empty cookie, which Settings.Check refuses
			inEnv = false
		}
		switch {
		case f.Changed:
			s[name] = "flag --" + name
			continue
		case name == "command" && flags.Changed("file"), name == "file" && flags.Changed("command"):
			continue // --command and --file exclude each other, and the command line wins
		case inEnv:
			s[name] = "env " + EnvVariable(name)
			values = []string{text}
			if name == "join" {
				values = strings.FieldsFunc(spelling.Unquote(text), func(r rune) bool { return r == ',' || r == ' ' })
			}
		case inFile:
			s[name] = "file " + path
		default:
			continue
		}
		if err := setFlag(f, values); err != nil {
			firstErr = cmp.Or(firstErr, s.SettingError(name, err))
		}
	}
	return firstErr
}

// uiAsBool translates a node's value of PARKING_UI for the sub-commands whose --ui is a switch. "off" turns their page off,
// too. An address only says where nodes serve theirs, so it counts as not set.
func uiAsBool(text string) string {
	switch value := spelling.Unquote(text); {
	case value == ListenerOff:
		return "false"
	case parseListener("ui", value, new(netip.AddrPort)) == nil:
		return ""
	}
	return text
}

// setFlag sets a flag to the values from the environment or the configuration file.
func setFlag(f *pflag.Flag, values []string) (err error) {
	// YAML keeps typographic quotes, and docker run --env-file keeps all quotes. They count in a cookie, and in a path
	// if such a file exists.
	kind, _ := pflag.UnquoteUsage(f)
	keepQuotes := kind == "SECRET" || kind == "FILE" || kind == "DIR"
	if !keepQuotes {
		for i, v := range values {
			values[i] = spelling.Unquote(v)
		}
	}
	if list, ok := f.Value.(pflag.SliceValue); ok {
		return list.Replace(values)
	}
	if len(values) != 1 {
		return fmt.Errorf("invalid value for %s: expected a single value, not a list", f.Name)
	}
	text := values[0]
	if f.Value.Type() == "int" { // f.Value.Set would read 010 as eight
		var n int
		n, err = strconv.Atoi(text)
		if err == nil {
			text = strconv.Itoa(n)
		}
	}
	setErr := f.Value.Set(text)
	if err != nil || setErr != nil {
		return fmt.Errorf("invalid value %.40q for %s: expected %s", text, f.Name, ExpectedValue(f))
	}
	return nil
}

// ExpectedValue describes what f accepts, for an error message. It omits strings, which never fail to parse.
func ExpectedValue(f *pflag.Flag) string {
	kinds := map[string]string{"int": "a whole number", "bool": "true or false", "duration": "a duration such as 300ms"}
	return kinds[f.Value.Type()]
}

// TypedFlags returns the flags that the user has typed, each in the form --NAME=VALUE.
func TypedFlags(flags *pflag.FlagSet) (args []string) {
	flags.Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, v := range values {
			args = append(args, "--"+f.Name+"="+v)
		}
	})
	return args
}

// SettingNames returns the names of all flags except --help and --version, which cobra adds.
func SettingNames(flags *pflag.FlagSet) (names []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Annotations[cobra.FlagSetByCobraAnnotation] == nil {
			names = append(names, f.Name)
		}
	})
	return names
}

// EnvPrefix is the beginning of the name of each environment variable that is a setting.
const EnvPrefix = "PARKING_"

// EnvVariable returns the name of a setting's environment variable, such as PARKING_LOG_LEVEL for log-level.
func EnvVariable(setting string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

// kubernetesVariable matches the variables that Kubernetes sets for each service, such as
// PARKING_SERVICE_HOST. They are not settings.
var kubernetesVariable = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT|PORT)(_|$)`)

// UnknownVariables returns a note about each environment variable that begins with PARKING_ and that no
// sub-command reads. Usually the user has misspelt its name.
func (e Env) UnknownVariables(root *cobra.Command) (notes []string) {
	// The library cobra reads the last two of these variables. The loop below starts with the root command, so that
	// DidYouMean prefers its settings to similar ones of the sub-commands.
	known := []string{EnvPrefix + "RUNTIME_DIR", EnvPrefix + "ACTIVE_HELP", EnvPrefix + "COMPLETION_DESCRIPTIONS"}
	for _, c := range append([]*cobra.Command{root}, root.Commands()...) {
		for _, name := range SettingNames(c.Flags()) {
			known = append(known, EnvVariable(name))
		}
	}
	inPod := e.Get("KUBERNETES_SERVICE_HOST") != ""
	for _, assignment := range e {
		name, value, _ := strings.Cut(assignment, "=")
		if !strings.HasPrefix(name, EnvPrefix) || value == "" || slices.Contains(known, name) {
			continue
		}
		if inPod && kubernetesVariable.MatchString(name) {
			continue
		}
		hint := spelling.DidYouMean(name, known, "parking help config lists them")
		notes = append(notes, fmt.Sprintf("note: %.60s is not a setting; %s", name, hint))
	}
	slices.Sort(notes)
	return notes
}

// Notes returns notes about settings that probably do not say what the user means.
func (s *Settings) Notes(root *cobra.Command) []string {
	notes := s.UnknownVariables(root)
	if s.IsSet("data") && s.Data == "" {
		note := fmt.Sprintf("note: --data has no value (%s), so the lot stays in memory", s.Sources["data"])
		if s.SourceKind("data") == "file" {
			note += "; in YAML, ~ means no value, and ~/ is the home directory"
		}
		notes = append(notes, note)
	}
	if s.Pprof && s.Metrics == ListenerOff {
		notes = append(notes, "note: --pprof has no effect, because --metrics is off; give --metrics a port, such as :9102")
	}
	if s.Push == string(node.Fanout) && s.Ledger == node.RaftLedger {
		notes = append(notes, "note: --push has no effect with --ledger raft, whose leader sends all changes")
	}
	return notes
}

const maxConfigSize = 1 << 20 // in bytes

// configKeyPattern matches text that could be the name of a setting. Errors do not quote any other text from a
// configuration file, because it may be a secret.
var configKeyPattern = regexp.MustCompile(`^[a-z][a-z_-]{0,23}$`)

// configKeys returns the settings that a file may have: those of a node with a prompt, so that parking serve can share
// its file. serve ignores the ones that it lacks, as it ignores their variables.
func configKeys() []string {
	var flags pflag.FlagSet
	new(Settings).AddNodeFlags(&flags)
	return slices.DeleteFunc(SettingNames(&flags), func(name string) bool { return name == "config" })
}

// readConfig returns the values of each setting in the YAML file at path. It does not interpret numbers, so that the
// cookie 012 stays 012.
func readConfig(env Env, path string) (map[string][]string, error) {
	if path == "" {
		return nil, nil
	}
	full, err := env.Expand(path)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(full); err == nil {
		if !info.Mode().IsRegular() || info.Size() > maxConfigSize {
			return nil, fmt.Errorf("invalid --config %s: expected a regular YAML file of at most %d bytes", path, maxConfigSize)
		}
	}
	text, err := os.ReadFile(full)
	if err == nil {
		text, err = io.ReadAll(spelling.DecodeText(bytes.NewReader(text)))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the config file: %w", err)
	}
	if line, err := spelling.CheckLines(text); err != nil {
		return nil, Usagef("%s, line %d: %v", path, line, err)
	}
	nodes, err := parseConfig(path, text)
	if err != nil {
		return nil, err
	}
	names := configKeys()
	values := make(map[string][]string, len(nodes))
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		n := nodes[name]
		tag := n.ShortTag()
		switch {
		case !configKeyPattern.MatchString(name):
			return nil, Usagef(`%s: invalid setting name; each line needs a flag name and a value, such as "spaces: 30"`, path)
		case !slices.Contains(names, name):
			hint := spelling.DidYouMean(name, names, "settings have the same names as flags")
			return nil, Usagef("%s: unknown setting %q; %s", path, name, hint)
		case tag == "!!null" && name == "cookie":
			values[name] = []string{""} // keep the empty cookie, which Settings.Check refuses
		case tag == "!!null" && name == "data" && n.Value == "~":
			values[name] = []string{""} // the user may mean the home directory, so Settings.Notes explains it
		case tag == "!!null": // the setting keeps its default value
		case n.Kind == yaml.ScalarNode && strings.HasPrefix(tag, "!!"):
			values[name] = []string{n.Value}
		case n.Kind == yaml.SequenceNode:
			var list []string
			if err := n.Decode(&list); err != nil {
				return nil, configFileError(path, text, err)
			}
			values[name] = list
		default: // a map, or a value with a private tag such as !vault
			return nil, Usagef("%s: the setting %s must be a value or a list of values", path, name)
		}
	}
	return values, nil
}

// parseConfig returns the settings in a YAML file. If the file has several documents, only one may have settings.
func parseConfig(path string, text []byte) (settings map[string]yaml.Node, _ error) {
	in := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var document yaml.Node
		err := in.Decode(&document)
		if errors.Is(err, io.EOF) {
			return settings, nil
		}
		if err != nil {
			return nil, configFileError(path, text, err)
		}
		isEmpty := len(document.Content) == 0 || document.Content[0].ShortTag() == "!!null"
		if isEmpty {
			continue
		}
		if settings != nil {
			return nil, Usagef("%s: the settings are split across two YAML documents; remove the --- above line %d",
				path, document.Content[0].Line)
		}
		if err := document.Decode(&settings); err != nil {
			return nil, configFileError(path, text, err)
		}
	}
}

var yamlLine = regexp.MustCompile(`line (\d+)`)

// configFileError returns an error that says which line of a configuration file to correct. It does not quote
// the error of the YAML library, which may contain a secret from the file.
func configFileError(path string, text []byte, err error) error {
	if strings.Contains(err.Error(), "control characters") {
		return Usagef("%s contains control characters; save it as plain text", path)
	}
	line := "1" // an error without a number is about the first line
	hint := ""
	if m := yamlLine.FindStringSubmatch(err.Error()); m != nil {
		line = m[1]
	}
	if bytes.ContainsRune(text, '\u00a0') { // YAML treats a no-break space as a letter
		hint = " and replace non-breaking spaces with ordinary ones"
	} else if spelling.HasQuotes(string(text)) {
		hint = " and replace curly quotes with straight ones"
	}
	return Usagef("cannot parse %s as YAML with one NAME: VALUE per setting; check line %s%s", path, line, hint)
}
