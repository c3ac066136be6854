// Command archive stages a release's documentation and examples in ./archive, replacing its contents. Run it from the
// repository root. .goreleaser.yaml adds the binary, site, completions and licences.
//
// A release ships without source, so its README opens with intro.md instead, and links to omitted files become plain text.
package main

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// patterns selects the files and directories to ship. The contributor pages (CONTRIBUTING.md and docs/development) are
// omitted on purpose.
var patterns = []string{
	"README.md", "CHANGELOG.md", "SECURITY.md",
	"docs/*.md", "docs/*.svg", "docs/page-*.png", "docs/course/*.md",
	"scripts/*.park",
	"deploy/compose*.yaml", "deploy/local.Dockerfile", "deploy/chart",
}

//go:embed intro.md
var intro string

func main() {
	if err := write("archive"); err != nil {
		fmt.Fprintln(os.Stderr, "archive:", err)
		os.Exit(1)
	}
}

func write(dir string) error {
	files, err := collect(os.DirFS("."))
	if err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	for name, text := range files {
		to := filepath.Join(dir, name)
		mkdirErr := os.MkdirAll(filepath.Dir(to), 0o755)
		writeErr := os.WriteFile(to, []byte(text), 0o644)
		if err := errors.Join(mkdirErr, writeErr); err != nil {
			return err
		}
	}
	return nil
}

// collect returns the archive's files, keyed by path.
func collect(source fs.FS) (map[string]string, error) {
	files := make(map[string]string)
	add := func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(source, name)
		files[name] = string(content)
		return err
	}
	for _, pattern := range patterns {
		names, _ := fs.Glob(source, pattern) // fails only if the pattern is malformed
		if len(names) == 0 {
			return nil, fmt.Errorf("no file matches %s; run this command in the root of a clone", pattern)
		}
		for _, name := range names {
			if err := fs.WalkDir(source, name, add); err != nil {
				return nil, err
			}
		}
	}
	readme, err := firstPage(files["README.md"])
	if err != nil {
		return nil, err
	}
	files["README.md"] = readme
	for name := range files {
		if path.Ext(name) == ".md" {
			files[name] = withoutDeadLinks(name, files)
		}
	}
	return files, nil
}

// firstPage adapts the README for a release: intro replaces its opening, and the section on the code is dropped.
func firstPage(readme string) (string, error) {
	before, rest, hasCode := strings.Cut(readme, "\n## Read it\n")
	start := strings.Index(before, "## Three terminals\n")
	next := strings.Index(rest, "\n## ")
	if !hasCode || start < 0 || next < 0 {
		return "", errors.New(`README.md needs the sections "Three terminals" and "Read it"; adapt firstPage to its headings`)
	}
	return intro + before[start:] + rest[next:], nil
}

var link = regexp.MustCompile(`\[([^\[\]]+)\]\(([^()#:\s]+)(?:#[^()\s]*)?\)`) // a relative link; captures text and path

// withoutDeadLinks returns files[page], with links to anything missing from files reduced to their text.
func withoutDeadLinks(page string, files map[string]string) string {
	return link.ReplaceAllStringFunc(files[page], func(whole string) string {
		parts := link.FindStringSubmatch(whole)
		target := path.Join(path.Dir(page), parts[2])
		for name := range files {
			if strings.HasPrefix(name+"/", target+"/") {
				return whole
			}
		}
		return parts[1]
	})
}
