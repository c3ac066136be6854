package settings

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"parking/repl/internal/spelling"
)

// ErrNoHome means that a path begins with ~, and the variable HOME is not set.
var ErrNoHome = errors.New("no home directory")

// Expand returns the path that a user means in a setting. No shell reads a configuration file or an environment file, and
// no shell knows typographic quotes. So Expand removes quotes and blanks around the path, replaces ~ and $VARIABLE, and
// refuses what would create a file with a surprising name. The part of the path that exists is always taken literally.
func (e Env) Expand(typed string) (string, error) {
	path, err := e.ExpandHome(typed)
	if err != nil {
		return "", err
	}
	dir, rest := splitExisting(path)
	if rest == "" {
		return path, nil
	}
	rest = pathVariable.ReplaceAllStringFunc(spelling.Unquote(rest), func(reference string) string {
		value := e.Get(strings.Trim(reference, "${}"))
		if value == "" {
			err = fmt.Errorf("the path %.200q contains %s, which is not set; set it or write out the full path", typed, reference)
		}
		return value
	})
	if err != nil {
		return "", err
	}
	path = dir + rest
	if path == "~" {
		path = "~/"
	}
	path, err = e.ExpandHome(path)
	if err != nil {
		return "", err
	}
	return path, checkNewPart(typed, path)
}

// pathVariable matches $HOME and ${home}.
var pathVariable = regexp.MustCompile(`\$(?:[A-Z_][A-Z0-9_]*\b|\{\w+\})`)

// ExpandHome replaces ~/ at the beginning of a path by the home directory. It is enough for the arguments of commands,
// whose quotes a shell or the prompt has removed.
func (e Env) ExpandHome(path string) (string, error) {
	rest, ok := strings.CutPrefix(path, "~/")
	if !ok {
		return path, nil
	}
	home := e.Get("HOME")
	if home == "" {
		return "", fmt.Errorf("%w for %s: $HOME is not defined", ErrNoHome, path)
	}
	return filepath.Join(home, rest), nil
}

// splitExisting splits a path behind its longest part that exists.
func splitExisting(path string) (existing, rest string) {
	existing = path
	for existing != "" {
		if _, err := os.Lstat(existing); err == nil {
			break
		}
		existing, _ = filepath.Split(strings.TrimRight(existing, "/"))
	}
	return existing, path[len(existing):]
}

// strayQuote matches a quote at the beginning of a name, or one at the end of a path that has no opening quote.
var strayQuote = regexp.MustCompile(fmt.Sprintf(`(?:^|/)["'%s]|^[^"%s]*["%s]$`,
	spelling.DoubleQuotes+spelling.SingleQuotes, spelling.OpeningQuotes, spelling.ClosingQuotes))

// pathMistakes are spellings that hardly anybody wants in the name of a new file.
var pathMistakes = []struct {
	pattern *regexp.Regexp
	problem string
}{
	{strayQuote, "has a stray quote; put straight quotes around the whole path"},
	{regexp.MustCompile("[\\p{Cc}\u00a0\u00ad\u200b\u202f\u2060\ufeff]"), "has an invisible character or non-breaking space; retype it"},
	{regexp.MustCompile(`^[A-Za-z]:[/\\]|%[A-Za-z_]+%`), "is a Windows path; use a Unix path such as ~/lots or /var/lib/parking"},
	{regexp.MustCompile(`\\`), "contains a backslash; separate directories with / and quote the path if it has spaces"},
	{regexp.MustCompile(`^[a-z][a-z0-9]+:/`), "is a URL; use a local path"},
	{regexp.MustCompile(`^(?:~[\w-]+(?:/|$)|[˜∼～〜]/|%h/)`), "starts with an unsupported form of ~; use ~/ or the full path"},
	{regexp.MustCompile(`^\$|\$[({]`), "uses $ in a way that only a shell can expand; use $NAME, ${NAME} or the full path"},
	{regexp.MustCompile(`^(?:--|[–—])[a-z]`), "looks like a flag; the previous flag is missing its path"},
}

// checkNewPart returns an error if the part of a path that does not exist has a mistake.
func checkNewPart(typed, path string) error {
	if path == "" {
		return fmt.Errorf("the path %.200q is empty; specify a path or omit the setting", typed)
	}
	_, rest := splitExisting(path)
	for _, m := range pathMistakes {
		if m.pattern.MatchString(rest) {
			return fmt.Errorf("the path %.200q %s", typed, m.problem)
		}
	}
	return nil
}
