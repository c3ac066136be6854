//go:build !linux

package repl

// isMountPoint returns false because only Linux's containers mount single files.
func isMountPoint(string, error) bool { return false }
