package settings

import (
	"os"
	"path/filepath"
	"syscall"
)

// InheritOwner gives a file that root has created to the owner of its directory, because sudo may keep the user's HOME.
func InheritOwner(path string) {
	if os.Geteuid() != 0 {
		return
	}
	var dir syscall.Stat_t
	if err := syscall.Stat(filepath.Dir(path), &dir); err == nil {
		_ = os.Lchown(path, int(dir.Uid), int(dir.Gid)) // some file systems have no owners
	}
}

// MakeUserDir creates a private directory and its missing parents, and calls InheritOwner for each.
func MakeUserDir(dir string) error {
	if _, err := os.Lstat(dir); os.IsNotExist(err) {
		if err := MakeUserDir(filepath.Dir(dir)); err == nil {
			defer InheritOwner(dir)
		}
	}
	return os.MkdirAll(dir, 0o700)
}
