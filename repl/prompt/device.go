package prompt

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// openPollable opens the first device that the operating system can poll, so that a deadline can end
// a read. It returns os.ErrNoDeadline if the system can open a device but not poll it.
func openPollable(devices ...string) (*os.File, error) {
	var failure error
	for _, name := range devices {
		// Do not use standard input instead: O_NONBLOCK would also affect the shell, which shares that open file.
		file, err := os.OpenFile(name, os.O_RDWR|unix.O_NONBLOCK|unix.O_NOCTTY, 0)
		if err != nil {
			failure = cmp.Or(failure, err)
			continue
		}
		if err := file.SetDeadline(time.Time{}); err != nil {
			failure = fmt.Errorf("%s: %w", name, err)
			file.Close()
			continue
		}
		return file, nil
	}
	return nil, failure
}

// deviceName returns the name of the terminal f. It returns "" if the terminal has no file here, as
// in a container that uses a terminal of its host.
func deviceName(f *os.File) string {
	var file, device unix.Stat_t
	if unix.Fstat(int(f.Fd()), &file) != nil {
		return ""
	}
	for _, pattern := range []string{"/dev/pts/*", "/dev/tty?*"} {
		names, _ := filepath.Glob(pattern) // Glob fails only for a malformed pattern
		for _, name := range names {
			if unix.Stat(name, &device) != nil {
				continue
			}
			isCharDevice := device.Mode&unix.S_IFMT == unix.S_IFCHR
			if isCharDevice && device.Rdev == file.Rdev {
				return name
			}
		}
	}
	return ""
}
