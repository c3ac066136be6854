//go:build unix

package mapped

import (
	"errors"
	"os"
	"syscall"
)

// Retry invokes call until it returns something other than EINTR. CIFS and FUSE return EINTR despite SA_RESTART, and
// the Go runtime sends signals all the time. Package os retries its own calls, except for close, but package syscall
// doesn't.
func Retry(call func() error) error {
	for {
		if err := call(); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

// Flock calls flock(2), retrying on EINTR.
func Flock(f *os.File, how int) error {
	return Retry(func() error { return syscall.Flock(int(f.Fd()), how) })
}

// Access calls access(2), retrying on EINTR.
func Access(path string, mode uint32) error {
	return Retry(func() error { return syscall.Access(path, mode) })
}
