package member_test

import (
	"errors"
	"net/netip"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"parking/node/member"
)

// forbidNetlink does to the calling goroutine's thread what systemd's RestrictAddressFamilies does to a service.
func forbidNetlink(t *testing.T) {
	t.Helper()
	runtime.LockOSThread() // never unlocked, so the thread exits with the test
	const load, jumpIfEqual = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
	filter := []unix.SockFilter{
		{Code: load, K: 0}, // the system call
		{Code: jumpIfEqual, K: unix.SYS_SOCKET, Jf: 3},
		{Code: load, K: 16}, // its first argument
		{Code: jumpIfEqual, K: unix.AF_NETLINK, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EAFNOSUPPORT)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Skipf("cannot install a seccomp filter: %v", err)
	}
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		t.Skipf("cannot install a seccomp filter: %v", errno)
	}
}

func TestAdvertisedAddrWithoutNetlink(t *testing.T) {
	forbidNetlink(t)
	for wildcard, outside := range map[string]string{"0.0.0.0": "198.51.100.1", "::": "2001:db8::1"} {
		source, _ := member.SourceAddr(netip.MustParseAddr(outside))

		got, isGuess, err := member.AdvertisedAddr(netip.MustParseAddr(wildcard))

		if source.IsGlobalUnicast() && (got != source || isGuess) {
			t.Errorf("listening on %s: got %v (guess: %v), %v; want the default route's source %v", wildcard, got, isGuess, err, source)
		}
		if !source.IsGlobalUnicast() && !errors.Is(err, unix.EAFNOSUPPORT) {
			t.Errorf("listening on %s without a default route: got %v, %v; want EAFNOSUPPORT", wildcard, got, err)
		}
	}
}
