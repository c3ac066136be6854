package clustertest

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"go.uber.org/goleak"

	"parking/lot"
	"parking/node"
	"parking/node/member"
	"parking/node/nodetest/machine"
	"parking/node/testkit"
)

// Joining, gate requests, failover and leaving must also work over real sockets, without leaking goroutines.
func TestNodesOnRealNetwork(t *testing.T) {
	needsRealNetwork(t)
	ignore := goleak.IgnoreCurrent()
	type running struct {
		node.Internals
		network member.Transport
		stop    context.CancelFunc
		done    chan error
	}
	start := func(name string, join ...string) *running {
		t.Helper()
		network, err := member.Listen(net.IPv4(127, 0, 0, 1), 0, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		cfg := node.DefaultConfig()
		cfg.Name, cfg.Keys, cfg.Network, cfg.Join = name, machine.Keys(), network, join
		cfg.Rand = rand.New(rand.NewPCG(rand.Uint64(), 1))
		n, err := node.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		r := &running{n.Internals(), network, cancel, make(chan error, 1)}
		go func() { r.done <- n.Run(ctx) }()
		select {
		case <-n.Ready():
		case err := <-r.done:
			t.Fatalf("%s did not start: %v", name, err)
		case <-time.After(10 * time.Second):
			t.Fatalf("%s is not ready", name)
		}
		return r
	}
	eventually := func(what string, holds func() bool) time.Duration {
		t.Helper()
		begin := time.Now()
		testkit.Await(t, what, holds)
		return time.Since(begin).Round(time.Millisecond)
	}
	runs := func(n *running) int { return len(n.Controller.Running()) }

	larry := start("larry")
	gary := start("gary", larry.Addr())
	harry := start("harry", larry.Addr())
	eventually("three members everywhere", func() bool {
		return len(larry.Members()) == 3 && len(gary.Members()) == 3 && len(harry.Members()) == 3
	})
	if err := harry.Enter(t.Context(), 2, "REAL"); err != nil {
		t.Fatal(err)
	}
	t.Logf("the entry is everywhere after %v", eventually("equal digests", func() bool {
		return larry.Digest() == gary.Digest() && gary.Digest() == harry.Digest()
	}))
	_ = larry.network.Shutdown() // simulate a crash: close the listener and all accepted connections
	larry.stop()
	t.Logf("failed over after %v", eventually("two gates each", func() bool { return runs(gary) == 2 && runs(harry) == 2 }))
	<-larry.done
	gary.stop()
	if err := <-gary.done; err != nil {
		t.Error(err)
	}
	eventually("all gates on harry", func() bool { return runs(harry) == 4 })
	if err := harry.Enter(t.Context(), 1, "REAL"); !errors.Is(err, lot.Present) {
		t.Errorf("harry forgot: %v", err)
	}
	harry.stop()
	if err := <-harry.done; err != nil {
		t.Error(err)
	}
	// Poll, because memberlist's last probe of a stopped node can take several intervals to time out.
	eventually("no goroutine is left", func() bool { return goleak.Find(ignore) == nil })
}
