package settings

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"

	"parking/repl/spelling"
)

const maxConfigSize = 1 << 20 // in bytes

// loadOptions keeps the cost of a file in proportion to its size. The library's check for repeated keys compares all pairs,
// so repeatedKey replaces it, and by default a short list of aliases can expand to gigabytes.
var loadOptions = yaml.Options(yaml.WithUniqueKeys(false), yaml.WithPlugin(loaderlimits.New(loaderlimits.AliasValue(32))))

// configKeyPattern matches plausible setting names. Errors don't quote any other key, since it could be a secret.
var configKeyPattern = regexp.MustCompile(`^[a-z][a-z_-]{0,23}$`)

// configKeys returns the keys allowed in a config file. They are the same for every sub-command so that one file can be
// shared; "parking serve" ignores those it has no flag for.
func configKeys() []string {
	var flags pflag.FlagSet
	new(Settings).AddNodeFlags(&flags)
	return slices.DeleteFunc(SettingNames(&flags), func(name string) bool { return name == "config" })
}

// readConfig reads the YAML file at path, if any, and returns each setting's values. Scalars are kept as written, so
// "cookie: 012" isn't treated as a number.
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
	nodes, err := parseConfig(path, migrate(text))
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
			values[name] = []string{""} // for Settings.Check to reject
		case tag == "!!null" && name == "data" && n.Value == "~":
			values[name] = []string{""} // probably meant as the home directory; Settings.Notes warns about it
		case tag == "!!null": // counts as unset
		case n.Kind == yaml.ScalarNode && strings.HasPrefix(tag, "!!"):
			values[name] = []string{n.Value}
		case n.Kind == yaml.SequenceNode:
			var list []string
			if err := n.Load(&list, loadOptions); err != nil {
				return nil, configFileError(path, text, err)
			}
			values[name] = list
		default: // a map, an alias, or a custom tag such as !vault
			return nil, Usagef("%s: the setting %s must be a value or a list of values", path, name)
		}
	}
	return values, nil
}

// parseConfig decodes the top-level mapping of a YAML file, which may contain at most one non-empty document.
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
		if key := repeatedKey(&document); key != nil {
			return nil, Usagef("%s, line %d: this setting appears twice; keep one, or use a list such as [a, b] for join", path, key.Line)
		}
		if err := document.Load(&settings, loadOptions); err != nil {
			return nil, configFileError(path, text, err)
		}
	}
}

// repeatedKey returns the first key under n that repeats another in its mapping, or nil.
func repeatedKey(n *yaml.Node) *yaml.Node {
	seen := make(map[string]bool)
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 {
			if seen[child.Value] {
				return child
			}
			seen[child.Value] = true
		}
		if key := repeatedKey(child); key != nil {
			return key
		}
	}
	return nil
}

// configFileError turns a YAML error into a usage error that points to the offending line. The original message is
// withheld because it may quote a secret.
func configFileError(path string, text []byte, err error) error {
	line := 1
	if problem, ok := errors.AsType[*yaml.LoadError](err); ok {
		if problem.Stage == yaml.ReaderStage { // the encoding has been checked already
			return Usagef("%s contains control characters; save it as plain text", path)
		}
		line = errorLine(problem, []rune(string(text)))
	}
	hint := ""
	if bytes.ContainsRune(text, '\u00a0') { // YAML doesn't treat a non-breaking space as whitespace
		hint = " and replace non-breaking spaces with ordinary ones"
	} else if spelling.HasQuotes(string(text)) {
		hint = " and replace curly quotes with straight ones"
	}
	return Usagef("cannot parse %s as YAML with one NAME: VALUE per setting; check line %d%s", path, line, hint)
}

// errorLine returns the line to check. A missing colon, quote or bracket is only noticed further down, so it prefers
// the line on which the token or list began.
func errorLine(err *yaml.LoadError, text []rune) int {
	var above yaml.Node
	if yaml.Load([]byte(string(text[:min(err.Mark.Index, len(text))])), &above) == nil && len(above.Content) > 0 {
		if first := above.Content[0]; first.Value != "" { // the first setting has no colon, so it began a long string
			return first.Line
		}
	}
	from := func(m yaml.Mark) string { return string(text[min(m.Index, len(text)):]) }
	isTab := strings.HasPrefix(from(err.Mark), "\t") // noticed while scanning the value above it
	inToken := err.Stage == yaml.ScannerStage && err.ContextMark.Line > 0 && !isTab
	inList := err.Stage == yaml.ParserStage && strings.IndexAny(from(err.ContextMark), "[{") == 0
	if inToken || inList {
		return max(err.ContextMark.Line, 1)
	}
	return max(err.Mark.Line, 1)
}
