//go:build unix

package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"parking/node/disk/mapped"
)

// mappedSize is how much of each segment is memory-mapped. Writes beyond it fall back to system calls.
const mappedSize = 1 << 30

// lockFile is flocked in addition to the directory itself, because NFS doesn't forward directory locks to the server. It
// has to be a separate, empty file because a lock on CIFS also blocks reads.
const lockFile = "lock"

// A Dir is an [FS] backed by a real directory. It uses flock to keep other processes out.
type Dir struct {
	path string
	dir  *os.File                // holds the flock on the directory
	lock atomic.Pointer[os.File] // holds the flock on lockFile; if that was missing, nil until the first modification
	info fs.FileInfo             // used to detect that path now names a different directory
}

// OpenDir opens and locks the directory at path, creating it if necessary. It fails at once if another process holds
// the lock. The lock lasts until [Dir.Close] or until the process exits, so it can't go stale.
func OpenDir(path string) (*Dir, error) {
	if err := makeDir(path); err != nil {
		return nil, explain("create", path, err)
	}
	dir, err := os.Open(path)
	if err != nil {
		return nil, explain("open", path, err)
	}
	d := &Dir{path: path, dir: dir}
	d.info, err = dir.Stat()
	if err == nil {
		err = lock(dir)
	}
	if err == nil {
		err = d.takeLockFile(0)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return d, nil
	}
	_ = dir.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("%s is already in use by another process; stop that process, or use a different --data directory", path)
	}
	return nil, explain("lock", path, err)
}

// CheckCreatable predicts whether [OpenDir] could create the directory, without creating anything. It returns nil if
// path exists or its nearest existing ancestor is a writable directory.
func CheckCreatable(path string) error {
	if _, err := os.Lstat(path); err == nil {
		return nil
	}
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
			continue
		}
		if err := mapped.Access(dir+"/", unix.W_OK); err != nil { // the trailing slash makes this fail for a regular file
			return explain("create", path, err)
		}
		return nil
	}
}

// lock takes an exclusive flock on f without blocking. It returns errNoLocks if the file system doesn't support flock:
// NFS without a lock daemon reports ENOLCK, Lustre without the flock option ENOSYS, and others EOPNOTSUPP.
func lock(f *os.File) error {
	err := mapped.Flock(f, syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.ENOLCK) || errors.Is(err, errors.ErrUnsupported) {
		return errNoLocks
	}
	return os.NewSyscallError("flock", err)
}

func (d *Dir) takeLockFile(flags int) error {
	f, err := os.OpenFile(filepath.Join(d.path, lockFile), os.O_RDWR|flags, 0o600) // NFS requires write access for an exclusive lock
	if err != nil {
		return err
	}
	// If the file system can't lock files, rely on the directory lock alone.
	if err := lock(f); err != nil && !errors.Is(err, errNoLocks) {
		_ = f.Close()
		return err
	}
	d.lock.Store(f)
	return nil
}

// ensureLockFile creates and locks lockFile unless d already holds it. This is put off until the first modification so
// that a directory that the journal refuses is left untouched.
func (d *Dir) ensureLockFile() error {
	if d.lock.Load() != nil {
		return nil
	}
	err := d.takeLockFile(os.O_CREATE | os.O_EXCL)
	if errors.Is(err, fs.ErrExist) || errors.Is(err, syscall.EWOULDBLOCK) {
		return errInUse
	}
	return err
}

// makeDir is like [os.MkdirAll], but fsyncs the parent of each new directory so that the path survives a power failure.
func makeDir(path string) error {
	switch info, err := os.Stat(path); {
	case err == nil && !info.IsDir():
		return syscall.ENOTDIR
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := makeDir(filepath.Dir(path)); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) { // nodes may race to create a shared parent
		return err
	}
	parent, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer parent.Close()
	return parent.Sync()
}

// Close releases the directory's locks. It doesn't close files returned by Open.
func (d *Dir) Close() error {
	if f := d.lock.Load(); f != nil {
		_ = f.Close() // the file is empty, so nothing can be lost
	}
	return d.dir.Close()
}

// String returns the path that was passed to [OpenDir].
func (d *Dir) String() string { return d.path }

func (*Dir) blockSize() int { return mapped.GrowthSize }

// Names implements [FS].
func (d *Dir) Names() (names []string, err error) {
	entries, err := os.ReadDir(d.path)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// Read implements [FS].
func (d *Dir) Read(name string) ([]byte, error) { return os.ReadFile(filepath.Join(d.path, name)) }

// Remove implements [FS].
func (d *Dir) Remove(name string) error {
	if err := d.ensureLockFile(); err != nil {
		return err
	}
	return os.Remove(filepath.Join(d.path, name))
}

// Open implements [FS]. Segments are memory-mapped, because they receive many small writes.
func (d *Dir) Open(name string) (File, error) {
	if err := d.ensureLockFile(); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(d.path, name), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := d.dir.Sync(); err != nil {
		_ = f.Close()
		return nil, err
	}
	file := plainFile{f, d}
	if !strings.HasSuffix(name, segmentExt) {
		return file, nil
	}
	memory, err := mapped.Map(f, mappedSize)
	if err != nil {
		return nil, err
	}
	return mappedFile{file, memory}, nil
}

type plainFile struct {
	*os.File
	dir *Dir
}

// Check implements [File]. It uses access(2) rather than stat(2) on the file, because after a stat Linux updates the
// mtime on the next write, which slows down the next fsync.
func (f plainFile) Check() error {
	now, err := os.Stat(f.dir.path)
	if err == nil {
		err = mapped.Access(f.Name(), syscall.F_OK)
	}
	isReplaced := err == nil && !os.SameFile(now, f.dir.info)
	if errors.Is(err, fs.ErrNotExist) || isReplaced {
		return errGone
	}
	return err
}

type mappedFile struct {
	plainFile
	memory *mapped.File
}

func (f mappedFile) WriteAt(b []byte, offset int64) (int, error) { return f.memory.WriteAt(b, offset) }
func (f mappedFile) Sync() error                                 { return f.memory.Sync() }
func (f mappedFile) Close() error                                { return f.memory.Close() }

func (f mappedFile) writeDirectly(b []byte, offset int64) (int, error) {
	return f.memory.WriteDirectly(b, offset)
}
