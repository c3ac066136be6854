package settings

import (
	"cmp"
	"fmt"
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
// source in s. The flags must have been passed to [Normalize]. It returns the first error but keeps loading, because the
// caller needs --log-format to print that error.
func (s Sources) Load(flags *pflag.FlagSet, env Env) error {
	path := ""
	if f := flags.Lookup("config"); f != nil {
		_ = s.load(f, env, "", nil) // any single string is valid
		path = f.Value.String()
	}
	file, firstErr := readConfig(env, path)
	for _, name := range slices.Sorted(slices.Values(SettingNames(flags))) {
		isExcluded := name == "command" && flags.Changed("file") || name == "file" && flags.Changed("command")
		if isExcluded && !flags.Changed(name) {
			continue // -c and -f are mutually exclusive, and the command line wins
		}
		if err := s.load(flags.Lookup(name), env, path, file); err != nil {
			firstErr = cmp.Or(firstErr, s.SettingError(name, err))
		}
	}
	return firstErr
}

// load sets f from the first source that has a value for it, without marking it as changed.
func (s Sources) load(f *pflag.Flag, env Env, path string, file map[string][]string) error {
	// Empty means unset, but Settings.Check must reject an empty cookie.
	isUnset := func(text string) bool { return f.Name != "cookie" && len(words(f, text)) == 0 }
	text, inEnv := env.Lookup(EnvVariable(f.Name))
	if f.Name == "data" { // a pair of quotes is refused, rather than let the lot stay in memory
		isUnset = func(text string) bool { return text == "" }
	}
	if isUISwitch(f) && strings.Contains(text, ":") {
		inEnv = false // an address is meant for nodes
	}
	values, inFile := file[f.Name]
	if f.Name != "cookie" && f.Name != "data" { // Settings.Notes warns about an empty data
		values = slices.DeleteFunc(values, isUnset)
		inFile = len(values) > 0
	}
	switch {
	case f.Changed:
		s[f.Name] = "flag --" + f.Name
		return nil
	case inEnv && !isUnset(text):
		s[f.Name] = "env " + EnvVariable(f.Name)
		values = []string{text}
	case inFile:
		s[f.Name] = "file " + path
	default:
		return nil
	}
	if len(values) != 1 && f.Value.Type() != "stringArray" {
		return fmt.Errorf("invalid value for %s: expected a single value, not a list", f.Name)
	}
	for _, text := range values {
		if f.Name == "command" {
			text = spelling.Unquote(text) // only -c is verbatim
		}
		if err := f.Value.Set(text); err != nil {
			return fmt.Errorf("invalid value %.40q for %s: expected %s", text, f.Name, ExpectedValue(f))
		}
	}
	return nil
}

// Normalize makes the flags clean up each value before they parse it, so that it means the same on the command line, in a
// variable and in the config file. Call it before parsing.
func Normalize(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		f.Value = normalized{f.Value, f}
		if f.DefValue == "[]" || f.DefValue == "0s" { // the help omits these only for pflag's own types
			f.DefValue = ""
		}
	})
}

type normalized struct {
	pflag.Value
	flag *pflag.Flag
}

func (v normalized) Set(text string) error {
	kind, _ := pflag.UnquoteUsage(v.flag)
	if slices.Contains([]string{"SECRET", "COMMAND", "FILE", "DIR"}, kind) { // Env.Expand cleans up paths
		return v.Value.Set(text)
	}
	all := words(v.flag, text)
	if len(all) == 0 {
		return v.Value.Set("") // so that --join "$TYPO" is rejected
	}
	for _, word := range all {
		word = spelling.Unquote(word)
		if isUISwitch(v.flag) && word == ListenerOff {
			word = "false"
		}
		if v.Type() == "int" { // force decimal, since pflag would parse 010 as octal
			n, err := strconv.Atoi(word)
			if err != nil {
				return err
			}
			word = strconv.Itoa(n)
		}
		if err := v.Value.Set(word); err != nil {
			return err
		}
	}
	return nil
}

// words unquotes a value, and splits it if it is a list of addresses. Shells and YAML leave curly quotes in a value, and
// "docker run --env-file" leaves all quotes.
func words(f *pflag.Flag, text string) []string {
	return strings.FieldsFunc(spelling.Unquote(text), func(r rune) bool { return f.Name == "join" && (r == ',' || r == ' ') })
}

// isUISwitch reports whether f is the boolean --ui of sub-commands such as "parking demo".
func isUISwitch(f *pflag.Flag) bool { return f.Name == "ui" && f.Value.Type() == "bool" }

// ExpectedValue describes f's type for an error message. It returns "" for strings, which always parse.
func ExpectedValue(f *pflag.Flag) string {
	kinds := map[string]string{"int": "a whole number", "bool": "true or false", "duration": "a duration such as 300ms"}
	return kinds[f.Value.Type()]
}

// TypedFlags returns the flags that were passed on the command line, as --NAME=VALUE arguments.
func TypedFlags(flags *pflag.FlagSet) (args []string) {
	flags.Visit(func(f *pflag.Flag) {
		values, err := flags.GetStringArray(f.Name)
		if err != nil { // not a list
			values = []string{f.Value.String()}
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
