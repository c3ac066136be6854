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

	"parking/node/testkit"
)

// A permission error must suggest chown only for another user's files inside a directory that the user owns. The error
// is faked because the test needs root to change file owners, and root is never denied access.
func TestAdviceForAnotherUsersFile(t *testing.T) {
	const user, other = 12345, 12346
	home := testkit.ShortDir(t)
	dir := filepath.Join(home, "secrets")
	path := filepath.Join(dir, "cookie")
	check := func(want string) {
		t.Helper()
		if err := explainDenial(path, user, fs.ErrPermission); !errors.Is(err, fs.ErrPermission) || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %q, want it to end in %q", err, want)
		}
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	check("name another file with --cookie-file") // the user owns no directory in the path
	testkit.GiveAway(t, home, user, 0)
	check(fmt.Sprintf("sudo chown %d %s %s", user, path, dir))
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.GiveAway(t, path, other, 0)
	check(fmt.Sprintf("sudo chown %d %s", user, path))
	testkit.GiveAway(t, path, user, 0)
	check(fs.ErrPermission.Error())
	path = filepath.Join(home, "link", "missing")
	if err := os.Symlink(dir, filepath.Dir(path)); err != nil {
		t.Fatal(err)
	}
	check("name another file with --cookie-file")
}
