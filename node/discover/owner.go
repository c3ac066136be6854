package discover

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// HistoryDir is the directory of the nodes' histories, within the runtime directory.
const HistoryDir = "history"

var subdirs = []string{HistoryDir, notesDir}

// othersWrite has the permissions with which other users can change a directory.
const othersWrite = 0o022

// Protect takes the right to write to dir from other users, if this user owns dir and they could replace its files. It
// returns the permissions that it has removed. The caller must tell the user, because others may work in dir.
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
		return 0 // after a failure, IsExposed is true
	}
	return removed
}

// reserveSubdirs creates the subdirectories before another user does, in a directory that stays open, such as /tmp or an
// emptyDir of Kubernetes. The files themselves are private, and they stay where nodes of earlier versions look for them.
func reserveSubdirs(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	isShared := info.Mode()&othersWrite != 0
	for _, name := range subdirs {
		path := filepath.Join(dir, name)
		if isShared {
			_ = os.Mkdir(path, 0o700) // it may exist
		}
		sub, err := os.Lstat(path)
		if err != nil || !isForeign(sub) {
			continue
		}
		// The nodes of another user may share dir, but they create no links and no open directories.
		if !sub.IsDir() || sub.Mode()&othersWrite != 0 {
			return fmt.Errorf("%s belongs to another user", path)
		}
	}
	return nil
}

// IsExposed reports whether a user other than root can remove or replace files in dir. [Protect] prevents that in a
// directory of this user, but cannot change the directory of another one.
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

// checkOwner refuses a file that another user has put into the runtime directory. Only root uses such files, because it may
// attach to the nodes of all users.
func checkOwner(path string, info fs.FileInfo) error {
	if os.Getuid() != 0 && isForeign(info) {
		return fmt.Errorf("%s belongs to another user", path)
	}
	return nil
}

// hasSameOwner reports whether two files belong to one user. It is true if one of them is missing.
func hasSameOwner(a, b string) bool {
	first, errFirst := os.Lstat(a)
	second, errSecond := os.Lstat(b)
	return errFirst != nil || errSecond != nil || ownerID(first) == ownerID(second)
}

// isForeign reports whether a file belongs neither to this user nor to root.
func isForeign(info fs.FileInfo) bool { return ownerID(info) != os.Getuid() && ownerID(info) != 0 }

// ownerID returns the user ID of a file's owner.
func ownerID(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
