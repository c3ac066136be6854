package host

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"runtime"
	"testing"

	"parking/node/testkit"
)

// bindAsOnMacOS is like canBind, but mimics macOS, where SO_REUSEADDR lets a bind succeed even if another program
// listens on the wildcard address.
func bindAsOnMacOS(at netip.AddrPort, reuseAddr int) bool { return reuseAddr == 1 || canBind(at, 0) }

// listenAndLoopback returns a listener on a free port, and the same port on 127.0.0.1.
func listenAndLoopback(t *testing.T, network, address string) (net.Listener, netip.AddrPort) {
	t.Helper()
	l, err := net.Listen(network, address)
	testkit.Needs(t, "a listener at "+address, err)
	t.Cleanup(func() { l.Close() })
	return l, netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(l.Addr().(*net.TCPAddr).Port))
}

func TestListenLeavesWildcardListenerAlone(t *testing.T) {
	for network, address := range map[string]string{"tcp4": "0.0.0.0:0", "tcp": "[::]:0"} {
		t.Run(address, func(t *testing.T) {
			_, at := listenAndLoopback(t, network, address)
			if _, err := listenAt("ui", at); !errors.Is(err, errInUse) {
				t.Errorf("listenAt returns %v, want errInUse", err)
			}
			if !wouldShadow(at, bindAsOnMacOS) {
				t.Error("macOS would hand us the other listener's connections")
			}
			if runtime.GOOS == "linux" && wouldShadow(at, canBind) {
				t.Error("the other listener was dialled, although Linux refuses the bind")
			}
		})
	}
}

func TestListenIgnoresTimeWait(t *testing.T) {
	l, at := listenAndLoopback(t, "tcp", "127.0.0.1:0")
	client, err := net.Dial("tcp", at.String())
	if err != nil {
		t.Fatal(err)
	}
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	server.Close() // the side that closes first enters TIME_WAIT
	_, _ = io.Copy(io.Discard, client)
	client.Close()
	l.Close()
	if wouldShadow(at, bindAsOnMacOS) {
		t.Error("an old connection counts as a listener")
	}
	if l, err = listenTCP(at); err != nil {
		t.Fatal(err)
	}
	l.Close()
}
