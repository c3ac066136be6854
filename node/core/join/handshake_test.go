package join

import (
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"
)

// The error for an unresponsive host on the LAN must advise checking the address. Linux reports EHOSTUNREACH in that
// case, and macOS EHOSTDOWN.
func TestSilentHostGetsAdvice(t *testing.T) {
	at := netip.MustParseAddrPort("192.0.2.5:7946")
	for _, errno := range []syscall.Errno{syscall.EHOSTUNREACH, syscall.EHOSTDOWN} {
		if err := explainHello(os.NewSyscallError("connect", errno), at, at.String()); !strings.Contains(err.Error(), "check the address") {
			t.Errorf("no advice: %v", err)
		}
	}
}
