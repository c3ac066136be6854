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
	"go.yaml.in/yaml/v3"

	"parking/repl/internal/spelling"
)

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
