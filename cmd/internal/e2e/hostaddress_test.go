//go:build long && linux

package e2e

import (
	"strings"
	"testing"
)

// When a laptop's IP address changes, its node must tell the user, and the peer must log exactly one failure for that
// node. When the old address returns, the node must rejoin without losing its vehicles.
func TestMachinesChangeAddress(t *testing.T) {
	needHosts(t)
	t.Parallel()
	n := newHostNetwork(t, "address", "larry", "gary")
	larrys, garys := newMachine(t, n, "larry"), newMachine(t, n, "gary")
	_, larry := larrys.serve("larry", "--bind", "0.0.0.0")
	gary := garys.open("\njoined larry\n", "--sname", "gary", "--bind", "0.0.0.0", "--join", n.ip("larry")+":7946")
	garys.mustRun("attach", "gary", "-c", `track_entry "ABC 123" 1`)
	setAddress := func(old, next string) {
		must(t, n.runOn("gary", "", "ip", "addr", "del", old+"/24", "dev", "eth0"))
		must(t, n.runOn("gary", "", "ip", "addr", "add", next+"/24", "dev", "eth0"))
	}
	const joined, failed = `msg="gary joined"`, `msg="gary failed`

	setAddress(n.ip("gary"), "10.77.0.99")
	larrys.awaitText(larry, failed)
	garys.awaitText(gary, "this computer has lost the address "+n.ip("gary")+", at which the other nodes reach this one, and has 10.77.0.99 now")
	if log := larry(); strings.Count(log, joined) != 1 || strings.Count(log, failed) != 1 {
		t.Errorf("larry does not list gary as failed once:\n%s", log)
	}
	setAddress("10.77.0.99", n.ip("gary"))
	garys.awaitText(gary, "this computer has the address "+n.ip("gary")+" again")
	if out := garys.mustRun("attach", "gary", "-c", "await members 2 10s", "-c", "read"); !strings.Contains(out, "ABC 123") {
		t.Error("gary has lost its lot")
	}
}

// On a Wi-Fi network with client isolation, gary and harry can reach larry, which is wired, but not each other. Each of
// the two must report that it can't connect to the other's address.
func TestMachinesIsolatedByNetwork(t *testing.T) {
	needHosts(t)
	t.Parallel()
	n := newHostNetwork(t, "isolated", "larry", "gary", "harry")
	for _, name := range []string{"gary", "harry"} {
		must(t, n.runOn(bridgeNamespace, "", "ip", "link", "set", "dev", name, "type", "bridge_slave", "isolated", "on"))
	}
	newMachine(t, n, "larry").serve("larry", "--bind", "0.0.0.0")
	at := n.ip("larry") + ":7946"
	garys, harrys := newMachine(t, n, "gary"), newMachine(t, n, "harry")
	_, gary := garys.serve("gary", "--join", at)
	_, harry := harrys.serve("harry", "--join", at)
	harrys.awaitText(harry, "harry cannot connect to gary at "+n.ip("gary")+":7946")
	garys.awaitText(gary, "gary cannot connect to harry at "+n.ip("harry")+":7946")
}

// A node that starts on a machine with no network must warn the user, since no other machine can join it.
func TestMachinesWithoutNetwork(t *testing.T) {
	needHosts(t)
	t.Parallel()
	n := newHostNetwork(t, "offline", "larry")
	must(t, n.runOn("larry", "", "ip", "addr", "flush", "dev", "eth0"))
	larrys := newMachine(t, n, "larry")
	_, larry := larrys.serve("larry", "--bind", "0.0.0.0")
	larrys.awaitText(larry, "this computer has no network")
}
