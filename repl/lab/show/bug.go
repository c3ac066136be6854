package show

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"parking/repl"
)

// BuildWithBug builds parking with a planted bug from scripts/mutants and returns the binary's path. It patches a
// temporary copy of the source tree that contains the working directory. On success, the caller must call remove once
// the nodes have exited.
func BuildWithBug(ctx context.Context, bug string) (exe string, remove func(), err error) {
	root, patch, err := findBug(ctx, bug)
	if err != nil {
		return "", nil, err
	}
	dir, err := os.MkdirTemp("", "parking-bug-")
	if err != nil {
		return "", nil, err
	}
	remove = func() { _ = os.RemoveAll(dir) }
	fmt.Fprintf(os.Stderr, "building parking with the bug %s\n", bug)
	source := filepath.Join(dir, "source")
	exe = filepath.Join(dir, "parking")
	run := func(name string, args ...string) error {
		c := exec.CommandContext(ctx, name, args...)
		c.Dir = source
		// Keep git from discovering a repository above dir and applying the patch there.
		c.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+dir)
		out, err := c.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(out))
		}
		return err
	}
	err = os.CopyFS(source, os.DirFS(root))
	if err == nil {
		err = run("git", "apply", "-C1", patch)
	}
	if err == nil { // -trimpath lets all copies share the build cache
		err = run("go", "build", "-trimpath", "-buildvcs=false", "-o", exe, "./cmd/parking")
	}
	if err != nil {
		remove()
		err = fmt.Errorf("cannot build parking with the bug %s: %w", bug, err)
	}
	return exe, remove, err
}

// findBug returns the root of the enclosing Go module and the path of the bug's patch.
func findBug(ctx context.Context, bug string) (root, patch string, err error) {
	goMod, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if errors.Is(err, exec.ErrNotFound) {
		return "", "", errors.New("planting a bug requires Go; install it from https://go.dev/dl")
	}
	root = filepath.Dir(strings.TrimSpace(string(goMod)))
	// Glob fails only if the pattern is malformed.
	patches, _ := filepath.Glob(filepath.Join(root, "scripts", "mutants", "*.patch"))
	if len(patches) == 0 {
		return "", "", errors.New("planting a bug requires parking's source code; run this command in a clone of the repository")
	}
	var names []string
	for _, path := range patches {
		names = append(names, strings.TrimSuffix(filepath.Base(path), ".patch"))
	}
	if i := slices.Index(names, bug); i >= 0 {
		return root, patches[i], nil
	}
	advice := repl.DidYouMean(bug, names, "use the name of a patch in "+filepath.Dir(patches[0])+", without .patch")
	return "", "", fmt.Errorf("unknown bug %q; %s", bug, advice)
}
