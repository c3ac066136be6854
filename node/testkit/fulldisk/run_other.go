//go:build !linux

package fulldisk

import (
	"os"
	"testing"
)

// Run skips the test, because only Linux lets every user mount a disk.
func Run(t *testing.T, _ int, _ func(*Disk)) { t.Skip("this test needs Linux") }

// RunOnBtrfs skips the test, because only Linux has btrfs.
func RunOnBtrfs(t *testing.T, _ func(*Disk)) { t.Skip("this test needs Linux") }

// Inject skips the test, because only Linux has strace.
func Inject(t *testing.T, _ Fault, _ func(string)) { t.Skip("this test needs Linux") }

func syncDisk(*os.File) {}

func failSyscall(*testing.T, Syscall) {}
