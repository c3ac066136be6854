package settings

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"parking/repl/spelling"
)

// ErrNoHome is returned when a path starts with ~ but $HOME is unset or empty.
var ErrNoHome = errors.New("no home directory")

// Expand resolves a path from a setting. Config and environment files don't pass through a shell, and shells leave curly
// quotes alone, so Expand itself strips surrounding quotes and spaces and expands ~ and $VARIABLE. It rejects likely
// mistakes rather than create an oddly named file. Any leading part of the path that already exists is taken literally.
func (e Env) Expand(typed string) (string, error) {
	if len(typed) > 4096 { // PATH_MAX on Linux
		return "", fmt.Errorf("the path that starts with %.40q is too long; use a shorter one", typed)
	}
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
			err = fmt.Errorf("the path %.200q contains %.40s, which is not set; set it or write out the full path", typed, reference)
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

// pathVariable matches $NAME and ${name}. Without braces, the name must be uppercase.
var pathVariable = regexp.MustCompile(`\$(?:[A-Z_][A-Z0-9_]*\b|\{\w+\})`)

// ExpandHome expands only a leading ~/. Use it for command arguments, which the shell or prompt has already unquoted.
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

// splitExisting splits path after the last component that exists on disk.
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

// strayQuote matches a quote at the start of a path component, or an unmatched closing quote at the end of the path.
var strayQuote = regexp.MustCompile(fmt.Sprintf(`(?:^|/)["'%s]|^[^"%s]*["%s]$`,
	spelling.DoubleQuotes+spelling.SingleQuotes, spelling.OpeningQuotes, spelling.ClosingQuotes))

// pathMistakes lists patterns that are legal in a file name but almost never intended.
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

// checkNewPart looks for pathMistakes in the part of path that doesn't exist yet. Errors quote the path as typed.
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
