package safefile

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// If stdout is redirected to a file, saving to /dev/stdout must replace that file. A symlink into /proc/self/fd stands
// in for /dev/stdout.
func TestReplaceRedirectedOutput(t *testing.T) {
	dir := t.TempDir()
	out, err := os.Create(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	stdout := filepath.Join(t.TempDir(), "stdout")
	if err := os.Symlink(fmt.Sprint("/proc/self/fd/", out.Fd()), stdout); err != nil {
		t.Fatal(err)
	}

	mustReplace(t, stdout)
	err = Replace(stdout, []byte("newer"), 0o600) // the descriptor now refers to a deleted file

	if want := "deleted file"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("replacing it again: got %v, want an error about a %s", err, want)
	}
	if got, want := readFiles(t, dir), map[string]string{"out": "new"}; !maps.Equal(got, want) {
		t.Errorf("replacing redirected output: got the files %q, want %q", got, want)
	}
}
