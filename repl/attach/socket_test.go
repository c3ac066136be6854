package attach

import (
	"bufio"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"parking/node/testkit"
)

// listedByKernel reports whether path is in /proc/net/unix. Unlisted sockets get deleted by systemd-tmpfiles.
func listedByKernel(t *testing.T, path string) bool {
	t.Helper()
	f, err := os.Open("/proc/net/unix")
	testkit.Needs(t, "the kernel's list of sockets", err)
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if strings.HasSuffix(lines.Text(), " "+path) {
			return true
		}
	}
	return false
}

func TestListenBindsAtTheFinalPath(t *testing.T) {
	path := filepath.Join(testkit.ShortDir(t), "larry.sock")
	s, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if runtime.GOOS == "linux" && !listedByKernel(t, path) {
		t.Errorf("/proc/net/unix does not list %s", path)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v, want 0600", info.Mode(), err)
	}
}

// Existing connections must survive the socket file's removal, and new ones must work after Renew.
func TestRenewAfterTheFileWasRemoved(t *testing.T) {
	path := filepath.Join(testkit.ShortDir(t), "larry.sock")
	s, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	accepted := make(chan net.Conn)
	ended := make(chan error)
	go func() {
		for {
			c, err := s.Accept()
			if err != nil {
				ended <- err
				return
			}
			accepted <- c
		}
	}()
	connect := func() (near, far net.Conn) {
		t.Helper()
		near, err := net.Dial("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { near.Close() })
		far = receive(t, "connection", accepted)
		t.Cleanup(func() { far.Close() })
		return near, far
	}
	near, far := connect()
	if renewed, err := s.Renew(path); renewed || err != nil {
		t.Errorf("renewed in vain: %v, %v", renewed, err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if renewed, err := s.Renew(path); !renewed || err != nil {
		t.Fatalf("not renewed: %v, %v", renewed, err)
	}
	connect()
	if _, err := near.Write([]byte{7}); err != nil {
		t.Error(err)
	}
	if n, err := far.Read(make([]byte, 1)); n != 1 || err != nil {
		t.Errorf("the old connection brings %d bytes, %v", n, err)
	}

	// A node renames its socket file when the cookie changes. The listener must keep accepting connections, and Close
	// must remove the renamed file.
	moved := filepath.Join(filepath.Dir(path), "moved.sock")
	if err := os.Rename(path, moved); err != nil {
		t.Fatal(err)
	}
	if renewed, err := s.Renew(moved); renewed || err != nil {
		t.Errorf("renewed where it was moved: %v, %v", renewed, err)
	}
	path = moved
	connect()
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if err := receive(t, "end of Accept", ended); !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept ended with %v", err)
	}
	if _, err := os.Stat(moved); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the file is still there: %v", err)
	}
	if renewed, err := s.Renew(moved); renewed || err != nil {
		t.Errorf("renewed after Close: %v, %v", renewed, err)
	}
}
