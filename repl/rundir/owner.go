package rundir

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// HistoryDir is the subdirectory of the runtime directory where nodes record their histories.
const HistoryDir = "history"

var subdirs = []string{HistoryDir, notesDir}

// othersWrite is the mask of the group and world write permissions.
const othersWrite = 0o022

// Protect removes group and world write permission from dir so that other users can't replace its files. It does
// nothing if dir is sticky or belongs to someone else. It returns the permissions that it removed, which the caller
// must report to the user, because other people may be working in dir.
func Protect(dir string) (removed fs.FileMode) {
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() {
		return 0
	}
	isSticky := info.Mode()&fs.ModeSticky != 0
	if ownerID(info) != os.Getuid() || isSticky {
		return 0
	}
	removed = info.Mode() & othersWrite
	if removed == 0 {
		return 0
	}
	if err := os.Chmod(dir, info.Mode()&^removed); err != nil {
		return 0 // IsExposed will report the problem
	}
	return removed
}

// reserveSubdirs creates the subdirectories before another user can, if dir is writable by others, like /tmp or a
// Kubernetes emptyDir. It returns an error if one of them looks planted. The nodes' own files are private, and stay
// directly in dir, where 0.8.0 looks for them.
func reserveSubdirs(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	isShared := info.Mode()&othersWrite != 0
	for _, name := range subdirs {
		path := filepath.Join(dir, name)
		if isShared {
			_ = os.Mkdir(path, 0o700) // it may already exist
		}
		sub, err := os.Lstat(path)
		if err != nil || !isForeign(sub) {
			continue
		}
		// Another user's nodes may share dir, but they never create symlinks or directories that others can write to.
		if !sub.IsDir() || sub.Mode()&othersWrite != 0 {
			return fmt.Errorf("%s belongs to another user", path)
		}
	}
	return nil
}

// IsExposed reports whether another user, apart from root, could delete or replace files in dir. [Protect] can prevent
// that only if the current user owns dir.
func IsExposed(dir string) bool {
	for _, name := range subdirs {
		if sub, err := os.Lstat(filepath.Join(dir, name)); err == nil && isForeign(sub) {
			return true
		}
	}
	info, err := os.Stat(dir)
	if err != nil {
		return false
	}
	othersCanReplace := info.Mode()&othersWrite != 0 && info.Mode()&fs.ModeSticky == 0
	return isForeign(info) || othersCanReplace
}

// checkOwner rejects files that belong to another non-root user. Root accepts all files, since it may attach to
// anyone's nodes.
func checkOwner(path string, info fs.FileInfo) error {
	if os.Getuid() != 0 && isForeign(info) {
		return fmt.Errorf("%s belongs to another user", path)
	}
	return nil
}

// hasSameOwner reports whether a and b belong to the same user. It returns true if either is missing.
func hasSameOwner(a, b string) bool {
	first, errFirst := os.Lstat(a)
	second, errSecond := os.Lstat(b)
	return errFirst != nil || errSecond != nil || ownerID(first) == ownerID(second)
}

// isForeign reports whether a file belongs to someone other than the current user or root.
func isForeign(info fs.FileInfo) bool { return ownerID(info) != os.Getuid() && ownerID(info) != 0 }

func ownerID(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
