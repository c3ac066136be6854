package settings

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parking/node"
	"parking/repl/spelling"
)

// Sources records where each setting came from, such as "flag --spaces", "env PARKING_SPACES" or "file lot.yaml". It is
// keyed by flag name, and unset settings have no entry.
type Sources map[string]string

// SourceKind returns "flag", "env" or "file", or "" if the setting is unset.
func (s Sources) SourceKind(name string) string {
	kind, _, _ := strings.Cut(s[name], " ")
	return kind
}

// IsSet reports whether the setting was specified in any source.
func (s Sources) IsSet(name string) bool { return s[name] != "" }

// OnCommandLine reports whether the setting was passed as a flag.
func (s Sources) OnCommandLine(name string) bool { return s.SourceKind(name) == "flag" }

// SettingError wraps err in a [UsageError]. If the setting came from a variable or file, the message says which.
func (s Sources) SettingError(name string, err error) error {
	if s.IsSet(name) && !s.OnCommandLine(name) {
		err = fmt.Errorf("%w (%s)", err, s[name])
	}
	return &UsageError{err}
}

// Load fills in the flags missing from the command line, preferring the environment to the config file, and records each
// source in s. It returns the first error but keeps loading, because the caller needs --log-format to print that error.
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
		if text == "" && name != "cookie" { // empty means unset, but Settings.Check must reject an empty cookie
			inEnv = false
		}
		switch {
		case f.Changed:
			s[name] = "flag --" + name
			continue
		case name == "command" && flags.Changed("file"), name == "file" && flags.Changed("command"):
			continue // -c and -f are mutually exclusive, and the command line wins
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

// uiAsBool adapts PARKING_UI for sub-commands whose --ui flag is a boolean. "off" becomes false. An address is meant for
// nodes, so it counts as unset.
func uiAsBool(text string) string {
	switch value := spelling.Unquote(text); {
	case value == ListenerOff:
		return "false"
	case parseListener("ui", value, new(netip.AddrPort)) == nil:
		return ""
	}
	return text
}

// setFlag assigns values from the environment or config file to f, without marking it as changed.
func setFlag(f *pflag.Flag, values []string) (err error) {
	// YAML leaves curly quotes in a value, and "docker run --env-file" leaves all quotes. Strip them except from the
	// cookie, where they are significant, and from paths, which Env.Expand handles.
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
	if f.Value.Type() == "int" { // force decimal, since pflag would parse 010 as octal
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

// ExpectedValue describes f's type for an error message. It returns "" for strings, which always parse.
func ExpectedValue(f *pflag.Flag) string {
	kinds := map[string]string{"int": "a whole number", "bool": "true or false", "duration": "a duration such as 300ms"}
	return kinds[f.Value.Type()]
}

// TypedFlags returns the flags that were passed on the command line, as --NAME=VALUE arguments.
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

// EnvPrefix is the prefix of parking's environment variables.
const EnvPrefix = "PARKING_"

// EnvVariable returns a setting's environment variable, such as PARKING_LOG_LEVEL for log-level.
func EnvVariable(setting string) string {
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

// kubernetesVariable matches the variables that Kubernetes injects for each Service, such as PARKING_SERVICE_HOST.
var kubernetesVariable = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT|PORT)(_|$)`)

// UnknownVariables returns a warning for each non-empty PARKING_ variable that no sub-command reads, usually a typo.
func (e Env) UnknownVariables(root *cobra.Command) (notes []string) {
	// ACTIVE_HELP and COMPLETION_DESCRIPTIONS belong to cobra. The root command goes first so that DidYouMean prefers its
	// settings to similar ones in sub-commands.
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

// Notes returns warnings about settings that are accepted but probably don't do what the user intended.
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
