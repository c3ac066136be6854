package checks

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parking/node/testkit"

	"go.yaml.in/yaml/v4"
)

// release lists the settings that .goreleaser.yaml may contain. Unknown keys fail the test, to catch typos.
type release struct {
	Version     int
	ProjectName string `yaml:"project_name"`
	Before      struct{ Hooks []string }
	Builds      []struct {
		ID, Main, Binary string
		Env, Flags       []string
		Goos, Goarch     []string
		Ldflags          []string
		ModTimestamp     string `yaml:"mod_timestamp"`
	}
	Archives []struct {
		Formats         []string
		NameTemplate    string `yaml:"name_template"`
		WrapInDirectory bool   `yaml:"wrap_in_directory"`
		Files           []struct{ Src, Dst string }
	}
	Checksum struct {
		NameTemplate string `yaml:"name_template"`
		Algorithm    string
	}
	Changelog struct{ Disable bool }
	Release   struct {
		Draft      bool
		Prerelease string
	}
}

func TestReleases(t *testing.T) {
	t.Parallel()
	var r release
	d := yaml.NewDecoder(strings.NewReader(readRepoFile(t, ".goreleaser.yaml")))
	d.KnownFields(true)
	if err := d.Decode(&r); err != nil {
		t.Fatal(err)
	}
	if r.Version != 2 || len(r.Builds) != 1 || len(r.Archives) != 1 || r.Checksum.Algorithm != "sha256" {
		t.Fatalf(".goreleaser.yaml has the settings %+v", r)
	}
	b := r.Builds[0]
	if !slices.Equal(b.Goos, []string{"linux", "darwin"}) || !slices.Equal(b.Goarch, []string{"amd64", "arm64"}) {
		t.Errorf("releases are built for %v on %v", b.Goos, b.Goarch)
	}
	if !slices.Contains(b.Env, "CGO_ENABLED=0") || !slices.Contains(b.Flags, "-trimpath") || !slices.Contains(b.Flags, "-buildvcs=true") {
		t.Errorf("releases are built with %v %v", b.Env, b.Flags)
	}
	if !r.Archives[0].WrapInDirectory {
		t.Error("an archive unpacks into the current directory, and may overwrite files there")
	}
	if r.Release.Prerelease != "auto" {
		t.Errorf("release.prerelease is %q, want auto, so that release candidates are marked as such", r.Release.Prerelease)
	}
	hooks := []string{
		"go run ./scripts/tools/archive", // must come first, because it empties the archive directory
		"scripts/tools/completions archive/completions",
		"scripts/licences archive/licences",
		"go run ./cmd/site archive/site",
	}
	if len(r.Before.Hooks) == 0 || !slices.Equal(r.Before.Hooks[1:], hooks) {
		t.Errorf("the hooks are %q, want a check of the modules and then %q", r.Before.Hooks, hooks)
	}
	if files := r.Archives[0].Files; len(files) != 1 || files[0].Src != "archive" || files[0].Dst != "." {
		t.Errorf("the archives have the files %+v, and not those that the hooks write", files)
	}
	readRepoFile(t, b.Main+"/main.go")
}

// The release archive's README must open with a command that doesn't need Go. The archive must contain every file that
// its pages link to, and the pictures, sessions and deployment files that they mention.
func TestArchive(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	exe := filepath.Join(dir, "program")
	if out, err := exec.Command("go", "build", "-o", exe, "../../../scripts/tools/archive").CombinedOutput(); err != nil {
		t.Fatalf("building scripts/tools/archive: %v\n%s", err, out)
	}
	for _, name := range []string{"README.md", "CHANGELOG.md", "SECURITY.md", "docs", "scripts", "deploy"} {
		source, _ := filepath.Abs(filepath.Join(repoRoot, name))
		if err := os.Symlink(source, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	c := exec.Command(exe)
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("running scripts/tools/archive: %v\n%s", err, out)
	}
	root := filepath.Join(dir, "archive")
	if first := readFile(t, root, "README.md"); !strings.HasPrefix(first, "# parking\n\n    ./parking demo\n") ||
		strings.Contains(first, "go run") || !strings.Contains(first, "](docs/commands.md)") {
		t.Errorf("the first page is:\n%s", first)
	}
	if _, err := os.Stat(filepath.Join(root, "docs", "development")); err == nil {
		t.Error("the archive contains docs/development, which is of no use without the source")
	}
	used := regexp.MustCompile(`\b(?:scripts/[a-z]+\.park|deploy/(?:chart\b|[\w.]*(?:yaml|Dockerfile)))|srcset="[^"]+|src="[^"]+`)
	for _, page := range checkLinks(t, root, "*.md", "docs/*.md", "docs/*/*.md") {
		for _, path := range used.FindAllString(readFile(t, root, page), -1) {
			if strings.Contains(path, "://") {
				continue
			}
			if _, picture, ok := strings.Cut(path, `="`); ok {
				path = filepath.Join(filepath.Dir(page), picture)
			}
			if _, err := os.Stat(filepath.Join(root, path)); err != nil {
				t.Errorf("%s refers to %s, which the archive lacks", page, path)
			}
		}
	}
}

// copyLicences runs scripts/licences with env added to its environment, and returns the output directory.
func copyLicences(t *testing.T, env ...string) (dir string, err error) {
	t.Helper()
	testkit.NeedsProgram(t, "bash", "-c", ":")
	dir = t.TempDir()
	c := exec.Command("../../../scripts/licences", dir)
	c.Env = append(os.Environ(), env...)
	if out, err := c.CombinedOutput(); err != nil {
		return dir, fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
	}
	return dir, nil
}

// If a dependency has no licence file, scripts/licences must fail, which stops the release.
func TestLibraryWithoutLicence(t *testing.T) {
	t.Parallel()
	const library = "github.com/tidwall/match"
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", library).Output()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range []string{"go.mod", "match.go"} {
		text, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(out)), name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	modules := filepath.Join(t.TempDir(), "test.mod")
	for path, text := range map[string]string{
		modules: readRepoFile(t, "go.mod") + "\nreplace " + library + " => " + dir + "\n",
		strings.TrimSuffix(modules, ".mod") + ".sum": readRepoFile(t, "go.sum"),
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, err = copyLicences(t, "GOFLAGS=-modfile="+modules)
	if want := "licences: " + library + " has no licence file in " + dir; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("the error is %v, want %s", err, want)
	}
}
