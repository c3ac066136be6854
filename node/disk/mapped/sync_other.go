//go:build unix && !linux

package mapped

import "golang.org/x/sys/unix"

// Sync makes all earlier writes durable. It may be called concurrently with Room and with writes to the mapping.
func (m *File) Sync() error {
	if err := Retry(func() error { return unix.Msync(m.bytes, unix.MS_SYNC) }); err != nil {
		return err
	}
	return m.file.Sync() // on macOS, msync alone doesn't flush the drive's cache
}
