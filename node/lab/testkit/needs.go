package testkit

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"
)

// Needs skips a test that this system cannot run. err is the result of trying the very thing that the test needs: a user
// ID or the name of the system only suggests what is allowed. With PARKING_TEST_NO_SKIP=1, the test fails instead.
func Needs(t testing.TB, what string, err error) {
	t.Helper()
	switch {
	case err == nil:
	case os.Getenv("PARKING_TEST_NO_SKIP") == "1":
		t.Fatalf("the test needs %s, and PARKING_TEST_NO_SKIP forbids a skip: %v", what, err)
	default:
		t.Skipf("the test needs %s: %v", what, err)
	}
}

// NeedsCommand runs a command, and passes its result to [Needs].
func NeedsCommand(t testing.TB, what string, c *exec.Cmd) {
	t.Helper()
	if out, err := c.CombinedOutput(); err != nil {
		Needs(t, what, fmt.Errorf("%s: %w %s", c, err, bytes.TrimSpace(out)))
	}
}

// NeedsProgram runs a program, passes its result to [Needs], and returns its path. To find it in PATH is not enough: the
// git of macOS may be a stub, and the ps of BusyBox lacks flags.
func NeedsProgram(t testing.TB, name string, args ...string) (path string) {
	t.Helper()
	c := exec.Command(name, args...)
	NeedsCommand(t, name, c)
	return c.Path
}

// NeedsAddresses listens at each IP address, connects to it, and passes the result to [Needs]. macOS has only one IPv4
// address on its loopback interface, and many containers have no IPv6.
func NeedsAddresses(t testing.TB, ips ...string) {
	t.Helper()
	for _, ip := range ips {
		Needs(t, "the address "+ip, tryAddress(ip))
	}
}

func tryAddress(ip string) error {
	l, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	if err != nil {
		return err
	}
	defer l.Close()
	conn, err := net.DialTimeout("tcp", l.Addr().String(), Patience)
	if err != nil {
		return err
	}
	return conn.Close()
}

// GiveAway gives a file to another user and group, and passes the result to [Needs]. Even root may lack this right, as in
// a rootless container.
func GiveAway(t testing.TB, path string, uid, gid int) {
	t.Helper()
	Needs(t, "the right to give a file away", os.Lchown(path, uid, gid))
}
