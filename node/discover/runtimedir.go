package discover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"parking/node/disk/mapped"
)

// ErrRuntimeDir means that this node cannot use the directory through which the nodes of one host find each other. Such
// errors say what to do.
var ErrRuntimeDir = errors.New("discover: unusable runtime directory")

// RuntimeDir returns the absolute path of the directory in which the nodes of this host find each other:
//   - override, if it is not empty;
//   - otherwise the directory "parking" in xdg, the value of XDG_RUNTIME_DIR, if this user owns xdg and
//     can write to it. After su and in WSL the variable may name a directory that is missing or not this user's;
//   - otherwise a directory of this user in /tmp.
//
// The directory need not exist yet, because [ReserveName] creates it. If the directory exists but cannot be used,
// RuntimeDir returns an error. The directory in /tmp must be private. For any other, see [Protect].
func RuntimeDir(override, xdg string) (string, error) {
	dir := defaultDir()
	switch {
	case override != "":
		abs, err := filepath.Abs(override)
		if err != nil {
			return "", runtimeDirError(err)
		}
		dir = abs
	case isUsableXDG(xdg):
		dir = filepath.Join(xdg, "parking")
	}
	if err := checkDir(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", runtimeDirError(err)
	}
	return dir, nil
}

// makeDir creates the runtime directory if it is missing, and checks that it can be used.
func makeDir(dir string) error {
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		err = checkDir(dir)
	}
	if err == nil {
		err = reserveSubdirs(dir)
	}
	return runtimeDirError(err)
}

// checkDir returns an error if dir cannot be used as a runtime directory.
func checkDir(dir string) error {
	if dir == defaultDir() {
		if err := checkPrivate(dir); err != nil {
			return err
		}
	}
	err := mapped.Access(dir+"/.", unix.R_OK|unix.W_OK|unix.X_OK) // with the suffix, the call fails if dir is a file
	if err != nil {
		return fmt.Errorf("%s cannot be used: %w", dir, err)
	}
	return nil
}

// defaultDir returns the default runtime directory. It is in /tmp because $TMPDIR may differ between the
// terminals of a user, and is too long for the path of a socket on macOS.
func defaultDir() string { return "/tmp/parking-" + strconv.Itoa(os.Getuid()) }

// checkPrivate returns an error if dir does not belong to this user, or if another user can read it. In /tmp
// another user may have created a directory with the same name.
func checkPrivate(dir string) error {
	info, err := os.Lstat(dir)
	switch {
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory", dir)
	case ownerID(info) != os.Getuid():
		return fmt.Errorf("%s belongs to another user", dir)
	case info.Mode().Perm()&0o077 != 0:
		return fmt.Errorf("%s is open to others (mode %04o, not 0700)", dir, info.Mode().Perm())
	}
	return nil
}

// isUsableXDG reports whether this user owns the directory xdg and can use it.
func isUsableXDG(xdg string) bool {
	info, err := os.Stat(xdg)
	if err != nil || !filepath.IsAbs(xdg) {
		return false
	}
	return ownerID(info) == os.Getuid() && checkDir(xdg) == nil
}

// runtimeDirError wraps err in [ErrRuntimeDir], with advice for the user. It returns nil for nil.
func runtimeDirError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w; set PARKING_RUNTIME_DIR to a short path of a local directory of your own", ErrRuntimeDir, err)
}

var (
	errLocked   = errors.New("locked by another process")
	errReplaced = errors.New("replaced by another file")
)

const (
	// lockTimeout limits the wait for the lock of the directory. Nodes hold the lock only for an instant. So if the
	// lock is not free after this time, a debugger, "docker pause" or Ctrl-Z has stopped the process that holds it.
	lockTimeout  = time.Second
	lockInterval = 200 * time.Microsecond // between two attempts to lock
)

// WithLock runs f while it holds the lock of dir. If it does not get the lock within a second, it runs f without the
// lock, because one stopped process must not stop all others. This is safe for the files of nodes: a process changes
// them only while it also holds the lock of the node's name. One error is possible without the lock of dir: if [List]
// and [ReserveName] check a free name at the same instant, ReserveName may report that it is taken.
func WithLock(dir string, f func() error) error {
	lock, err := tryLock(dir, os.O_RDONLY, fs.ModeDir)
	for deadline := time.Now().Add(lockTimeout); errors.Is(err, errLocked) && time.Now().Before(deadline); {
		time.Sleep(lockInterval)
		lock, err = tryLock(dir, os.O_RDONLY, fs.ModeDir)
	}
	if err == nil {
		defer unlock(lock)
	}
	return f()
}

// tryLock opens the file at path, which must have the type kind, and locks it without waiting. The error is
// errLocked if another process has the lock. It wraps fs.ErrNotExist if the file is missing.
func tryLock(path string, flag int, kind fs.FileMode) (*os.File, error) {
	flag |= syscall.O_NONBLOCK // opening a pipe would otherwise block
	if kind != fs.ModeDir {
		flag |= syscall.O_NOFOLLOW
	}
	for {
		f, err := os.OpenFile(path, flag, 0o600)
		if err != nil {
			return nil, err
		}
		info, err := f.Stat()
		if err == nil && info.Mode().Type() != kind {
			err = fmt.Errorf("%s is in the way (a file of another kind, %v)", path, info.Mode())
		}
		if err == nil {
			err = lockOpenFile(f, path)
		}
		if err == nil {
			return f, nil
		}
		f.Close()
		if !errors.Is(err, errReplaced) {
			return nil, err
		}
	}
}

// lockOpenFile locks f, which was opened at path, without waiting. The error is errReplaced if another file is at path
// now. Other processes would lock that file, so a lock of f would not keep them out.
func lockOpenFile(f *os.File, path string) error {
	err := mapped.Flock(f, syscall.LOCK_EX|syscall.LOCK_NB)
	switch {
	case errors.Is(err, syscall.EWOULDBLOCK):
		return errLocked
	case err != nil:
		return fmt.Errorf("cannot lock %s: %w", path, err)
	case !isFileAt(f, path):
		return errReplaced
	}
	return nil
}

// isFileAt reports whether f is the file that is at path now.
func isFileAt(f *os.File, path string) bool {
	opened, err := f.Stat()
	if err != nil {
		return false
	}
	found, err := os.Stat(path)
	return err == nil && os.SameFile(opened, found)
}

// unlock releases a lock and closes its file. Closing the file is not enough: if another goroutine starts a process at
// this moment, the process has a copy of the file descriptor, which would keep the lock.
func unlock(f *os.File) {
	_ = mapped.Flock(f, syscall.LOCK_UN)
	f.Close()
}
