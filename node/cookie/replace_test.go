package cookie

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"parking/node/testkit"
)

func cookieIn(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "cookie")
	if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestReplace(t *testing.T) {
	path := cookieIn(t, "old")
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(Replaceable(link), Replace(link, "old\n", "new\n")); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(link); got != "new" || err != nil {
		t.Errorf(`after Replace through a symlink, Read = %q, %v; want "new", nil`, got, err)
	}
	if is, err := os.Lstat(link); err != nil || is.Mode().Type() != os.ModeSymlink {
		t.Errorf("the link is %v, %v", is.Mode(), err)
	}
	if is, err := os.Stat(path); err != nil || is.Mode() != 0o600 {
		t.Errorf("the file is %v, %v", is.Mode(), err)
	}
	if err := Replace(path, "old", "new"); err != nil {
		t.Errorf("what another node of this host has done already: %v", err)
	}
	checkCookies(t, path, map[string]string{"cookie": "new", "cookie.bak": "old"})
}

// checkCookies checks that the directory of path has exactly the wanted cookies, keyed by file name, and that all are private.
func checkCookies(t *testing.T, path string, want map[string]string) {
	t.Helper()
	dir := filepath.Dir(path)
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[string]string)
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			t.Fatal(err)
		}
		if info.Mode() != 0o600 {
			t.Errorf("after Replace, %s has mode %v, want %v", e.Name(), info.Mode(), os.FileMode(0o600))
		}
		if got[e.Name()], err = Read(filepath.Join(dir, e.Name())); err != nil {
			t.Errorf("reading %s after Replace: got %v, want success", e.Name(), err)
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("after Replace: got the cookies %q, want %q", got, want)
	}
}

// Another cluster may still use any former cookie, so Replace must keep each of them, but only once.
func TestReplaceKeepsFormerCookies(t *testing.T) {
	cookies := []string{"one", "two", "one", "two", "three", "four"}
	path := cookieIn(t, cookies[0])

	for i, next := range cookies[1:] {
		if err := Replace(path, cookies[i], next); err != nil {
			t.Fatalf("replacing %q with %q: got %v, want success", cookies[i], next, err)
		}
	}

	checkCookies(t, path, map[string]string{"cookie": "four", "cookie.bak": "one", "cookie.bak2": "two", "cookie.bak3": "three"})
}

func TestReplaceRefuses(t *testing.T) {
	for name, tt := range map[string]struct {
		path, next string
		want       error
	}{
		"a third cookie is there": {cookieIn(t, "third"), "new", ErrFile},
		"no file":                 {filepath.Join(t.TempDir(), "none"), "new", ErrFile},
		"an empty cookie":         {cookieIn(t, "old"), "\n", ErrInvalid},
		"a long cookie":           {cookieIn(t, "old"), strings.Repeat("x", MaxLen+1), ErrInvalid},
	} {
		before, _ := os.ReadFile(tt.path)
		err := Replace(tt.path, "old", tt.next)
		if !errors.Is(err, tt.want) {
			t.Errorf("%s: Replace returned %v, want %v", name, err, tt.want)
		} else if strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: Replace returned %q, want a one-line error", name, err)
		}
		if after, _ := os.ReadFile(tt.path); string(after) != string(before) {
			t.Errorf("%s: %q became %q", name, before, after)
		}
	}
	if err := Replaceable(filepath.Join(t.TempDir(), "none")); !errors.Is(err, ErrFile) {
		t.Errorf("Replaceable on a missing file returned %v, want ErrFile", err)
	}
}

// If the user owns the file, its replacement and the backup must have mode 0600 regardless of the old mode and the umask.
func TestReplaceSetsTheMode(t *testing.T) {
	for _, mode := range []os.FileMode{0o400, 0o600, 0o700} {
		path := cookieIn(t, "old")
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		umask := syscall.Umask(0o277)
		err := Replace(path, "old", "new")
		syscall.Umask(umask)
		if err != nil {
			t.Fatal(err)
		}
		checkCookies(t, path, map[string]string{"cookie": "new", "cookie.bak": "old"})
	}
}

// When root replaces another user's cookie file, it must preserve the owner and mode so that the user's nodes can still
// read it.
func TestReplaceAnotherUsersFile(t *testing.T) {
	for _, mode := range []os.FileMode{0o600, 0o440} {
		path := cookieIn(t, "old")
		testkit.GiveAway(t, path, 65532, 65531)
		if err := errors.Join(os.Chmod(path, mode), Replace(path, "old", "new")); err != nil {
			t.Fatal(err)
		}
		if got, err := Read(path); got != "new" || err != nil {
			t.Errorf(`after replacing another user's file with mode %v, Read = %q, %v; want "new", nil`, mode, got, err)
		}
		for _, file := range []string{path, path + ".bak"} {
			is, err := os.Stat(file)
			if err != nil {
				t.Fatal(err)
			}
			if user, group := ownerOf(is); user != 65532 || group != 65531 || is.Mode() != mode {
				t.Errorf("after Replace, %s has user %d, group %d and mode %v; want 65532, 65531 and %v", file, user, group, is.Mode(), mode)
			}
		}
	}
}

// In a sticky directory such as /tmp, the file must count as replaceable by its owner and by root, but not by other users.
func TestStickyDirectory(t *testing.T) {
	path := cookieIn(t, "old")
	me, other := os.Getuid(), os.Getuid()+1
	if stickyBitForbids(path, other) {
		t.Error("a file in an ordinary directory cannot be replaced")
	}
	if err := os.Chmod(filepath.Dir(path), 0o777|os.ModeSticky); err != nil {
		t.Fatal(err)
	}
	if stickyBitForbids(path, me) || stickyBitForbids(path, 0) || !stickyBitForbids(path, other) {
		t.Errorf("its owner cannot replace the file: %v, root: %v, another user: %v", stickyBitForbids(path, me), stickyBitForbids(path, 0), stickyBitForbids(path, other))
	}
}

// A cookie must survive a round trip through Replace and Read even if it ends in newlines.
func TestReplaceKeepsLineEnds(t *testing.T) {
	for _, next := range []string{"new", "new\n", "new\n\n", "new\n\n\n", "new\r\n\r\n", "new\r\r", "new\n\r", " new "} {
		path := cookieIn(t, "old")
		if err := Replace(path, "old", next); err != nil {
			t.Fatal(err)
		}
		if got, err := Read(path); !Same(got, next) || err != nil {
			t.Errorf("%q became %q, %v", next, got, err)
		}
		if err := Replace(path, next, "newer"); err != nil {
			t.Errorf("after %q: %v", next, err)
		}
		if got, err := Read(path + ".bak2"); !Same(got, next) || err != nil {
			t.Errorf("reading the backup of %q: got %q, %v; want the same cookie", next, got, err)
		}
	}
}

func TestReplaceAFileWithAnEmptyLine(t *testing.T) {
	path := cookieIn(t, "old\n")
	had, err := Read(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := Replace(path, had, "new"); err != nil {
		t.Fatal(err)
	}
	if got, err := Read(path); got != "new" || err != nil {
		t.Errorf(`after replacing a file that ends with an empty line, Read = %q, %v; want "new", nil`, got, err)
	}
}

func TestOverwrite(t *testing.T) {
	for _, next := range []string{"brand new\n", "x\n"} {
		path := cookieIn(t, "former")
		if err := overwrite(path, next); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); string(got) != next || err != nil {
			t.Errorf("after overwrite, ReadFile = %q, %v; want %q, nil", got, err, next)
		}
	}
}

// Nodes on one host may replace the same file concurrently. All must succeed, and readers must see either the old
// cookie or the new one. There must be only one backup.
func TestReplaceTogether(t *testing.T) {
	path := cookieIn(t, "old")
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			if err := Replace(path, "old", "new"); err != nil {
				t.Error(err)
			}
		})
		wg.Go(func() {
			if got, err := Read(path); got != "old" && got != "new" || err != nil {
				t.Errorf(`Read during concurrent calls to Replace = %q, %v; want "old" or "new" and no error`, got, err)
			}
		})
	}
	wg.Wait()

	checkCookies(t, path, map[string]string{"cookie": "new", "cookie.bak": "old"})
}
