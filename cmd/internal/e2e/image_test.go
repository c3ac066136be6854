package e2e

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"parking/node/lab/history"
	"parking/node/testkit"
)

func readRepoFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// finalStage returns the last stage of a Dockerfile without its comments.
func finalStage(t *testing.T, path string) string {
	t.Helper()
	all := readRepoFile(t, path)
	at := strings.LastIndex(all, "\nFROM ")
	if at < 0 {
		t.Fatalf("%s has only one stage", path)
	}
	return regexp.MustCompile(`(?m)^#.*\n`).ReplaceAllString(all[at+1:], "")
}

// The image built for local tests must have the same final stage as the released one.
func TestImagesAreEqual(t *testing.T) {
	t.Parallel()
	built, local := finalStage(t, "Dockerfile"), finalStage(t, "deploy/local.Dockerfile")
	if built != local {
		t.Errorf("the last stage of Dockerfile is\n%s\nbut the last stage of deploy/local.Dockerfile is\n%s", built, local)
	}
	for _, line := range []string{"FROM scratch\n", "\nUSER 65532:65532\n", "\nENV PARKING_RUNTIME_DIR=/run/parking\n", "\nENTRYPOINT [\"/parking\"]\n", "\nCMD [\"serve\"]\n"} {
		if !strings.Contains(built, line) {
			t.Errorf("the last stage has no %q", line)
		}
	}
	needs := regexp.MustCompile(`(?m)^go ([0-9]+\.[0-9]+)`).FindStringSubmatch(readRepoFile(t, "go.mod"))[1]
	if !strings.Contains(readRepoFile(t, "Dockerfile"), " golang:"+needs+" AS build\n") {
		t.Errorf("the Dockerfile does not build with golang:%s, which go.mod requires", needs)
	}
}

// Docker must ignore the same files as Git. Omitting a tracked file would make Go stamp the build as modified, and
// copying Git-ignored files could bloat the build context.
func TestDockerignoreMatchesGitignore(t *testing.T) {
	t.Parallel()
	var want, got []string
	for line := range strings.Lines(readRepoFile(t, ".gitignore")) {
		line = strings.TrimSuffix(strings.TrimSpace(line), "/")
		if !strings.HasPrefix(line, "/") {
			line = "**/" + line
		}
		want = append(want, line)
	}
	for line := range strings.Lines(readRepoFile(t, ".dockerignore")) {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, "#") {
			got = append(got, line)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf(".dockerignore has %q, want %q as in .gitignore", got, want)
	}
}

type composeService struct {
	ReadOnly    bool `yaml:"read_only"`
	Tmpfs       []string
	Volumes     []string
	CapDrop     []string          `yaml:"cap_drop"`
	SecurityOpt []string          `yaml:"security_opt"`
	MemLimit    string            `yaml:"mem_limit"`
	Environment map[string]string `yaml:"environment"`
}

func parseMebibytes(t *testing.T, setting string) int {
	t.Helper()
	m := regexp.MustCompile(`([0-9]+)(m|MiB)$`).FindStringSubmatch(setting)
	if m == nil {
		t.Fatalf("%q does not end in a size", setting)
	}
	n, _ := strconv.Atoi(m[1])
	return n
}

func TestComposeServicesAreRestricted(t *testing.T) {
	t.Parallel()
	var file struct{ Services map[string]composeService }
	if err := yaml.Unmarshal([]byte(readRepoFile(t, "deploy/compose.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	names := []string{"larry", "gary", "harry"}
	if len(file.Services) != len(names) {
		t.Errorf("there are %d services", len(file.Services))
	}
	for _, name := range names {
		s := file.Services[name]
		tmpfs := len(s.Tmpfs) == 1 && strings.HasPrefix(s.Tmpfs[0], "/run/parking:uid=65532,gid=65532,mode=0700")
		if !s.ReadOnly || !tmpfs || !slices.Equal(s.CapDrop, []string{"ALL"}) || !slices.Equal(s.SecurityOpt, []string{"no-new-privileges:true"}) {
			t.Errorf("%s has more rights than it needs: %+v", name, s)
		}
		if mib, limit := parseMebibytes(t, s.Tmpfs[0]), parseMebibytes(t, s.MemLimit); mib < 2*history.SegmentSize>>20+8 || limit < mib+parseMebibytes(t, s.Environment["GOMEMLIMIT"])+16 {
			t.Errorf("%s has a runtime directory of %d MiB and memory of %d MiB; a history has two segments of %d MiB", name, mib, limit, history.SegmentSize>>20)
		}
		if s.Environment["PARKING_SNAME"] != name || !strings.HasPrefix(s.Environment["PARKING_COOKIE"], "${PARKING_COOKIE:?") {
			t.Errorf("%s has the environment %q", name, s.Environment)
		}
	}
}

// deploy/compose.volumes.yaml must give each service in deploy/compose.yaml its own data volume.
func TestComposeVolumes(t *testing.T) {
	t.Parallel()
	var base, added struct {
		Services map[string]composeService
		Volumes  map[string]any
	}
	for path, file := range map[string]any{"deploy/compose.yaml": &base, "deploy/compose.volumes.yaml": &added} {
		if err := yaml.Unmarshal([]byte(readRepoFile(t, path)), file); err != nil {
			t.Fatal(err)
		}
	}
	for name := range base.Services {
		_, isDeclared := added.Volumes[name]
		s := added.Services[name]
		if !isDeclared || s.Environment["PARKING_DATA"] != "/data" || !slices.Equal(s.Volumes, []string{name + ":/data"}) {
			t.Errorf("%s keeps no lot: %+v, with the volumes %v", name, s, added.Volumes)
		}
	}
}

// scripts/licences must collect a licence for Go and for every module linked into the binary, because release archives
// and images ship its output.
func TestLicences(t *testing.T) {
	testkit.NeedsProgram(t, "bash", "-c", ":")
	t.Parallel()
	dir := t.TempDir()
	if err := runQuietly(exec.Command("scripts/licences", dir)); err != nil {
		t.Fatal(err)
	}
	program, err := buildinfo.ReadFile(parking)
	if err != nil || len(program.Deps) == 0 {
		t.Fatalf("the program reports %d libraries: %v", len(program.Deps), err)
	}
	sources, err := os.ReadFile(filepath.Join(dir, "SOURCES"))
	if err != nil {
		t.Error(err)
	}
	names := []string{"go"}
	for _, library := range program.Deps {
		names = append(names, library.Path)
		if !strings.Contains(string(sources), " "+library.Path+"@"+library.Version+"\n") {
			t.Errorf("SOURCES does not name %s %s", library.Path, library.Version)
		}
	}
	for _, name := range names {
		found := false
		texts, _ := filepath.Glob(filepath.Join(dir, name, "*"))
		for _, path := range texts {
			text, err := os.ReadFile(path)
			found = found || err == nil && regexp.MustCompile(`(?i)redistribution|permission is hereby granted|public license`).Match(text)
		}
		if !found {
			t.Errorf("%s has no licence among the files %q", name, texts)
		}
	}
}
