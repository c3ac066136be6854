package rundir

import (
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"parking/node/testkit"
)

const next = "5ffa49192afa42ba" // the new cookie's fingerprint

// After ChangeCookie, the node must be listed under the new fingerprint with a working socket, and its name must be
// free under the old cookie.
func TestChangeCookie(t *testing.T) {
	dir := testkit.ShortDir(t)
	c := reserve(t, dir, id("larry"))
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: c.Socket()})
	if err != nil {
		t.Fatal(err)
	}
	listener.SetUnlinkOnClose(false)
	defer listener.Close()
	if err := c.Publish("127.0.0.1:7946", 1); err != nil {
		t.Fatal(err)
	}
	before := c.Socket()
	if err := c.ChangeCookie(next, []string{home}); err != nil {
		t.Fatal(err)
	}
	all, err := List(dir)
	if err != nil {
		t.Fatalf("after ChangeCookie, List returned %v, want no error", err)
	}
	if len(all) != 1 {
		t.Fatalf("after ChangeCookie, List = %+v, want one entry", all)
	}
	if got := all[0].Fingerprint; got != next {
		t.Fatalf("after ChangeCookie, the entry has Fingerprint = %q, want %q", got, next)
	}
	if got, want := all[0].Retired, []string{home}; !slices.Equal(got, want) {
		t.Fatalf("after ChangeCookie, the entry has Retired = %q, want %q", got, want)
	}
	if got, want := all[0].Addr, "127.0.0.1:7946"; got != want {
		t.Fatalf("after ChangeCookie, the entry has Addr = %q, want %q", got, want)
	}

	conn, err := net.Dial("unix", all[0].Socket)
	if err != nil {
		t.Fatalf("a terminal cannot connect: %v", err)
	}
	conn.Close()
	if all[0].Socket != c.Socket() || c.Socket() == before {
		t.Errorf("the socket moved from %s to %s, and the entry has %s", before, c.Socket(), all[0].Socket)
	}
	other := reserve(t, dir, id("larry"))
	if err := other.Release(); err != nil {
		t.Error(err)
	}
	if _, err := ReserveName(dir, ID{Name: "larry", Cluster: "parking", Fingerprint: next}); !errors.Is(err, ErrNameTaken) {
		t.Errorf("its name under the new cookie: %v", err)
	}
	if err := c.Publish("127.0.0.1:7947", 1); err != nil {
		t.Error(err)
	}
	if all, _ := List(dir); len(all) != 1 || len(all[0].Retired) != 1 {
		t.Errorf("after the second Publish: %+v", all)
	}
	if err := c.ChangeCookie(next, slices.Repeat([]string{home}, maxRetired+3)); err != nil {
		t.Error(err)
	}
	if all, _ := List(dir); len(all) != 1 || len(all[0].Retired) != maxRetired {
		t.Errorf("with many retired cookies: %+v", all)
	}
	if err := c.Release(); err != nil {
		t.Error(err)
	}
	if got := listedNames(t, dir); got != "" {
		t.Errorf("listed: %q", got)
	}
	if again := reserve(t, dir, ID{Name: "larry", Cluster: "parking", Fingerprint: next}); again.Port() != 7947 {
		t.Errorf("the next process has saved port %d", again.Port())
	}
	if err := c.ChangeCookie(home, nil); err == nil {
		t.Error("an ended reservation changed its cookie")
	}
}

// If the name is already taken under the new cookie, ChangeCookie must fail and change nothing.
func TestChangeCookieToTakenName(t *testing.T) {
	dir := testkit.ShortDir(t)
	c := reserve(t, dir, id("larry"))
	if err := c.Publish("127.0.0.1:7946", 1); err != nil {
		t.Fatal(err)
	}
	if err := c.ChangeCookie("not a fingerprint", nil); err == nil {
		t.Error("accepted a malformed fingerprint")
	}
	reserve(t, dir, ID{Name: "larry", Cluster: "parking", Fingerprint: next})
	if err := c.ChangeCookie(next, nil); !errors.Is(err, ErrNameTaken) {
		t.Errorf("changing to a cookie under which the name is taken: got %v, want ErrNameTaken", err)
	} else if strings.Contains(err.Error(), "\n") {
		t.Errorf("changing to a cookie under which the name is taken: got %q, want a one-line error", err)
	}
	all, _ := List(dir)
	if len(all) != 1 {
		t.Errorf("after a refused ChangeCookie, List = %+v, want one entry", all)
	} else if got := all[0].Fingerprint; got != home {
		t.Errorf("after a refused ChangeCookie, the entry has Fingerprint = %q, want the original %q", got, home)
	}
	if _, err := os.Stat(pathsOf(dir, id("larry").fileStem()).lock); err != nil {
		t.Error(err)
	}
}
