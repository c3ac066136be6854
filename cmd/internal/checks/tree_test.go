package checks

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// treeLine matches a line of the tree in architecture.md, and captures the directory before the description.
var treeLine = regexp.MustCompile(`(?m)^    (\S+)  +\S`)

// The tree in architecture.md must list every package once, and only directories that exist. The wire packages,
// which hold generated code, are optional.
func TestTree(t *testing.T) {
	t.Parallel()
	_, tree, found := strings.Cut(readRepoFile(t, tourPage), "\n## The tree\n")
	if !found {
		t.Fatalf(`reading %s: got no section "The tree", want one that lists the packages`, tourPage)
	}
	tree, _, _ = strings.Cut(tree, "\n## ")

	lines := make(map[string]int) // by directory
	for _, dir := range packageDirs(t) {
		lines[dir] = 0
	}
	for _, m := range treeLine.FindAllStringSubmatch(tree, -1) {
		lines[m[1]]++
	}

	for _, dir := range slices.Sorted(maps.Keys(lines)) {
		if lines[dir] != 1 {
			t.Errorf("looking for %s in the tree in %s: got %d lines, want 1 with its path and a description", dir, tourPage, lines[dir])
		}
		if _, err := os.ReadDir(filepath.Join(repoRoot, dir)); err != nil {
			t.Errorf("opening %s, which the tree in %s lists: got %q, want a directory", dir, tourPage, err)
		}
	}
}

// packageDirs returns the directories that contain Go files, except the wire packages. It walks the repository because
// "go list" omits other modules and packages for other platforms, such as cmd/tab.
func packageDirs(t *testing.T) []string {
	t.Helper()
	skipped := regexp.MustCompile(`^([._].+|testdata|vendor|wire)$`) // the go command skips all but the last
	var dirs []string
	visit := func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && skipped.MatchString(entry.Name()):
			return fs.SkipDir
		case path.Ext(name) == ".go":
			dirs = append(dirs, path.Dir(name))
		}
		return nil
	}
	if err := fs.WalkDir(os.DirFS(repoRoot), ".", visit); err != nil {
		t.Fatalf("listing the repository's packages: %v", err)
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}
