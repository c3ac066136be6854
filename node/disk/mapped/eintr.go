//go:build unix

package mapped

import (
	"errors"
	"os"
	"syscall"
)

// Retry repeats a system call while a signal interrupts it. CIFS and FUSE return EINTR in spite of SA_RESTART, and the
// Go runtime sends signals all the time. Package os repeats its own calls except close, but package syscall repeats none.
func Retry(call func() error) error {
	for {
		if err := call(); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

// Flock is flock(2), but never returns EINTR.
func Flock(f *os.File, how int) error {
	return Retry(func() error { return syscall.Flock(int(f.Fd()), how) })
}

// Access is access(2), but never returns EINTR.
func Access(path string, mode uint32) error {
	return Retry(func() error { return syscall.Access(path, mode) })
}
