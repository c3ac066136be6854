package safefile

import (
	"errors"
	"os"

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

// copyACL gives f the access control list of the file at path. If that has none, f loses the one it may have inherited from
// its directory. Copying only the mode could add readers, since the group's bits double as the limit for every entry of a list.
func copyACL(f *os.File, path string) error {
	const attribute, maxSize = "system.posix_acl_access", 64 << 10
	acl := make([]byte, maxSize)
	n, err := unix.Getxattr(path, attribute, acl)
	if err == nil {
		return unix.Fsetxattr(int(f.Fd()), attribute, acl[:n], 0)
	}
	_ = unix.Fremovexattr(int(f.Fd()), attribute)
	return nil
}
