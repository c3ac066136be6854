package testkit

import "testing"

func TestReservedPortsAreExclusive(t *testing.T) {
	a, b := ReservePorts(t), ReservePorts(t)
	if max(a, b)-min(a, b) < ReservedPorts {
		t.Errorf("the ports from %d and from %d overlap", a, b)
	}
	const firstEphemeral = 32768 // on Linux; macOS starts at 49152
	if last := max(a, b) + ReservedPorts - 1; last >= firstEphemeral {
		t.Errorf("the system may hand port %d to another process", last)
	}
}
