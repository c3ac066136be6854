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

// mappedSize is the size of the part of a segment that is mapped into memory. A write beyond this part needs a system
// call.
const mappedSize = 1 << 30

// lockFile is an empty file that a Dir locks in addition to its directory. Earlier releases lock only the directory, but
// NFS does not send such a lock to the server. No file with content would do, because locks on CIFS forbid reads.
const lockFile = "lock"

// A Dir is an FS in a directory of this computer. Only one process at a time can have it open.
type Dir struct {
	path string
	dir  *os.File                // locked
	lock atomic.Pointer[os.File] // lockFile, locked; nil until the first change if the directory lacks this file
	info fs.FileInfo             // identifies the directory
}

// OpenDir creates a directory if necessary, and locks it until the caller calls Close, or until the process ends.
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
		return nil, fmt.Errorf("another process uses %s; end that process, or give --data another directory", path)
	}
	return nil, explain("lock", path, err)
}

// CheckCreatable returns the error with which OpenDir would fail to create a directory. It creates nothing.
func CheckCreatable(path string) error {
	if _, err := os.Lstat(path); err == nil {
		return nil
	}
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
			continue
		}
		if err := mapped.Access(dir+"/", unix.W_OK); err != nil { // the slash demands a directory
			return explain("create", path, err)
		}
		return nil
	}
}

// lock locks a file or directory without waiting. NFS without a lock service answers ENOLCK, Lustre without the option flock
// ENOSYS, and other file systems EOPNOTSUPP.
func lock(f *os.File) error {
	err := mapped.Flock(f, syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.ENOLCK) || errors.Is(err, errors.ErrUnsupported) {
		return errNoLocks
	}
	return os.NewSyscallError("flock", err)
}

// takeLockFile opens lockFile with additional flags, and locks it.
func (d *Dir) takeLockFile(flags int) error {
	f, err := os.OpenFile(filepath.Join(d.path, lockFile), os.O_RDWR|flags, 0o600) // NFS locks only a file that is open for writing
	if err != nil {
		return err
	}
	// If the file system cannot lock files, the lock on the directory must do.
	if err := lock(f); err != nil && !errors.Is(err, errNoLocks) {
		_ = f.Close()
		return err
	}
	d.lock.Store(f)
	return nil
}

// ensureLockFile creates lockFile unless d holds it. OpenDir does not, because a refused directory must stay unchanged.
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

// makeDir creates a directory and its missing parents, so that their names survive a power cut.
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
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) { // several nodes may create the same parent
		return err
	}
	parent, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer parent.Close()
	return parent.Sync()
}

// Close releases the locks.
func (d *Dir) Close() error {
	if f := d.lock.Load(); f != nil {
		_ = f.Close() // it has no content to lose
	}
	return d.dir.Close()
}

// String implements FS.
func (d *Dir) String() string { return d.path }

func (*Dir) blockSize() int { return mapped.GrowthSize }

// Names implements FS.
func (d *Dir) Names() (names []string, err error) {
	entries, err := os.ReadDir(d.path)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

// Read implements FS.
func (d *Dir) Read(name string) ([]byte, error) { return os.ReadFile(filepath.Join(d.path, name)) }

// Remove implements FS.
func (d *Dir) Remove(name string) error {
	if err := d.ensureLockFile(); err != nil {
		return err
	}
	return os.Remove(filepath.Join(d.path, name))
}

// Open implements FS. It maps segments into memory, because they get many small writes.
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

// A plainFile is a File whose writes are system calls.
type plainFile struct {
	*os.File
	dir *Dir
}

// Check implements File. It does not call Stat for the file, because Linux would then update the file's modification
// time at the next write, which makes the next sync slower.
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

// A mappedFile is a File whose writes are copies to memory.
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
