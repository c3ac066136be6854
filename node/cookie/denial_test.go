//go:build unix

package cookie

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parking/node/lab/testkit"
)

// Only root can give a file away, and root is never denied access, so the test supplies the error.
func TestAdviceForAnotherUsersFile(t *testing.T) {
	dir := testkit.ShortDir(t)
	path := filepath.Join(dir, "cookie")
	check := func(want string) {
		t.Helper()
		if err := explainDenial(path, fs.ErrPermission); !errors.Is(err, fs.ErrPermission) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %q, want it to end in %q", err, want)
		}
	}
	check(fs.ErrPermission.Error())
	testkit.GiveAway(t, dir, os.Getuid()+1, 0)
	check(fmt.Sprintf("sudo chown %d %s %s", os.Getuid(), path, dir))
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.GiveAway(t, path, os.Getuid()+1, 0)
	check(fmt.Sprintf("sudo chown %d %s", os.Getuid(), path))
}
