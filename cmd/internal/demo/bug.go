package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"parking/repl/spelling"
)

// mutantsDir holds the patches that plant bugs. It is relative to a clone's root.
const mutantsDir = "scripts/mutants"

// BuildWithBug builds the clone that contains the working directory with a planted bug from scripts/mutants, and returns
// the binary's path. It doesn't modify the clone. On success, the caller must call remove once the nodes have exited.
func BuildWithBug(ctx context.Context, bug string) (exe string, remove func(), err error) {
	root, err := findClone()
	if err != nil {
		return "", nil, err
	}
	patch, err := findPatch(root, bug)
	if err != nil {
		return "", nil, err
	}
	temp, err := filepath.Abs(os.TempDir()) // the build runs in another directory
	if err != nil {
		return "", nil, err
	}
	dir, err := os.MkdirTemp(temp, "parking-bug-")
	if err != nil {
		return "", nil, err
	}
	remove = func() { _ = os.RemoveAll(dir) }
	fmt.Fprintf(os.Stderr, "building parking with the bug %s\n", bug)
	exe = filepath.Join(dir, "parking")
	overlay, err := writeOverlay(ctx, root, patch, dir)
	if err == nil {
		err = goBuild(ctx, root, exe, "-overlay", overlay)
	}
	if err != nil {
		remove()
		return "", nil, fmt.Errorf("cannot build parking with the bug %s: %w", bug, err)
	}
	return exe, remove, nil
}

// buildWithoutBug builds the control for a result of [BuildWithBug], and is removed with it. The running program can't
// serve as the control, because the clone may have been edited or updated since it was built.
func buildWithoutBug(ctx context.Context, buggyExe string) (exe string, err error) {
	root, err := findClone()
	if err != nil {
		return "", err
	}
	fmt.Fprintf(os.Stderr, "building parking without the bug, also from %s\n", root)
	exe = filepath.Join(filepath.Dir(buggyExe), "without-bug", "parking")
	if err := goBuild(ctx, root, exe); err != nil {
		return "", fmt.Errorf("cannot build parking without the bug: %w", err)
	}
	return exe, nil
}

// findClone returns the root of the clone that contains the working directory. It prefers the path that the user's shell
// shows, symbolic links included, because Go's build cache is keyed by that path.
func findClone() (root string, err error) {
	if _, err := exec.LookPath("go"); errors.Is(err, exec.ErrNotFound) {
		return "", errors.New("planting a bug requires Go; install it from https://go.dev/dl")
	}
	logical, err := os.Getwd()
	if err != nil {
		return "", err
	}
	physical, _ := filepath.EvalSymlinks(logical) // on error, only the logical path is searched
	for _, dir := range []string{logical, physical} {
		for previous := ""; dir != previous; previous, dir = dir, filepath.Dir(dir) {
			if len(listBugs(dir)) > 0 {
				return dir, nil
			}
		}
	}
	return "", errors.New("planting a bug requires parking's source code; run this command in a clone of the repository")
}

// listBugs returns the names of the patches in a clone, or nil if root isn't one.
func listBugs(root string) (names []string) {
	files, _ := os.ReadDir(filepath.Join(root, mutantsDir))
	for _, f := range files {
		if name, ok := strings.CutSuffix(f.Name(), ".patch"); ok {
			names = append(names, name)
		}
	}
	return names
}

func findPatch(root, bug string) (path string, err error) {
	dir := filepath.Join(root, mutantsDir)
	names := listBugs(root)
	if !slices.Contains(names, bug) {
		advice := spelling.DidYouMean(bug, names, "use the name of a patch in "+dir+", without .patch")
		return "", fmt.Errorf("unknown bug %q; %s", bug, advice)
	}
	return filepath.Join(dir, bug+".patch"), nil
}

// goBuild builds the clone at root for this machine. It adds no flag that affects compilation, such as -trimpath, so that it
// can reuse what the user's own builds have cached.
func goBuild(ctx context.Context, root, exe string, flags ...string) error {
	env := []string{
		"GOWORK=off",           // a go.work above the clone may not list it
		"GOOS=" + runtime.GOOS, // the user may be set up to cross-compile
		"GOARCH=" + runtime.GOARCH,
	}
	_, err := os.Stat(filepath.Join(root, "vendor"))
	if err == nil && isMissingCache(ctx, root, nil, "GOMODCACHE") { // -overlay wants one even if it stays unused
		env = append(env, "GOMODCACHE="+filepath.Join(filepath.Dir(exe), "modules"))
	}
	args := slices.Concat([]string{"build", "-buildvcs=false", "-o", exe}, flags, []string{"./cmd/parking"})
	_, err = runIn(ctx, root, env, "go", args...)
	if err != nil && isMissingCache(ctx, root, env, "GOCACHE", "GOMODCACHE") { // Go's own error may blame the overlay
		return errors.New("building needs Go's caches; set HOME, or both GOCACHE and GOMODCACHE, to a writable directory")
	}
	if err != nil {
		return err
	}
	if _, err := runIn(ctx, root, nil, exe, "version"); err != nil { // a grader would blame the answer for this
		return fmt.Errorf("the result doesn't run here (%w); check \"go env -changed\", and that TMPDIR allows programs", err)
	}
	return nil
}

// isMissingCache reports whether Go has no place for one of the caches, which are named by their variables.
func isMissingCache(ctx context.Context, root string, env []string, caches ...string) bool {
	env = append(slices.Clip(env), "GOTOOLCHAIN=local")                           // downloading another toolchain would need the caches
	dirs, _ := runIn(ctx, root, env, "go", append([]string{"env"}, caches...)...) // empty on error
	for line := range strings.Lines(dirs) {
		dir := strings.TrimSuffix(line, "\n")
		if !filepath.IsAbs(dir) || os.MkdirAll(dir, 0o777) != nil {
			return true
		}
	}
	return false
}

// runIn runs a program in dir with extra environment variables, and returns its standard output.
func runIn(ctx context.Context, dir string, env []string, program string, args ...string) (string, error) {
	c := exec.CommandContext(ctx, program, args...)
	c.Dir = dir
	c.Env = append(c.Environ(), env...) // unlike os.Environ, this sets PWD to dir
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(out)+stderr.String()))
	}
	return string(out), err
}
