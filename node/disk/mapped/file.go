//go:build unix

// Package mapped maps files into memory. A write to this memory needs no system call, and the operating system keeps
// the written bytes even if the process dies. The package also has the other system calls on files that package os
// lacks.
package mapped

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"
)

// GrowthSize is the number of bytes by which a file grows. After [File.Room], the size of a file is a multiple of it.
const GrowthSize = 1 << 20

// ErrAlmostFull says that a file cannot grow, because the disk would have less than File.Spare bytes free.
var ErrAlmostFull = errors.New("the disk is almost full")

// zeros is one page of memory. After a large write, Linux caches the file in large blocks, and a sync stores each
// changed block as a whole. So Room writes one page at a time, which keeps later syncs fast.
var zeros [4096]byte

// A File is a file that is mapped into memory. It is not safe for concurrent use.
type File struct {
	Spare uint64 // the number of bytes that Room leaves free on the disk

	file  *os.File
	size  int // the size of the file
	bytes []byte
}

// Map maps the first capacity bytes of f. The file may be shorter than that. Map takes ownership of f, even if it
// returns an error.
func Map(f *os.File, capacity int) (*File, error) {
	info, err := f.Stat()
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	var bytes []byte
	err = Retry(func() (err error) {
		bytes, err = syscall.Mmap(int(f.Fd()), 0, capacity, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
		return err
	})
	if err != nil {
		_ = f.Close()
		return nil, &os.PathError{Op: "map", Path: f.Name(), Err: mapCause(err)}
	}
	return &File{file: f, size: int(info.Size()), bytes: bytes}, nil
}

// mapCause explains an error of mmap, whose own text misleads: "no such device", or "permission denied" for a file that
// is open for writing.
func mapCause(err error) error {
	refusals := []error{syscall.ENODEV, syscall.EINVAL, syscall.EACCES, syscall.EPERM, errors.ErrUnsupported}
	switch {
	case slices.ContainsFunc(refusals, func(e error) bool { return errors.Is(err, e) }):
		return fmt.Errorf("%w (mmap: %w)", ErrRefused, err)
	case errors.Is(err, syscall.ENOMEM):
		return fmt.Errorf("%w (mmap: %w)", ErrNoAddressSpace, err)
	}
	return err
}

// Room makes the first n bytes writable. It reserves space on the disk by writing zeros to the file, and returns an
// error if the disk is full. Without the reserved space, a write to the memory would fault on a full disk.
func (m *File) Room(n int) error {
	for m.size < n || m.size%GrowthSize != 0 { // an earlier process may have died while the file grew
		if m.Spare > 0 && m.isAlmostFull() {
			return ErrAlmostFull
		}
		next := m.size - m.size%GrowthSize + GrowthSize
		for offset := m.size; offset < next; offset += len(zeros) {
			if _, err := m.file.WriteAt(zeros[:min(len(zeros), next-offset)], int64(offset)); err != nil {
				_ = m.file.Truncate(int64(m.size))
				return err
			}
		}
		m.size = next
	}
	return nil
}

// isAlmostFull reports whether growing would leave less than Spare bytes free. Some file systems report no size, for
// example with FUSE. There, only a write can tell.
func (m *File) isAlmostFull() bool {
	var disk syscall.Statfs_t
	err := Retry(func() error { return syscall.Fstatfs(int(m.file.Fd()), &disk) })
	return err == nil && disk.Blocks > 0 && disk.Bavail*uint64(disk.Bsize) < m.Spare+GrowthSize
}

// WriteAt implements io.WriterAt. It needs a system call only if the file must grow, if b ends beyond the mapped part, or
// after a fault.
func (m *File) WriteAt(b []byte, offset int64) (int, error) {
	end := int(offset) + len(b)
	if err := m.Room(end); err != nil {
		return 0, err
	}
	if end <= len(m.bytes) {
		copied := Guard(func() { copy(m.bytes[offset:], b) })
		if copied {
			return len(b), nil
		}
	}
	return m.WriteDirectly(b, offset) // a fault does not tell its cause, but a system call does
}

// WriteDirectly is like WriteAt, but always uses system calls.
func (m *File) WriteDirectly(b []byte, offset int64) (int, error) {
	if err := m.Room(int(offset) + len(b)); err != nil {
		return 0, err
	}
	// In a shortened file, the write would hide a loss. Stat would tell the size, too, but would slow the next sync.
	switch size, err := m.file.Seek(0, io.SeekEnd); {
	case err != nil:
		return 0, err
	case size < int64(m.size):
		return 0, fmt.Errorf("%w, because another program has shortened the file", syscall.EIO)
	}
	return m.file.WriteAt(b, offset)
}

// Bytes returns the memory of the file, which is valid until Close. Use it only within [Guard].
func (m *File) Bytes() []byte { return m.bytes }

// Close frees the memory, and closes the file.
func (m *File) Close() error { return errors.Join(syscall.Munmap(m.bytes), m.file.Close()) }
