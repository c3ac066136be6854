package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// writeOverlay applies patch to copies of the files that it touches, and returns a file for "go build -overlay" that
// substitutes them. Everything is written under dir.
func writeOverlay(ctx context.Context, root, patch, dir string) (path string, err error) {
	source := filepath.Join(dir, "source")
	if err := os.Mkdir(source, 0o700); err != nil {
		return "", err
	}
	apply := func(flags ...string) (string, error) {
		// Keep git from discovering a repository above dir and applying the patch there.
		env := []string{"GIT_CEILING_DIRECTORIES=" + dir}
		return runIn(ctx, source, env, "git", slices.Concat([]string{"apply"}, flags, []string{patch})...)
	}
	newNames, err := apply("--numstat", "-z")
	if err != nil {
		return "", err
	}
	oldNames, err := apply("--numstat", "-z", "--reverse") // these differ if a file is renamed
	if err != nil {
		return "", err
	}
	// Go silently ignores a key that spells a file's path differently than it does. Keys relative to the build's working
	// directory always match, even through a symbolic link.
	replacements := make(map[string]string)
	for record := range strings.SplitSeq(newNames+oldNames, "\x00") {
		if fields := strings.SplitN(record, "\t", 3); len(fields) == 3 { // lines added, lines removed, name
			replacements[fields[2]] = filepath.Join(source, fields[2])
		}
	}
	for name, to := range replacements {
		if err := copyIfExists(os.DirFS(root), name, to); err != nil {
			return "", err
		}
	}
	if _, err := apply("-C1"); err != nil {
		return "", fmt.Errorf("its patch doesn't apply to your clone; undo your changes to the lines that it touches (%w)", err)
	}
	for name, to := range replacements {
		if _, err := os.Stat(to); err != nil {
			replacements[name] = "" // the patch deletes it
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replacements})
	if err != nil {
		return "", err
	}
	path = filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, text, 0o600)
}

func copyIfExists(from fs.FS, name, to string) error {
	text, err := fs.ReadFile(from, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o600)
}
