package rundir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"parking/node/testkit"
)

// Locking must fail if the file was removed after being opened, because another process may already hold the lock on
// its replacement.
func TestLockOfRemovedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	early, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer early.Close()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := lockOpenFile(early, path); !errors.Is(err, errReplaced) {
		t.Errorf("locking a removed file: %v", err)
	}
	late, err := tryLock(path, os.O_RDWR|os.O_CREATE, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unlock(late)
	if err := lockOpenFile(early, path); !errors.Is(err, errReplaced) {
		t.Errorf("locking a replaced file: %v", err)
	}
	if _, err := tryLock(path, os.O_RDWR, 0); !errors.Is(err, errLocked) {
		t.Errorf("locking a locked file: %v", err)
	}
}

func TestLockHasOneHolder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	var holder sync.Mutex
	runTogether(8, func(int) {
		for won := 0; won < 200; {
			f, err := tryLock(path, os.O_RDWR|os.O_CREATE, 0)
			if errors.Is(err, errLocked) {
				continue
			}
			if err != nil {
				t.Error(err)
				return
			}
			if !holder.TryLock() {
				t.Error("two goroutines have the lock")
				return
			}
			won++
			holder.Unlock()
			os.Remove(path)
			unlock(f)
		}
	})
}

// tryLock and readFile must neither block on a FIFO nor follow a symlink, and readFile must refuse oversized files.
func TestUnusualFilesAreRefused(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	if err := errors.Join(
		syscall.Mkfifo(at("pipe"), 0o600),
		os.Mkdir(at("dir"), 0o700),
		os.WriteFile(at("file"), nil, 0o600),
		os.WriteFile(at("huge"), make([]byte, maxFileSize+1), 0o600),
		os.Symlink(at("file"), at("link")),
	); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"pipe", "dir", "link", "absent"} {
		if f, err := tryLock(at(name), os.O_RDONLY, 0); err == nil {
			f.Close()
			t.Errorf("locked the %s", name)
		}
	}
	if f, err := tryLock(at("file"), os.O_RDONLY, fs.ModeDir); err == nil {
		f.Close()
		t.Error("locked a file as a directory")
	}
	for _, name := range []string{"pipe", "dir", "link", "absent", "huge"} {
		if data, err := readFile(at(name)); err == nil {
			t.Errorf("read %d bytes of the %s", len(data), name)
		}
	}
}

// A suspended process that holds the directory lock must not prevent other nodes from starting, exiting or finding each
// other.
func TestStoppedProcessHoldsLock(t *testing.T) {
	testkit.NeedsLong(t, "waits for timeouts in real time")
	dir := testkit.ShortDir(t)
	stopped, err := tryLock(dir, os.O_RDONLY, fs.ModeDir)
	if err != nil {
		t.Fatal(err)
	}
	defer unlock(stopped)
	c, err := ReserveName(dir, ID{"larry", "parking", "0123456789abcdef"})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Publish("127.0.0.1:7946", 1); err != nil {
		t.Error(err)
	}
	if live, err := List(dir); err != nil || len(live) != 1 || live[0].Name != "larry" {
		t.Errorf("the live nodes are %v, %v", live, err)
	}
	if err := c.Release(); err != nil {
		t.Error(err)
	}
	if live, err := List(dir); err != nil || len(live) != 0 {
		t.Errorf("after the end, the live nodes are %v, %v", live, err)
	}
}

func TestWithLock(t *testing.T) {
	dir := t.TempDir()
	want := errors.New("the function's error")
	err := WithLock(dir, func() error {
		if _, err := tryLock(dir, os.O_RDONLY, fs.ModeDir); !errors.Is(err, errLocked) {
			t.Errorf("locking the directory a second time: %v", err)
		}
		return want
	})
	if !errors.Is(err, want) {
		t.Errorf("the error is %v", err)
	}
	f, err := tryLock(dir, os.O_RDONLY, fs.ModeDir)
	if err != nil {
		t.Fatal(err)
	}
	unlock(f)
}
