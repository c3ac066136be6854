//go:build long

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/cmd/internal/process"
	"parking/node/testkit"
)

// hostTimeout bounds each wait for a node on a simulated host.
const hostTimeout = 15 * time.Second

// A hostCluster runs each node in its own network namespace, so that tests can inject faults in the kernel.
type hostCluster struct {
	*hostNetwork
	t     *testing.T
	hosts map[string]*host
}

// hostNames lists the cluster's nodes. gary and harry join through larry.
var hostNames = []string{"larry", "gary", "harry"}

// startHosts starts a cluster, and waits until the nodes agree and each runs a gate. The string argument becomes part
// of the namespace names, so it must differ between parallel tests.
func startHosts(t *testing.T, what string) *hostCluster {
	t.Helper()
	dir := testkit.ShortDir(t)
	cookie := filepath.Join(dir, "cookie")
	if err := os.WriteFile(cookie, []byte("limozeen"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := &hostCluster{newHostNetwork(t, what, hostNames...), t, make(map[string]*host)}
	const port = "7946"
	for i, name := range hostNames {
		group, err := process.Open(process.Config{Exe: c.writeWrapper(t, dir, name, parking), Env: testkit.Env(t), Temp: dir})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { // kill the nodes outright, since a disconnected one can't leave gracefully
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			if err := group.Close(ctx, time.Second); err != nil {
				t.Error(err)
			}
		})
		flags := []string{"--cookie-file", cookie, "--bind", c.ip(name) + ":" + port}
		if i > 0 {
			flags = append(flags, "--join", c.ip(hostNames[0])+":"+port)
		}
		ctx, cancel := context.WithTimeout(t.Context(), hostTimeout)
		defer cancel()
		started, err := group.Start(ctx, []string{name}, flags)
		if err != nil {
			t.Fatal(err)
		}
		h := newHost(t, started[0], group)
		c.hosts[name] = h
		h.watchFailures()
	}
	c.eventually("all nodes have joined and agree", c.agree)
	c.spreadGates()
	return c
}

// spreadGates moves gates 1 and 4 to larry, 2 to gary and 3 to harry.
func (c *hostCluster) spreadGates() {
	c.t.Helper()
	larry, want := c.hosts["larry"], []string{"larry", "gary", "harry", "larry"}
	c.eventually("the gates are spread", func() bool {
		for i, on := range strings.Fields(larry.gateOwners()) {
			if on != want[i] {
				_ = larry.ask(fmt.Sprintf("gate %d move %s", i+1, want[i]), nil)
			}
		}
		return c.agree() && larry.gateOwners() == strings.Join(want, " ")
	})
}

// eventually waits for condition and returns how long that took. After hostTimeout it fails the test, printing each
// node's view.
func (c *hostCluster) eventually(what string, condition func() bool) time.Duration {
	c.t.Helper()
	begin := time.Now()
	if !testkit.Poll(hostTimeout, condition) {
		var state strings.Builder
		for _, name := range c.running() {
			h := c.hosts[name]
			fmt.Fprintf(&state, "\n%s lists %s as alive; gates %s; vehicles %s; failures %v",
				name, h.aliveNodes(), h.gateOwners(), h.plates(), h.failures())
		}
		c.t.Fatalf("after %v this condition does not hold: %s%s", hostTimeout, what, state.String())
	}
	return time.Since(begin)
}

// watch polls condition for the duration d, and returns the longest stretch during which it was false. A stretch that
// reaches hostTimeout fails the test.
func (c *hostCluster) watch(d time.Duration, what string, condition func() bool) (longestFailure time.Duration) {
	c.t.Helper()
	end := time.After(d)
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		if !condition() {
			longestFailure = max(longestFailure, c.eventually(what, condition))
		}
		select {
		case <-tick.C:
		case <-end:
			return longestFailure
		}
	}
}

func (c *hostCluster) running() []string {
	return slices.DeleteFunc(slices.Clone(hostNames), func(name string) bool { return c.hosts[name].Exited() })
}

func (c *hostCluster) agree() bool { return agree(c.nodeViews()) }

func (c *hostCluster) equalStates() bool { return equalStates(c.nodeViews()) }

func (c *hostCluster) nodeViews() (all []*nodeView) {
	for _, name := range c.running() {
		all = append(all, &c.hosts[name].nodeView)
	}
	return all
}

// powerOff disconnects a host before killing its node, so that the others hear nothing from it, not even a TCP reset.
func (c *hostCluster) powerOff(name string) error {
	if err := c.runOn(name, "", "ip", "link", "set", "eth0", "down"); err != nil {
		return err
	}
	return c.kill(name)
}

func (c *hostCluster) kill(name string) error {
	if err := c.hosts[name].Signal(syscall.SIGKILL); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), hostTimeout)
	defer cancel()
	return c.hosts[name].Wait(ctx)
}
