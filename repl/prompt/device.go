package prompt

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// openPollable opens the first of the devices that supports deadlines. If some can be opened but none can be polled,
// the error wraps [os.ErrNoDeadline].
func openPollable(devices ...string) (*os.File, error) {
	var failure error
	for _, name := range devices {
		// Open the device afresh. Setting O_NONBLOCK on stdin would affect the shell, which shares its file description.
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

// deviceName returns the path of terminal f, like ttyname(3). It returns "" if there is no device file, as when a
// container uses its host's terminal.
func deviceName(f *os.File) string {
	var file, device unix.Stat_t
	if unix.Fstat(int(f.Fd()), &file) != nil {
		return ""
	}
	for _, pattern := range []string{"/dev/pts/*", "/dev/tty?*"} {
		names, _ := filepath.Glob(pattern) // fails only on a malformed pattern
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
