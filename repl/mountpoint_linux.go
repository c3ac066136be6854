package repl

import (
	"errors"

	"golang.org/x/sys/unix"
)

// isMountPoint reports whether something is mounted on path. Before Linux 5.8, the only clue is replaceErr, the error from
// trying to replace it.
func isMountPoint(path string, replaceErr error) bool {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, 0, &stat)
	if err != nil || stat.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT == 0 {
		return errors.Is(replaceErr, unix.EBUSY)
	}
	return stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}
