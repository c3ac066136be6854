package clustertest

import (
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"parking/node"
	"parking/node/member"
)

// If the connection drops during a state transfer, the joiner must discard the partial state and retry, without losing
// a vehicle.
func TestTransferBreaksOff(t *testing.T) {
	for _, after := range []int64{20_000, 60_000, 120_000, 200_000} {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				l.largeLot(largeLotSize)
				var left atomic.Int64
				left.Store(after)
				harry := l.launch("harry", func(c *node.Config) { c.Network = breakingTransport{c.Network, &left} })
				l.await(harry)
				l.settled(20 * time.Second)
				if left.Load() > 0 {
					t.Fatalf("harry received fewer than %d bytes", after)
				}
				for _, n := range l.living() {
					if got := n.Spaces().Taken; got != largeLotSize {
						t.Errorf("%s has %d vehicles, want %d", n.Name(), got, largeLotSize)
					}
				}
			})
		})
	}
}

// breakingTransport resets one outgoing connection as soon as its connections have read bytesLeft bytes in total.
type breakingTransport struct {
	member.Transport
	bytesLeft *atomic.Int64
}

func (f breakingTransport) DialAddressTimeout(to member.Address, timeout time.Duration) (net.Conn, error) {
	c, err := f.Transport.DialAddressTimeout(to, timeout)
	if err != nil {
		return nil, err
	}
	return breakingConn{c, f.bytesLeft}, nil
}

type breakingConn struct {
	net.Conn
	bytesLeft *atomic.Int64
}

func (c breakingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), 4096)])
	if left := c.bytesLeft.Add(-int64(n)); left <= 0 && left+int64(n) > 0 {
		c.Close()
		return 0, &net.OpError{Op: "read", Net: "tcp", Err: syscall.ECONNRESET}
	}
	return n, err
}
