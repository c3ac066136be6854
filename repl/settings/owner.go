package settings

import (
	"os"
	"path/filepath"
	"syscall"
)

// InheritOwner chowns path to match its directory when running as root. sudo may preserve $HOME, which would otherwise
// leave root-owned files there.
func InheritOwner(path string) {
	if os.Geteuid() != 0 {
		return
	}
	var dir syscall.Stat_t
	if err := syscall.Stat(filepath.Dir(path), &dir); err == nil {
		_ = os.Lchown(path, int(dir.Uid), int(dir.Gid)) // best effort: some file systems have no owners
	}
}

// MakeUserDir is [os.MkdirAll] with mode 0700, applying [InheritOwner] to each directory it creates.
func MakeUserDir(dir string) error {
	if _, err := os.Lstat(dir); os.IsNotExist(err) {
		if err := MakeUserDir(filepath.Dir(dir)); err == nil {
			defer InheritOwner(dir)
		}
	}
	return os.MkdirAll(dir, 0o700)
}
