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

// A Socket is a Unix socket listener that survives its file being moved. If the file is deleted, [Socket.Renew]
// recreates it.
type Socket struct {
	listener atomic.Pointer[net.UnixListener] // swapped by Renew, possibly during Accept

	mu     sync.Mutex
	path   string
	file   fs.FileInfo // distinguishes our file from another at the same path
	closed bool
}

// Listen creates an owner-only socket at path, replacing any file that a dead process left behind.
//
// It binds directly to path rather than renaming a temporary socket into place. /proc/net/unix would still list the old
// name, so systemd-tmpfiles would consider the socket unused and eventually delete it.
func Listen(path string) (*Socket, error) {
	s := &Socket{}
	if err := s.listen(path); err != nil {
		return nil, err
	}
	return s, nil
}

// listen swaps in a new listener bound to path. s.mu must be held once s is shared.
func (s *Socket) listen(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// On Linux, fchmod before bind makes the file private from the start. Elsewhere, the directory's permissions cover
	// the gap until Chmod.
	restrict := func(fd uintptr) { _ = syscall.Fchmod(int(fd), 0o600) }
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error { return c.Control(restrict) }}
	l, err := config.Listen(context.Background(), "unix", path)
	if err != nil {
		return err
	}
	chmodErr := os.Chmod(path, 0o600)
	file, statErr := os.Lstat(path)
	if err := errors.Join(chmodErr, statErr); err != nil {
		l.Close() // also unlinks the file
		return err
	}
	next := l.(*net.UnixListener)
	next.SetUnlinkOnClose(false) // by then, path may belong to another socket
	s.path = path
	s.file = file
	if old := s.listener.Swap(next); old != nil {
		old.Close()
	}
	return nil
}

// Renew rebinds the socket at path unless its file is already there, and reports whether it did. Any other file at path
// is replaced. Existing connections stay open.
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

func (s *Socket) hasFileAt(path string) bool {
	file, err := os.Lstat(path)
	return err == nil && os.SameFile(file, s.file)
}

// Accept implements [net.Listener].
func (s *Socket) Accept() (net.Conn, error) {
	for {
		l := s.listener.Load()
		c, err := l.Accept()
		if err == nil || s.listener.Load() == l { // retry only if Renew replaced l
			return c, err
		}
	}
}

// Addr implements [net.Listener].
func (s *Socket) Addr() net.Addr { return s.listener.Load().Addr() }

// Close stops listening and removes the socket file, unless another has taken its place.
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
