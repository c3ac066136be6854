package fulldisk

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"parking/node/lab/testkit"
)

// btrfsSize is a little more than the smallest size that mkfs.btrfs accepts.
const btrfsSize = 128 << 20

// RunOnBtrfs is like [Run], but the disk has a copy-on-write file system: when it is full, a program cannot even
// overwrite its files. The test skips itself without root, mkfs.btrfs or loop devices.
func RunOnBtrfs(t *testing.T, test func(*Disk)) {
	t.Helper()
	if os.Getenv(testEnv) != t.Name() {
		cmd := testCommand(t)
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // the mount ends with the process
		runTest(t, cmd)
		return
	}
	image := filepath.Join(t.TempDir(), "image")
	dir := testkit.ShortDir(t)
	if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, btrfsSize)); err != nil {
		t.Fatal(err)
	}
	testkit.NeedsProgram(t, "mkfs.btrfs", "-q", image)
	testkit.NeedsCommand(t, "the right to mount btrfs", exec.Command("mount", "-o", "loop", image, dir))
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	test(&Disk{dir, t})
}

// syncDisk syncs all files on the disk of f.
func syncDisk(f *os.File) { _ = unix.Syncfs(int(f.Fd())) }
