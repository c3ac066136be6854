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

	"parking/node/lab/testkit"
	"parking/repl/lab/process"
)

// hostTimeout limits each wait for a node on a simulated host.
const hostTimeout = 15 * time.Second

// hostCluster is a cluster in which each node runs on its own simulated host.
type hostCluster struct {
	*hostNetwork
	t     *testing.T
	hosts map[string]*host
}

// hostNames contains the names of the nodes. The first node is larry, and the others join it.
var hostNames = []string{"larry", "gary", "harry"}

// startHosts starts a cluster. It waits until the nodes agree with each other and each of them runs a gate.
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
		t.Cleanup(func() { // kill the nodes at once, because disconnected nodes cannot leave the cluster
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

// eventually waits until a condition holds, and returns how long that took.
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

// watch checks a condition again and again for the time d. If the condition fails, it must hold again within
// hostTimeout. watch returns the longest time for which the condition failed.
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

// running returns the names of the running nodes.
func (c *hostCluster) running() []string {
	return slices.DeleteFunc(slices.Clone(hostNames), func(name string) bool { return c.hosts[name].Exited() })
}

// agree reports whether all running nodes see each other as alive, have the same state, and name the same owner for
// each gate.
func (c *hostCluster) agree() bool { return agree(c.nodeViews()) }

// equalStates reports whether all running nodes have the same state.
func (c *hostCluster) equalStates() bool { return equalStates(c.nodeViews()) }

// nodeViews returns a nodeView for each running node.
func (c *hostCluster) nodeViews() (all []*nodeView) {
	for _, name := range c.running() {
		all = append(all, &c.hosts[name].nodeView)
	}
	return all
}

// powerOff simulates a power failure: it disconnects a host and then kills its node. The other nodes receive no
// packets from the host, not even a refused connection.
func (c *hostCluster) powerOff(name string) error {
	if err := c.runOn(name, "", "ip", "link", "set", "eth0", "down"); err != nil {
		return err
	}
	return c.kill(name)
}

// kill kills the node on a host, and waits until its process has ended.
func (c *hostCluster) kill(name string) error {
	if err := c.hosts[name].Signal(syscall.SIGKILL); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), hostTimeout)
	defer cancel()
	return c.hosts[name].Wait(ctx)
}
