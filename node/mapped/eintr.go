//go:build unix

package mapped

import (
	"errors"
	"os"
	"syscall"
)

// retry repeats a system call while a signal interrupts it. CIFS and FUSE return EINTR in spite of SA_RESTART, and the
// Go runtime sends signals all the time. Package os repeats its own calls, but package syscall does not.
func retry(call func() error) error {
	for {
		if err := call(); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

// Flock is flock(2), but never returns EINTR.
func Flock(f *os.File, how int) error {
	return retry(func() error { return syscall.Flock(int(f.Fd()), how) })
}

// Access is access(2), but never returns EINTR.
func Access(path string, mode uint32) error {
	return retry(func() error { return syscall.Access(path, mode) })
}
