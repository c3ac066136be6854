package settings

import (
	"os"
	"path/filepath"
	"syscall"
)

// InheritOwner gives a file that root has created to the owner of its directory, because sudo may keep the user's HOME.
func InheritOwner(path string) {
	var dir syscall.Stat_t
	if os.Geteuid() == 0 && syscall.Stat(filepath.Dir(path), &dir) == nil {
		_ = os.Lchown(path, int(dir.Uid), int(dir.Gid)) // some file systems have no owners
	}
}

// MakeUserDir creates a private directory and its missing parents, and calls InheritOwner for each.
func MakeUserDir(dir string) error {
	if _, err := os.Lstat(dir); os.IsNotExist(err) && MakeUserDir(filepath.Dir(dir)) == nil {
		defer InheritOwner(dir)
	}
	return os.MkdirAll(dir, 0o700)
}
