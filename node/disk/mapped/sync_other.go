//go:build unix && !linux

package mapped

import "golang.org/x/sys/unix"

// Sync blocks until all earlier writes are on the disk. It may run at the same time as Room and as writes to the memory.
func (m *File) Sync() error {
	if err := Retry(func() error { return unix.Msync(m.bytes, unix.MS_SYNC) }); err != nil {
		return err
	}
	return m.file.Sync() // on macOS, only this call makes the disk empty its own cache
}
