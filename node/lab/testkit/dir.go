package testkit

import (
	"os"
	"path/filepath"
	"testing"
)

// ShortDir returns an empty directory for unix sockets, which the end of the test removes. Its path has at most 25 bytes,
// and no symbolic links. macOS limits the path of a socket to 103 bytes, of which its TMPDIR takes 49, and
// [testing.T.TempDir] adds the name of the test.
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
