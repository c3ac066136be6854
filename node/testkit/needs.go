package testkit

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"
)

// Needs skips the test if err shows that a prerequisite is missing, or fails it if PARKING_TEST_NO_SKIP=1. Get err by
// trying the actual operation, since the user ID or OS only hints at what is allowed.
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

// NeedsCommand skips the test unless c succeeds; see [Needs].
func NeedsCommand(t testing.TB, what string, c *exec.Cmd) {
	t.Helper()
	if out, err := c.CombinedOutput(); err != nil {
		Needs(t, what, fmt.Errorf("%s: %w %s", c, err, bytes.TrimSpace(out)))
	}
}

// NeedsProgram returns a program's path, or skips the test unless it runs successfully with args. A PATH lookup isn't
// enough: macOS's git may be a stub, and BusyBox's ps is missing flags.
func NeedsProgram(t testing.TB, name string, args ...string) (path string) {
	t.Helper()
	c := exec.Command(name, args...)
	NeedsCommand(t, name, c)
	return c.Path
}

// NeedsAddresses skips the test unless it can listen on and connect to each IP address. macOS has only one IPv4 loopback
// address, and many containers have no IPv6.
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

// GiveAway chowns a file, or skips the test if it can't. Even root may not be allowed to, as in a rootless container.
func GiveAway(t testing.TB, path string, uid, gid int) {
	t.Helper()
	Needs(t, "the right to give a file away", os.Lchown(path, uid, gid))
}
