package checks

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"parking/node/testkit"
)

// patchHeader matches the header of a patch that plants a bug. scripts/mutants/README.md describes the format.
var patchHeader = regexp.MustCompile(`^name: ([a-z-]+)\nwhat: [A-Z].*\.\ntests: ([a-z/]+)( \S+)?\n(found by: .+\n)?\n--- a/`)

// Every patch in scripts/mutants must have a valid header and still apply to the source.
func TestMutantsApply(t *testing.T) {
	testkit.NeedsProgram(t, "git", "--version")
	patches, err := fs.Glob(os.DirFS(repoRoot), "scripts/mutants/*.patch")
	if err != nil || len(patches) < 22 {
		t.Fatalf("%d patches: %v", len(patches), err)
	}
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
		if _, err := os.Stat(filepath.Join(repoRoot, string(h[2]))); err != nil {
			t.Errorf("%s: looking for the package %s from its \"tests:\" line: %v", patch, h[2], err)
		}
		cmd := exec.Command("git", "apply", "--check", "-C1", patch)
		cmd.Dir = repoRoot
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s, which plants a bug on purpose, no longer applies (%v):\n%s"+
				"If you edited those lines, make the same edit in the patch; \"Repair a patch\" in scripts/mutants/README.md has the details.\n"+
				"Then check that its bug is still found: scripts/mutants/run %s", patch, err, out, h[1])
		}
	}
}
