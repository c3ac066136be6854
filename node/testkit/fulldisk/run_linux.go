package fulldisk

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"parking/node/testkit"
)

// testEnv is the environment variable that marks a re-executed child process. It holds the name of the test to run.
const testEnv = "TEST_ON_FULL_DISK"

// Run calls test with a tmpfs of the given size in bytes. To mount it without root, Run re-executes the test binary in
// a new user namespace, so code before the call runs in both processes. It skips the test if the system forbids this.
func Run(t *testing.T, size int, test func(*Disk)) {
	t.Helper()
	if os.Getenv(testEnv) == t.Name() {
		dir := testkit.ShortDir(t)
		testkit.Needs(t, "the right to mount a disk", unix.Mount("parking", dir, "tmpfs", 0, fmt.Sprint("size=", size)))
		t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
		t.Setenv("TMPDIR", dir) // put temporary files on the disk too, so that leftovers are noticed
		test(&Disk{dir, t})
		return
	}
	cmd := testCommand(t)
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	runTest(t, cmd)
}

// testCommand returns a command that re-executes the test binary to run only t. wrapper is an optional prefix for the
// command line, such as strace and its flags.
func testCommand(t *testing.T, wrapper ...string) *exec.Cmd {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	args := append(wrapper, os.Args[0], "-test.run="+pattern, "-test.v", "-test.timeout=60s")
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), testEnv+"="+t.Name())
	return cmd
}

// runTest runs a command from testCommand, and skips or fails t if the child's test did.
func runTest(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	switch {
	case cmd.Process == nil:
		testkit.Needs(t, "a namespace for its mounts", err)
	case strings.Contains(string(out), "--- SKIP: "+t.Name()):
		t.Skipf("%s", out)
	case err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()):
		t.Errorf("%v\n%s", err, out)
	}
}

// failSyscall installs a seccomp filter that makes s return ENOSPC in all threads. The filter can't be removed.
func failSyscall(t *testing.T, s Syscall) {
	t.Helper()
	call := map[Syscall]uint32{Sync: unix.SYS_FSYNC, SyncData: unix.SYS_FDATASYNC, Close: unix.SYS_CLOSE, Rename: unix.SYS_RENAMEAT}[s]
	program := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: 0}, // load the system call number
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: call, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSPC)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	filter := unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}
	runtime.LockOSThread() // no_new_privs must be set on the thread that installs the filter
	defer runtime.UnlockOSThread()
	err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
	_, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_TSYNC,
		uintptr(unsafe.Pointer(&filter)))
	if errno != 0 {
		err = errno
	}
	testkit.Needs(t, "the right to filter system calls", err)
}
