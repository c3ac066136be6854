package testkit

import (
	"fmt"
	"net"
	"testing"
)

// ReservedPorts is the size of the block that [ReservePorts] reserves.
const ReservedPorts = 16

// ReservePorts returns the first of [ReservedPorts] consecutive ports, which stay free for this test until it ends. Use
// it for a port that must be known in advance, or that is closed and opened again. A port found by listening on port 0
// won't do: once it is closed, the system may hand it to any other process.
func ReservePorts(t testing.TB) (first int) {
	t.Helper()
	for port := 10_000; port < 30_000; port += 1 + ReservedPorts { // below the ephemeral range
		// A listener on the port just before the block acts as a lock, even across processes.
		reservation, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			continue
		}
		t.Cleanup(func() { reservation.Close() })
		if areFree(port + 1) {
			return port + 1
		}
	}
	t.Fatalf("there are no %d free ports in a row", 1+ReservedPorts)
	return 0
}

func areFree(first int) bool {
	for i := range ReservedPorts {
		address := fmt.Sprint("127.0.0.1:", first+i)
		tcp, err := net.Listen("tcp", address)
		if err != nil {
			return false
		}
		tcp.Close()
		udp, err := net.ListenPacket("udp", address)
		if err != nil {
			return false
		}
		udp.Close()
	}
	return true
}
