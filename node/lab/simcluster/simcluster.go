// Package simcluster lets a test run real nodes, with the real Serf, on a network in memory and in virtual time.
package simcluster

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/node"
	"parking/node/cookie"
	"parking/node/lab/simnet"
	"parking/node/lab/testkit"
)

// IP is the address of all nodes. Their ports tell them apart.
const IP = "10.0.0.1"

// A Cluster is a simulated network with the nodes that a test has launched on it.
type Cluster struct {
	Net *simnet.Network

	t       *testing.T
	ctx     context.Context // ends all nodes
	running sync.WaitGroup
}

// Run calls f with an empty cluster in a bubble of testing/synctest, and then ends all nodes. The test fails if a
// goroutine is left. The seed determines the random choices of the network.
func Run(t *testing.T, seed uint64, f func(*testing.T, *Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(context.Background())
		c := &Cluster{Net: simnet.New(seed, 200*time.Microsecond), t: t, ctx: ctx}
		defer func() {
			stop()
			c.running.Wait()
			time.Sleep(15 * time.Second) // memberlist's last probes wait for timers, and virtual time ends with this function
		}()
		f(t, c)
	})
}

// Keys returns the keys that the nodes of a test have, unless the test gives them others.
var Keys = sync.OnceValue(func() *cookie.Keys { return KeysOf("k") })

// KeysOf returns keys that depend on one letter. It skips the slow derivation from a cookie.
func KeysOf(letter string) *cookie.Keys {
	keys, err := cookie.FromSecret([]byte(strings.Repeat(letter, cookie.SecretSize)))
	if err != nil {
		panic(err)
	}
	return keys
}

// Config returns the configuration of a silent node on a new host of a network.
func Config(t *testing.T, network *simnet.Network, name string, port int) (node.Config, *simnet.Host) {
	t.Helper()
	host, err := network.Host(IP, port)
	if err != nil {
		t.Fatal(err)
	}
	cfg := node.DefaultConfig()
	cfg.Name = name
	cfg.Keys = Keys()
	cfg.Network = host
	cfg.Log = slog.New(slog.DiscardHandler)
	cfg.Rand = rand.New(rand.NewPCG(1, uint64(port)))
	return cfg, host
}

// Launch runs a node until the caller calls stop or the cluster ends. done receives the result of Run.
func (c *Cluster) Launch(n *node.Node) (stop func(), done chan error) {
	ctx, stop := context.WithCancel(c.ctx)
	done = make(chan error, 1)
	c.running.Go(func() { done <- n.Run(ctx) })
	return stop, done
}

// AwaitReady ends the test unless a launched node becomes ready.
func (c *Cluster) AwaitReady(n *node.Node) {
	c.t.Helper()
	select {
	case <-n.Ready():
	case <-n.Done():
		c.t.Fatalf("%s did not start: %v", n.Name(), n.Err())
	case <-time.After(testkit.Patience):
		c.t.Fatalf("%s did not become ready", n.Name())
	}
}
