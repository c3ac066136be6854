package attach

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
)

// A Socket is a listener for a node's terminals. It still accepts connections after its file has moved to another path.
// If somebody removes the file, Renew creates a new one.
type Socket struct {
	listener atomic.Pointer[net.UnixListener] // Renew can replace it at any time

	mu     sync.Mutex
	path   string
	file   fs.FileInfo // identifies the listener's file
	closed bool
}

// Listen creates a socket at path, which only the owner can open. It first removes the file that a dead process may
// have left there.
//
// Listen does not create the socket at a temporary path and then rename it, because systemd-tmpfiles would delete the
// renamed socket after some time: it looks for the new path in /proc/net/unix, which still lists the temporary one.
func Listen(path string) (*Socket, error) {
	s := &Socket{}
	if err := s.listen(path); err != nil {
		return nil, err
	}
	return s, nil
}

// listen replaces the listener with a new one at path. The caller must hold s.mu, unless s is new.
func (s *Socket) listen(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// On Linux, restrict makes the new file private before it appears. On other systems, the permissions of the directory
	// protect the file until Chmod makes it private.
	restrict := func(fd uintptr) { _ = syscall.Fchmod(int(fd), 0o600) }
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error { return c.Control(restrict) }}
	l, err := config.Listen(context.Background(), "unix", path)
	if err != nil {
		return err
	}
	chmodErr := os.Chmod(path, 0o600)
	file, statErr := os.Lstat(path)
	if err := errors.Join(chmodErr, statErr); err != nil {
		l.Close() // removes the file
		return err
	}
	next := l.(*net.UnixListener)
	next.SetUnlinkOnClose(false) // Close must not remove the file of another socket
	s.path = path
	s.file = file
	if old := s.listener.Swap(next); old != nil {
		old.Close()
	}
	return nil
}

// Renew creates a new socket at path if the file there is missing or belongs to another socket. It reports whether
// it created a socket. Existing connections stay open.
func (s *Socket) Renew(path string) (renewed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return false, nil
	case s.hasFileAt(path):
		s.path = path
		return false, nil
	}
	if err := s.listen(path); err != nil {
		return false, err
	}
	return true, nil
}

// hasFileAt reports whether the listener's file is at path.
func (s *Socket) hasFileAt(path string) bool {
	file, err := os.Lstat(path)
	return err == nil && os.SameFile(file, s.file)
}

// Accept implements net.Listener.
func (s *Socket) Accept() (net.Conn, error) {
	for {
		l := s.listener.Load()
		c, err := l.Accept()
		if err == nil || s.listener.Load() == l { // otherwise Renew has replaced l, so accept from the new listener
			return c, err
		}
	}
}

// Addr implements net.Listener.
func (s *Socket) Addr() net.Addr { return s.listener.Load().Addr() }

// Close closes the listener and removes its file. It does not remove the file of another socket at the same path.
func (s *Socket) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	err := s.listener.Load().Close()
	if s.hasFileAt(s.path) {
		err = errors.Join(err, os.Remove(s.path))
	}
	return err
}
