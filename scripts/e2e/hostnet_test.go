//go:build long

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"parking/node/lab/testkit"
)

// hostNetwork is a network of simulated hosts on this machine. Each host is a network namespace with the interface
// eth0. A bridge in another namespace connects the hosts. They cannot reach the real network.
type hostNetwork struct {
	prefix string   // first part of the names of all namespaces in this network
	names  []string // names of the namespaces, without the prefix
}

const (
	// namespacePrefix is the first part of the name of each namespace. The process ID of the test follows it.
	namespacePrefix = "parking-"
	// bridgeNamespace is the name of the namespace that contains the bridge.
	bridgeNamespace = "wire"
)

// needHosts skips the test with a reason if this machine cannot simulate hosts.
func needHosts(t *testing.T) {
	t.Helper()
	removeStaleNamespaces(t)
	trial := &hostNetwork{prefix: fmt.Sprintf("%s%d-trial-", namespacePrefix, os.Getpid())}
	defer trial.remove()
	testkit.Needs(t, "network namespaces and bridges (root, and Debian's iproute2 and nftables)", trial.create("a"))
	testkit.Needs(t, "packet filters (Debian: nftables)", trial.filter("a", "ip saddr 10.77.0.9 numgen random mod 100 < 30 drop"))
}

// removeStaleNamespaces deletes the namespaces of earlier tests that were killed.
func removeStaleNamespaces(t *testing.T) {
	t.Helper()
	out, _ := exec.Command("ip", "netns", "list").Output()
	for _, m := range regexp.MustCompile(`(?m)^`+namespacePrefix+`([0-9]+)-\S+`).FindAllStringSubmatch(string(out), -1) {
		if pid, _ := strconv.Atoi(m[1]); isGone(pid) {
			t.Logf("deleting %s, which belongs to a killed test", m[0])
			_ = exec.Command("ip", "netns", "del", m[0]).Run()
		}
	}
}

// newHostNetwork creates a network of hosts with the given names, and removes it when the test ends.
func newHostNetwork(t *testing.T, what string, names ...string) *hostNetwork {
	t.Helper()
	h := &hostNetwork{prefix: fmt.Sprintf("%s%d-%s-", namespacePrefix, os.Getpid(), what)}
	t.Cleanup(h.remove)
	if err := h.create(names...); err != nil {
		t.Fatal(err)
	}
	return h
}

// create creates the bridge, and a host for each of the names.
func (h *hostNetwork) create(names ...string) error {
	if err := h.addNamespace(bridgeNamespace); err != nil {
		return err
	}
	if err := h.runOn(bridgeNamespace, "", "ip", "link", "add", "bridge", "up", "type", "bridge"); err != nil {
		return err
	}
	for _, name := range names {
		if err := h.addNamespace(name); err != nil {
			return err
		}
		for _, command := range []string{
			"link add eth0 type veth peer name " + name + " netns " + h.prefix + bridgeNamespace,
			"addr add " + h.ip(name) + "/24 dev eth0",
			"link set eth0 up",
			"link set lo up",
		} {
			if err := h.runOn(name, "", "ip", strings.Fields(command)...); err != nil {
				return err
			}
		}
		if err := h.runOn(bridgeNamespace, "", "ip", "link", "set", "dev", name, "master", "bridge", "up"); err != nil {
			return err
		}
	}
	return nil
}

// addNamespace creates a namespace.
func (h *hostNetwork) addNamespace(name string) error {
	if err := run("", "ip", "netns", "add", h.prefix+name); err != nil {
		return err
	}
	h.names = append(h.names, name)
	return nil
}

// remove deletes all namespaces with their interfaces.
func (h *hostNetwork) remove() {
	for _, name := range h.names {
		_ = run("", "ip", "netns", "del", h.prefix+name)
	}
}

// ip returns the address of a host.
func (h *hostNetwork) ip(name string) string {
	for i, n := range h.names {
		if n == name {
			return fmt.Sprintf("10.77.0.%d", i)
		}
	}
	panic("there is no host " + name)
}

// filter replaces the packet filters of a host. They drop only incoming packets. If they dropped an outgoing packet,
// its sender would get an error.
func (h *hostNetwork) filter(host string, rules ...string) error {
	return h.runOn(host, `add table inet broken
		delete table inet broken
		table inet broken {
			chain received {
				type filter hook input priority 0; policy accept;
				`+strings.Join(rules, "\n")+`
			}
		}`, "nft", "-f", "-")
}

// writeWrapper writes a shell script that runs the program on a simulated host, and returns the path of the script.
// The program gets the process ID of the script, because the script uses exec.
func (h *hostNetwork) writeWrapper(t *testing.T, dir, host, program string) string {
	t.Helper()
	path := filepath.Join(dir, "on-"+host)
	text := fmt.Sprintf("#!/bin/sh\nexec ip netns exec %s %s \"$@\"\n", h.prefix+host, program)
	testkit.WriteScript(t, path, text)
	return path
}

// runOn runs a program on a simulated host.
func (h *hostNetwork) runOn(host, stdin, program string, args ...string) error {
	return run(stdin, "ip", append([]string{"netns", "exec", h.prefix + host, program}, args...)...)
}

func run(stdin, program string, args ...string) error {
	c := exec.Command(program, args...)
	c.Stdin = strings.NewReader(stdin)
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
