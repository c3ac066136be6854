package testkit

import (
	"os"
	"path/filepath"
	"testing"
)

// ShortDir is like [testing.T.TempDir] but suits Unix sockets: the path is at most 25 bytes long and has no symlinks.
// macOS limits socket paths to 103 bytes, its TMPDIR takes 49 of them, and TempDir adds the test's name.
func ShortDir(t testing.TB) string {
	t.Helper()
	parent, err := filepath.EvalSymlinks("/tmp") // /private/tmp on macOS
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp(parent, "pk")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
