package checks

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parking/node/lab/testkit"
)

// patchHeader matches the lines above the patch in a file of scripts/mutants. They contain a name, a sentence that
// describes the bug, and the tests that must find the bug.
var patchHeader = regexp.MustCompile(`^name: ([a-z-]+)\nwhat: ([A-Z].*\.)\ntests: ([a-z/]+)( \S+)?\n\n--- a/`)

// Each patch in scripts/mutants plants a bug in the source. It must still apply to the current source, and have a row
// in the README beside it.
func TestMutantsApply(t *testing.T) {
	testkit.NeedsProgram(t, "git", "--version")
	patches, err := fs.Glob(os.DirFS(repoRoot), "scripts/mutants/*.patch")
	if err != nil || len(patches) < 22 {
		t.Fatalf("%d patches: %v", len(patches), err)
	}
	readme := readRepoFile(t, "scripts/mutants/README.md")
	for _, patch := range patches {
		b, err := os.ReadFile(filepath.Join(repoRoot, patch))
		if err != nil {
			t.Fatal(err)
		}
		h := patchHeader.FindSubmatch(b)
		if h == nil || string(h[1])+".patch" != filepath.Base(patch) {
			t.Errorf("%s does not begin with the lines name, what and tests", patch)
			continue
		}
		if row := fmt.Sprintf("| %s | %s |", h[1], h[2]); !strings.Contains(readme, row) {
			t.Errorf("scripts/mutants/README.md lacks the row %s", row)
		}
		if _, err := os.Stat(filepath.Join(repoRoot, string(h[3]))); err != nil {
			t.Errorf("%s: %v", patch, err)
		}
		cmd := exec.Command("git", "apply", "--check", "-C1", patch)
		cmd.Dir = repoRoot
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", patch, err, out)
		}
	}
}
