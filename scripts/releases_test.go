package scripts_test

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

	"parking/node/lab/testkit"

	"go.yaml.in/yaml/v3"
)

// release declares the settings that .goreleaser.yaml may contain. The test fails for any other setting, because it
// may be a typing error.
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
		Files           []string
	}
	Checksum struct {
		NameTemplate string `yaml:"name_template"`
		Algorithm    string
	}
	Changelog struct{ Disable bool }
	Release   struct{ Draft bool }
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
	if !slices.Contains(r.Before.Hooks, "scripts/completions completions") {
		t.Errorf("the hooks %q do not write the completion files before the archives are packed", r.Before.Hooks)
	}
	if !slices.Contains(r.Before.Hooks, "scripts/licences licences") || !slices.Contains(r.Archives[0].Files, "licences/**") {
		t.Errorf("the hooks %q and files %q do not put the licences of the libraries into the archives", r.Before.Hooks, r.Archives[0].Files)
	}
	if !slices.Contains(r.Before.Hooks, "go run ./cmd/site site") || !slices.Contains(r.Archives[0].Files, "site/**") {
		t.Errorf("the hooks %q and files %q do not put the web site into the archives", r.Before.Hooks, r.Archives[0].Files)
	}
	var packed []string
	for _, path := range append(r.Archives[0].Files, b.Main) {
		if path == "completions/*" || path == "licences/**" || path == "site/**" {
			continue // the hooks write these files before a release
		}
		found, err := filepath.Glob("../" + path)
		if err != nil || len(found) == 0 {
			t.Errorf("no file matches %s: %v, %v", path, found, err)
		}
		packed = append(packed, found...)
	}

	// The documentation in an archive tells users to run some files. The archive must contain these files.
	used := regexp.MustCompile(`\b(?:scripts/[a-z]+\.park|deploy/(?:chart|[\w.]*(?:yaml|Dockerfile)))`)
	for _, page := range packed {
		if filepath.Ext(page) != ".md" || page == "../CHANGELOG.md" {
			continue
		}
		for _, path := range used.FindAllString(readRepoFile(t, strings.TrimPrefix(page, "../")), -1) {
			if !slices.ContainsFunc(packed, func(p string) bool { return strings.HasPrefix(p, "../"+path) }) {
				t.Errorf("%s refers to %s, which no archive has", page, path)
			}
		}
	}
}

// copyLicences runs scripts/licences with the additional environment variables, and returns the directory that the
// script has written.
func copyLicences(t *testing.T, env ...string) (dir string, err error) {
	t.Helper()
	testkit.NeedsProgram(t, "bash", "-c", ":")
	dir = t.TempDir()
	c := exec.Command("./licences", dir)
	c.Env = append(os.Environ(), env...)
	if out, err := c.CombinedOutput(); err != nil {
		return dir, fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
	}
	return dir, nil
}

// A release fails if a library has no licence file. The test replaces a library with a copy that lacks this file.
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
