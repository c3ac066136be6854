// Package simcluster runs real nodes, Serf included, on a [simnet] network in virtual time. Tests start with [Run].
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
	"parking/node/core/credential"
	"parking/node/lab/simnet"
	"parking/node/lab/testkit"
)

// IP is shared by all simulated nodes, which differ by port.
const IP = "10.0.0.1"

// A Cluster is a simulated network and the nodes running on it.
type Cluster struct {
	Net *simnet.Network

	t       *testing.T
	ctx     context.Context // cancelled to stop all nodes
	running sync.WaitGroup
}

// Run calls f with an empty cluster inside a synctest bubble, then stops all nodes. A leaked goroutine fails the test.
// seed drives packet loss.
func Run(t *testing.T, seed uint64, f func(*testing.T, *Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(context.Background())
		c := &Cluster{Net: simnet.New(seed, 200*time.Microsecond), t: t, ctx: ctx}
		defer func() {
			stop()
			c.running.Wait()
			time.Sleep(15 * time.Second) // let memberlist's last probes time out, since virtual time stops when we return
		}()
		f(t, c)
	})
}

// Keys returns the default keys for test nodes.
var Keys = sync.OnceValue(func() *cookie.Keys { return KeysOf("k") })

// KeysOf returns fixed keys for a letter, skipping the slow derivation from a cookie.
func KeysOf(letter string) *cookie.Keys {
	keys, err := credential.FromSecret([]byte(strings.Repeat(letter, credential.SecretSize)))
	if err != nil {
		panic(err)
	}
	return keys
}

// Config adds a host to the network and returns a node configuration for it, with logging off.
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

// Launch runs n in the background until stop is called or the test finishes. done receives the result of n.Run.
func (c *Cluster) Launch(n *node.Node) (stop func(), done chan error) {
	ctx, stop := context.WithCancel(c.ctx)
	done = make(chan error, 1)
	c.running.Go(func() { done <- n.Run(ctx) })
	return stop, done
}

// AwaitReady waits for a launched node to become ready, and fails the test otherwise.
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
