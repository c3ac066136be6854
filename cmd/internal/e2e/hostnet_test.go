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

	"parking/node/testkit"
)

// A hostNetwork is a simulated LAN with no route to the real network. Each host is a network namespace whose eth0 is
// attached to a bridge in a separate namespace.
type hostNetwork struct {
	prefix string   // common prefix of the namespace names, such as "parking-1234-machines-"
	names  []string // namespace names, without the prefix
}

const (
	// Namespace names begin with namespacePrefix and the test's PID, which is how removeStaleNamespaces finds leftovers.
	namespacePrefix = "parking-"
	bridgeNamespace = "wire"
)

// needHosts skips the test unless this machine can create network namespaces and packet filters.
func needHosts(t *testing.T) {
	t.Helper()
	removeStaleNamespaces(t)
	trial := &hostNetwork{prefix: fmt.Sprintf("%s%d-trial-", namespacePrefix, os.Getpid())}
	defer trial.remove()
	testkit.Needs(t, "network namespaces and bridges (root, and Debian's iproute2 and nftables)", trial.create("a"))
	testkit.Needs(t, "packet filters (Debian: nftables)", trial.filter("a", "ip saddr 10.77.0.9 numgen random mod 100 < 30 drop"))
}

// removeStaleNamespaces deletes namespaces left behind by test runs that were killed.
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

// newHostNetwork creates a network of the named hosts, and removes it when the test ends. The "what" label becomes part
// of the namespace names, so it must differ between parallel tests.
func newHostNetwork(t *testing.T, what string, names ...string) *hostNetwork {
	t.Helper()
	h := &hostNetwork{prefix: fmt.Sprintf("%s%d-%s-", namespacePrefix, os.Getpid(), what)}
	t.Cleanup(h.remove)
	if err := h.create(names...); err != nil {
		t.Fatal(err)
	}
	return h
}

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

func (h *hostNetwork) addNamespace(name string) error {
	if err := run("", "ip", "netns", "add", h.prefix+name); err != nil {
		return err
	}
	h.names = append(h.names, name)
	return nil
}

func (h *hostNetwork) remove() {
	for _, name := range h.names {
		_ = run("", "ip", "netns", "del", h.prefix+name)
	}
}

func (h *hostNetwork) ip(name string) string {
	for i, n := range h.names {
		if n == name {
			return fmt.Sprintf("10.77.0.%d", i)
		}
	}
	panic("there is no host " + name)
}

// filter replaces a host's nftables rules. They filter incoming packets, because dropping outgoing ones would return an
// error to the sender instead of losing them silently.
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

// writeWrapper writes a script that runs program on host, and returns its path. The script uses exec, so that program
// keeps the script's PID.
func (h *hostNetwork) writeWrapper(t *testing.T, dir, host, program string) string {
	t.Helper()
	path := filepath.Join(dir, "on-"+host)
	text := fmt.Sprintf("#!/bin/sh\nexec ip netns exec %s %s \"$@\"\n", h.prefix+host, program)
	testkit.WriteScript(t, path, text)
	return path
}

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
