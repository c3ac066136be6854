//go:build !linux

package safefile

import "os"

// isMountPoint returns false because only Linux's containers mount single files.
func isMountPoint(string, error) bool { return false }

// copyACL does nothing because only Linux's access control lists are supported.
func copyACL(*os.File, string) error { return nil }
