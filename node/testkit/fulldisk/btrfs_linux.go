package fulldisk

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"parking/node/testkit"
)

// btrfsSize is a little more than the smallest size that mkfs.btrfs accepts.
const btrfsSize = 128 << 20

// RunOnBtrfs is like [Run], but uses btrfs, where copy-on-write makes even overwrites fail on a full disk. It skips the
// test unless root privileges, mkfs.btrfs and loop devices are available.
func RunOnBtrfs(t *testing.T, test func(*Disk)) {
	t.Helper()
	if os.Getenv(testEnv) != t.Name() {
		cmd := testCommand(t)
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // the mount disappears when the child exits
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

// syncDisk syncs the whole file system that contains f.
func syncDisk(f *os.File) { _ = unix.Syncfs(int(f.Fd())) }
