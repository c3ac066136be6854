package mapped

import "syscall"

// Sync blocks until all earlier writes are on the disk. It may run at the same time as Room and as writes to the
// memory. It does not store the file's modification time, because that would be a second write to the disk.
// It repeats only an interrupted sync, and never one that has failed.
func (m *File) Sync() error {
	return Retry(func() error { return syscall.Fdatasync(int(m.file.Fd())) })
}
