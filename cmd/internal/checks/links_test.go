package checks

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const repoRoot = "../../.."

func readRepoFile(t *testing.T, path string) string {
	t.Helper()
	return readFile(t, repoRoot, path)
}

func readFile(t *testing.T, root, path string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// glob returns the matching paths, relative to root. Every pattern must match something, so that moving a directory
// can't silently exempt it from a check.
func glob(t *testing.T, root string, patterns ...string) (paths []string) {
	t.Helper()
	for _, pattern := range patterns {
		matches, err := fs.Glob(os.DirFS(root), pattern)
		if err != nil || len(matches) == 0 {
			t.Fatalf("no file matches %s (error: %v)", pattern, err)
		}
		paths = append(paths, matches...)
	}
	return paths
}

// textWithoutCode returns a Markdown page without its fenced code blocks. A four-backtick block may contain a
// three-backtick one.
func textWithoutCode(t *testing.T, root, path string) string {
	t.Helper()
	return regexp.MustCompile("(?ms)^ *````.*?^ *````$|^ *```.*?^ *```$").ReplaceAllString(readFile(t, root, path), "")
}

// anchors returns the link targets that GitHub creates for the headings of a page.
func anchors(t *testing.T, root, path string) (all []string) {
	t.Helper()
	gone := regexp.MustCompile(`[^\p{L}\p{N}\p{M}_ -]`)
	times := make(map[string]int)
	for _, m := range regexp.MustCompile(`(?m)^#{1,6} +(.*?) *$`).FindAllStringSubmatch(textWithoutCode(t, root, path), -1) {
		a := strings.ReplaceAll(gone.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-")
		if times[a]++; times[a] > 1 {
			a += "-" + strconv.Itoa(times[a]-1)
		}
		all = append(all, a)
	}
	return all
}

// Every relative link in the documentation must point to an existing file and heading. Line numbers in links to Go
// files are left to TestTour.
func TestLinks(t *testing.T) {
	t.Parallel()
	checkLinks(t, repoRoot, "*.md", "docs/*.md", "docs/*/*.md", "cmd/mini/*.md", "scripts/mutants/*.md")
}

// checkLinks checks the relative links in every page under root that matches one of patterns. It returns the pages' paths.
func checkLinks(t *testing.T, root string, patterns ...string) []string {
	t.Helper()
	link := regexp.MustCompile(`\]\(([^()\s]+)\)`)
	pages := glob(t, root, patterns...)
	for _, page := range pages {
		for _, m := range link.FindAllStringSubmatch(textWithoutCode(t, root, page), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, anchored := strings.Cut(m[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if _, err := os.Stat(filepath.Join(root, target)); err != nil {
				t.Errorf("%s links to %s: %v", page, m[1], err)
			} else if anchored && !strings.HasSuffix(file, ".go") && !slices.Contains(anchors(t, root, target), anchor) {
				t.Errorf("%s links to %s, and %s has no such heading", page, m[1], target)
			}
		}
	}
	return pages
}
