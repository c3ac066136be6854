package mapped

import "syscall"

// Sync makes all earlier writes durable. It may be called concurrently with Room and with writes to the mapping. It
// uses fdatasync to avoid an extra disk write for the mtime, and retries only on EINTR, never after a real failure.
func (m *File) Sync() error {
	return Retry(func() error { return syscall.Fdatasync(int(m.file.Fd())) })
}
