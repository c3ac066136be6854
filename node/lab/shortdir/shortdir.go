// Package shortdir gives tests a directory for unix sockets. macOS limits their paths to 103 bytes, of which its TMPDIR
// takes 49, and [testing.T.TempDir] adds the name of the test.
package shortdir

import (
	"os"
	"path/filepath"
	"testing"
)

// New returns an empty directory, which the end of the test removes. Its path has at most 25 bytes, whatever TMPDIR is,
// and no symbolic links.
func New(t testing.TB) string {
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
