package rundir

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

// ErrRuntimeDir is wrapped by errors that mean the runtime directory is unusable. Their text tells the user what to do.
var ErrRuntimeDir = errors.New("rundir: unusable runtime directory")

// RuntimeDir returns the absolute path of the directory where this host's nodes register. It uses the first that applies:
//   - override, if it is not empty.
//   - The subdirectory "parking" of xdg, the value of XDG_RUNTIME_DIR, if the current user owns xdg and can write to
//     it. After su, or under WSL, the variable may point to a directory that is missing or belongs to someone else.
//   - A per-user directory in /tmp.
//
// The directory need not exist, since [ReserveName] creates it, but it is an error if it exists and is unusable. The
// one in /tmp must also be private. For the others, see [Protect].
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

// checkDir verifies that dir is a directory with full access for this user, and that it is private if it is the default.
func checkDir(dir string) error {
	if dir == defaultDir() {
		if err := checkPrivate(dir); err != nil {
			return err
		}
	}
	err := mapped.Access(dir+"/.", unix.R_OK|unix.W_OK|unix.X_OK) // "/." makes this fail for a regular file
	if err != nil {
		return fmt.Errorf("%s cannot be used: %w", dir, err)
	}
	return nil
}

// defaultDir ignores $TMPDIR, which can differ between a user's terminals and is too long for a socket path on macOS.
func defaultDir() string { return "/tmp/parking-" + strconv.Itoa(os.Getuid()) }

// checkPrivate verifies that dir belongs to the current user and is inaccessible to others. Anyone can create a
// directory in /tmp, so the name alone proves nothing.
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

func isUsableXDG(xdg string) bool {
	info, err := os.Stat(xdg)
	if err != nil || !filepath.IsAbs(xdg) {
		return false
	}
	return ownerID(info) == os.Getuid() && checkDir(xdg) == nil
}

// runtimeDirError wraps err with [ErrRuntimeDir] and advice for the user. It returns nil if err is nil.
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
	// lockTimeout limits the wait for the directory lock. Nodes hold it only briefly, so a longer wait suggests that
	// the holder has been suspended by a debugger, "docker pause" or Ctrl-Z.
	lockTimeout  = time.Second
	lockInterval = 200 * time.Microsecond // polling interval
)

// WithLock calls f while holding an flock on dir. If dir can't be locked, or stays locked for a second, it calls f
// anyway, so that one suspended process doesn't block all the others.
//
// A node's files are still safe in that case, because changing them also requires the node's own lock file. But
// while [List] is probing a stale lock file, it looks held to other processes: [ReserveName] may report a free name as
// taken, and another List may report a dead node as live.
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

// tryLock opens path, checks that its file type is kind (0 for a regular file), and takes an exclusive flock without
// blocking. It returns errLocked if the lock is held, or an error matching fs.ErrNotExist if the file is missing.
func tryLock(path string, flag int, kind fs.FileMode) (*os.File, error) {
	flag |= syscall.O_NONBLOCK // opening a FIFO would otherwise block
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

// lockOpenFile flocks f without blocking. It returns errReplaced if path no longer refers to f, because other processes
// would then lock a different file and the lock would exclude nobody.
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

// isFileAt reports whether path still refers to the open file f.
func isFileAt(f *os.File, path string) bool {
	opened, err := f.Stat()
	if err != nil {
		return false
	}
	found, err := os.Stat(path)
	return err == nil && os.SameFile(opened, found)
}

// unlock releases the flock on f and closes it. Closing alone isn't enough, because a child process that another
// goroutine has just forked shares the descriptor and would keep the lock alive.
func unlock(f *os.File) {
	_ = mapped.Flock(f, syscall.LOCK_UN)
	f.Close()
}
