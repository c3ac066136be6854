//go:build unix

// Package mapped writes to files through shared memory mappings. Such a write needs no system call, yet survives a
// process crash because it goes straight to the page cache. Start with [File], in file.go.
//
// The package also wraps a few system calls that package os doesn't provide.
package mapped

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"
)

// GrowthSize is the unit of preallocation in bytes. After a successful [File.Room], the file's size is a multiple of it.
const GrowthSize = 1 << 20

// ErrAlmostFull is returned when growing a file would leave less than [File.Spare] bytes free on the disk.
var ErrAlmostFull = errors.New("the disk is almost full")

// zeros is deliberately only one page long. Linux caches a large write in large blocks and writes each dirty block back
// whole, so preallocating one page at a time keeps later fsyncs fast.
var zeros [4096]byte

// A File is a memory-mapped file that grows on demand. Except for [File.Sync], its methods are not safe for concurrent use.
type File struct {
	Spare uint64 // bytes of disk space that Room must leave free

	file  *os.File
	size  int // length of the file, which may differ from that of the mapping
	bytes []byte
}

// Map maps the first capacity bytes of f, which may be shorter than that. It takes ownership of f even if it fails.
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

// mapCause adds an explanation to mmap errors whose own text is misleading, such as "no such device", or "permission
// denied" for a writable file.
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

// Room preallocates the file so that its first n bytes can be written through the mapping. It writes zeros rather than
// leaving a hole, so that a full disk causes an error here instead of a fault later.
func (m *File) Room(n int) error {
	for m.size < n || m.size%GrowthSize != 0 { // a previous process may have crashed while growing the file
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

// isAlmostFull reports whether growing the file would leave less than Spare bytes free. It returns false if the file
// system doesn't report its size, as can happen with FUSE.
func (m *File) isAlmostFull() bool {
	var disk syscall.Statfs_t
	err := Retry(func() error { return syscall.Fstatfs(int(m.file.Fd()), &disk) })
	return err == nil && disk.Blocks > 0 && disk.Bavail*uint64(disk.Bsize) < m.Spare+GrowthSize
}

// WriteAt implements [io.WriterAt] by copying b into the mapping. It makes system calls only if the file has to grow,
// the write extends past the mapping, or the copy faults.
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
	return m.WriteDirectly(b, offset) // unlike a fault, a failed system call reports the cause
}

// WriteDirectly is like [File.WriteAt], but bypasses the mapping and always uses system calls.
func (m *File) WriteDirectly(b []byte, offset int64) (int, error) {
	if err := m.Room(int(offset) + len(b)); err != nil {
		return 0, err
	}
	// If the file was truncated, writing would extend it again and hide the loss. Use Seek to get the size, because
	// Stat would slow down the next fsync.
	switch size, err := m.file.Seek(0, io.SeekEnd); {
	case err != nil:
		return 0, err
	case size < int64(m.size):
		return 0, fmt.Errorf("%w, because another program has shortened the file", syscall.EIO)
	}
	return m.file.WriteAt(b, offset)
}

// Bytes returns the mapping, which is valid until Close. Access it only inside [Guard].
func (m *File) Bytes() []byte { return m.bytes }

// Close unmaps and closes the file without syncing it.
func (m *File) Close() error { return errors.Join(syscall.Munmap(m.bytes), m.file.Close()) }
