package demo

import (
	"debug/buildinfo"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parking/node/testkit"
)

const wordPatch = `--- a/cmd/parking/word.go
+++ b/cmd/parking/word.go
@@ -1,3 +1,3 @@
 package main
 
-const word = "clean"
+const word = "buggy"
`

const renamePatch = `diff --git a/cmd/parking/word.go b/cmd/parking/moved.go
rename from cmd/parking/word.go
rename to cmd/parking/moved.go
--- a/cmd/parking/word.go
+++ b/cmd/parking/moved.go
@@ -1,3 +1,3 @@
 package main
 
-const word = "clean"
+const word = "buggy"
`

// newClone writes a tiny stand-in for parking's repository to root. Its program prints "clean", or "buggy" once patched.
func newClone(t *testing.T, root string) {
	t.Helper()
	testkit.NeedsCommand(t, "git", exec.Command("git", "version"))
	for name, text := range map[string]string{
		"go.mod":                       "module parking\n\ngo 1.21\n",
		"cmd/parking/main.go":          "package main\n\nfunc main() { print(word) }\n",
		"cmd/parking/word.go":          "package main\n\nconst word = \"clean\"\n",
		"scripts/mutants/word.patch":   wordPatch,
		"scripts/mutants/rename.patch": renamePatch,
	} {
		writeSource(t, filepath.Join(root, name), text)
	}
}

func writeSource(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func symlink(t *testing.T, target, link string) string {
	t.Helper()
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
	return link
}

func readTree(t *testing.T, root string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(path)
		files[path] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// mustBuild builds the clone that contains the working directory, with and without a bug.
func mustBuild(t *testing.T, bug string) (clean, buggy string) {
	t.Helper()
	buggy, remove, err := BuildWithBug(t.Context(), bug)
	if err != nil {
		t.Fatalf("building with the bug %s: %v", bug, err)
	}
	t.Cleanup(remove)
	clean, err = buildWithoutBug(t.Context(), buggy)
	if err != nil {
		t.Fatalf("building without the bug: %v", err)
	}
	return clean, buggy
}

func wantOutput(t *testing.T, exe, want string) {
	t.Helper()
	if got, err := exec.Command(exe).CombinedOutput(); string(got) != want {
		t.Errorf("running %s: got %q (error: %v), want %q", exe, got, err, want)
	}
}

func TestBuildWithBugInAnyClone(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(t *testing.T, parent, root string) (workingDir string)
	}{
		{"subdirectory of a linked clone", func(t *testing.T, parent, root string) string {
			return filepath.Join(symlink(t, root, filepath.Join(parent, "link")), "cmd", "parking")
		}},
		{"link to a subdirectory", func(t *testing.T, parent, root string) string {
			return symlink(t, filepath.Join(root, "cmd"), filepath.Join(parent, "link"))
		}},
		{"broken link in .git", func(t *testing.T, _, root string) string {
			writeSource(t, filepath.Join(root, ".git", "HEAD"), "")
			symlink(t, "missing", filepath.Join(root, ".git", "link"))
			return root
		}},
		{"vendored, with only a build cache", func(t *testing.T, _, root string) string {
			writeSource(t, filepath.Join(root, "vendor", "modules.txt"), "")
			cache, err := exec.Command("go", "env", "GOCACHE").Output()
			if err != nil {
				t.Fatal(err)
			}
			t.Setenv("GOCACHE", strings.TrimSpace(string(cache)))
			for _, name := range []string{"HOME", "GOPATH", "GOMODCACHE"} {
				t.Setenv(name, "")
			}
			t.Setenv("GOTOOLCHAIN", "local") // any other toolchain would need the module cache
			return root
		}},
		{"exported GOOS and GOARCH", func(t *testing.T, _, root string) string {
			t.Setenv("GOOS", "js")
			t.Setenv("GOARCH", "wasm")
			return root
		}},
		{"GOOS set with go env -w", func(t *testing.T, parent, root string) string {
			writeSource(t, filepath.Join(parent, "env"), "GOOS=windows\n")
			t.Setenv("GOENV", filepath.Join(parent, "env"))
			return root
		}},
		{"under another workspace", func(t *testing.T, parent, root string) string {
			writeSource(t, filepath.Join(parent, "go.work"), "go 1.21\n")
			return root
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			parent := t.TempDir()
			root := filepath.Join(parent, "Zoë's [old] clone")
			newClone(t, root)
			t.Chdir(c.prepare(t, parent, root))
			before := readTree(t, root)

			clean, buggy := mustBuild(t, "word")

			wantOutput(t, clean, "clean")
			wantOutput(t, buggy, "buggy")
			if diff := cmp.Diff(before, readTree(t, root)); diff != "" {
				t.Errorf("building changed the clone (-before +after):\n%s", diff)
			}
		})
	}
}

func TestBothBuildsHaveTheClonesEdits(t *testing.T) {
	t.Chdir(t.TempDir())
	newClone(t, ".")
	writeSource(t, "cmd/parking/main.go", "package main\n\nfunc main() { print(\"edited, \" + word) }\n")

	clean, buggy := mustBuild(t, "rename")

	wantOutput(t, clean, "edited, clean")
	wantOutput(t, buggy, "edited, buggy")
}

// BuildWithBug must use the same settings as a plain "go build". A flag such as -trimpath would keep it from sharing
// the user's build cache.
func TestBuildWithBugAddsNoSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	newClone(t, ".")
	t.Setenv("GOFLAGS", "-buildvcs=false")
	if out, err := exec.Command("go", "build", "./cmd/parking").CombinedOutput(); err != nil {
		t.Fatalf("building by hand: %v\n%s", err, out)
	}
	want, err := buildinfo.ReadFile("parking")
	if err != nil {
		t.Fatal(err)
	}

	_, buggy := mustBuild(t, "word")

	got, err := buildinfo.ReadFile(buggy)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want.Settings, got.Settings); diff != "" {
		t.Errorf("build settings mismatch (-by hand +with the bug):\n%s", diff)
	}
}

func TestBuildWithBugNamesTheCause(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(t *testing.T)
		want    string
	}{
		{"conflicting edit", func(t *testing.T) {
			writeSource(t, "cmd/parking/word.go", "package main\n\nconst word = \"mine\"\n")
		}, "its patch doesn't apply to your clone"},
		{"syntax error", func(t *testing.T) {
			writeSource(t, "cmd/parking/main.go", "package main\n\nfunc main() {\n")
		}, "the bug word: exit status 1: # parking/cmd/parking"},
		{"program that can't run", func(t *testing.T) {
			writeSource(t, "cmd/parking/main.go", "package main\n\nfunc main() { panic(word) }\n")
		}, "the result doesn't run here"},
		{"no build cache", func(t *testing.T) { t.Setenv("GOCACHE", "off") }, "building needs Go's caches"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			newClone(t, ".")
			c.prepare(t)

			_, _, err := BuildWithBug(t.Context(), "word")

			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("building with a bug: got error %v, want one containing %q", err, c.want)
			}
		})
	}
}
