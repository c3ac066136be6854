package cookie

import (
	"os"
	"os/exec"
	"syscall"
	"testing"

	"parking/node/testkit"
)

// In a container the cookie file may itself be a mount point. Replace can't rename over that, so it must overwrite the
// file in place.
func TestReplaceAMountedFile(t *testing.T) {
	source, path := cookieIn(t, "old"), cookieIn(t, "old")
	alone := &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
	if os.Getuid() != 0 {
		alone.Cloneflags |= syscall.CLONE_NEWUSER
		alone.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
	}
	withMount := func(program string) *exec.Cmd {
		c := exec.Command("/bin/sh", "-c", `mount --make-rprivate / && mount --bind "$1" "$2" && exec "$3"`, "sh", source, path, program)
		c.Env, c.SysProcAttr = append(os.Environ(), "COOKIE_TEST_REPLACE="+path), alone
		return c
	}
	testkit.NeedsCommand(t, "the right to mount a file", withMount("true"))
	if out, err := withMount(os.Args[0]).CombinedOutput(); err != nil {
		t.Fatalf("replacing a bind-mounted cookie file in a child process: got %v, want success; output:\n%s", err, out)
	}
	if got, err := Read(source); got != "new" || err != nil {
		t.Errorf("the mounted file holds %q, %v", got, err)
	}
}
