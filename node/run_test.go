package node_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/core"
	"parking/node/disk"
	"parking/node/event"
	"parking/node/member"
	"parking/node/nodetest"
	"parking/node/nodetest/machine"
)

func newNode(t *testing.T, cfg node.Config) *node.Node {
	t.Helper()
	n, err := node.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestDoneWaitsForLastSync(t *testing.T) {
	errDisk := errors.New("the disk is on fire")
	for name, syncErr := range map[string]error{"slow sync": nil, "failed sync": errDisk} {
		t.Run(name, func(t *testing.T) {
			nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) {
				var isSlow, isSyncing atomic.Bool
				larry := c.Machine().Add("larry", 7001)
				larry.Config.Data = &disk.Memory{BeforeSync: func() error {
					if !isSlow.Load() {
						return nil
					}
					isSyncing.Store(true)
					defer isSyncing.Store(false)
					time.Sleep(time.Second)
					return syncErr
				}}
				larry.Start()
				time.Sleep(time.Minute) // let the disk syncs from startup finish
				// Record a change during shutdown, so that the journal's final sync has something to flush.
				larry.Events().End.Attach(func(event.End) {
					isSlow.Store(true)
					larry.Replica.Record(t.Context(), lot.Request{Movements: []lot.Movement{{Plate: "LAST", Gate: 1}}})
				})

				larry.Stop()
				<-larry.Done()
				wasSyncing, err := isSyncing.Load(), larry.Err()

				if wasSyncing {
					t.Error("Done closed during a sync, want it to wait")
				}
				if !errors.Is(err, syncErr) {
					t.Errorf("after Done, Err returned %v, want %v", err, syncErr)
				}
				if want := <-larry.Result; !errors.Is(err, want) {
					t.Errorf("after Done, Err returned %v, want the result of Run, %v", err, want)
				}
			})
		})
	}
}

// When startup fails, subscriptions end before Done is closed. Err must be set by the time they end.
func TestFailedStartEndsEventsAndClosesDone(t *testing.T) {
	nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) {
		larry := c.Machine().Add("larry", 7001)
		larry.Config.Data = new(disk.Memory)
		larry.Config.Join = []string{machine.IP + ":7002"}
		larry.Config.MustJoin = true
		larry.Build()
		subscription := larry.Subscribe()

		larry.Launch()
		for events, _ := subscription.Next(t.Context()); events != nil; {
			events, _ = subscription.Next(t.Context())
		}
		err := larry.Err()
		<-larry.Done()

		if _, ok := errors.AsType[*node.UnreachableError](err); !ok {
			t.Errorf("after the last event of a failed start, Err returned %v, want an UnreachableError", err)
		}
	})
}

type runner interface {
	Run(context.Context) error
	Ready() <-chan struct{}
	Done() <-chan struct{}
}

func TestSecondRunFails(t *testing.T) {
	for name, build := range map[string]func(node.Config) (runner, error){
		"node": func(cfg node.Config) (runner, error) { return node.New(cfg) },
		"core": func(cfg node.Config) (runner, error) {
			coreCfg := shortCoreConfig()
			coreCfg.Network = cfg.Network
			return core.New(coreCfg)
		},
	} {
		t.Run(name, func(t *testing.T) {
			nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) {
				cfg := c.Machine().Add("larry", 7001).Config
				cfg.Data = new(disk.Memory)
				n, err := build(cfg)
				if err != nil {
					t.Fatal(err)
				}
				wantRefusal := func(when string) {
					t.Helper()
					if err := n.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "only be run once") {
						t.Errorf("Run %s the first one returned %v, want a refusal", when, err)
					}
				}
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				result := make(chan error, 1)
				go func() { result <- n.Run(ctx) }()
				<-n.Ready()

				wantRefusal("during")
				if isClosed(n.Done()) {
					t.Error("a refused Run closed Done, want the node to keep running")
				}
				stop()
				<-n.Done()
				if err := <-result; err != nil {
					t.Errorf("the first Run returned %v, want nil", err)
				}
				wantRefusal("after")
			})
		})
	}
}

func TestNewRefusesUsedNetwork(t *testing.T) {
	type wrapper struct{ member.Transport }
	for name, wrap := range map[string]func(member.Transport) member.Transport{
		"plain":   func(t member.Transport) member.Transport { return t },
		"wrapped": func(t member.Transport) member.Transport { return wrapper{t} },
	} {
		t.Run(name, func(t *testing.T) {
			network, err := member.Listen(net.IPv4(127, 0, 0, 1), 0, nil)
			if err != nil {
				t.Fatal(err)
			}
			cfg := shortConfig()
			cfg.Network = wrap(network)
			ctx, stop := context.WithCancel(t.Context())
			stop()
			if err := newNode(t, cfg).Run(ctx); err != nil {
				t.Fatalf("Run with a cancelled context returned %v, want nil", err)
			}

			_, err = node.New(cfg)

			wantFields(t, err, "Network")
			if !errors.Is(err, net.ErrClosed) {
				t.Errorf("New with a used network returned %v, want net.ErrClosed", err)
			}
		})
	}
}

func TestCatchUpBeforeRunEndsWithContext(t *testing.T) {
	cfg := shortConfig()
	cfg.Ledger = node.RaftLedger
	larry := newNode(t, cfg)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	err := larry.CatchUp(ctx)

	if refusal, ok := errors.AsType[*lot.Refusal](err); !ok || refusal.Code != lot.Unreachable {
		t.Errorf("CatchUp before Run, with a cancelled context, returned %v, want a refusal with the code unreachable", err)
	}
}

// CatchUp must go straight to the ledger while the node is still joining. It can't wait for Ready, which one slow
// member can delay even though the Raft group could already serve the read.
func TestCatchUpWhileJoining(t *testing.T) {
	nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) {
		m := c.Machine()
		larry, silent := m.Add("larry", 7001), m.Add("gary", 7002).Host
		m.Net.Cut(larry.Host, silent)
		larry.Config.Ledger = node.RaftLedger
		larry.Config.Join = []string{silent.Addr()}
		larry.Build()
		larry.Launch()
		synctest.Wait()
		if isClosed(larry.Ready()) {
			t.Fatal("larry is ready while it dials a silent node, want it to be joining")
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()

		err := larry.CatchUp(ctx)

		if err != nil && strings.Contains(err.Error(), "not ready") {
			t.Errorf("CatchUp on a joining node returned %v, want the ledger's own answer", err)
		}
	})
}

// awaitChange waits until the condition is true, rechecking it each time Changed fires. It fails the test after a
// minute without a change.
func awaitChange(t *testing.T, n *node.Node, what string, holds func() bool) {
	t.Helper()
	for changed := n.Changed(); !holds(); changed = n.Changed() {
		select {
		case <-changed:
		case <-time.After(time.Minute):
			t.Fatalf("waiting for %s: Changed stayed open for a minute, want it closed (the condition is now %v)", what, holds())
		}
	}
}

// Changed must fire when the node becomes ready. Members returns nothing until then, so a caller waiting for the first
// member would otherwise hang.
func TestChangedFiresAtReady(t *testing.T) {
	nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) {
		larry := c.Machine().Add("larry", 7001)
		larry.Config.Ledger = node.RaftLedger
		larry.Build()

		larry.Launch()

		awaitChange(t, larry.Node, "a member", func() bool { return len(larry.Members()) > 0 })
	})
}

// Changed must fire when a local gate starts. Under Raft it also fires when the node's claim to the gate is applied,
// but that is too early, since the gate isn't running yet.
func TestChangedFiresWhenLocalGateStarts(t *testing.T) {
	nodetest.Run(t, func(t *testing.T, c *nodetest.Cluster) {
		raft := func(cfg *node.Config) { cfg.Ledger = node.RaftLedger }
		larry, gary := c.Start("larry", raft), c.Start("gary", raft)
		time.Sleep(time.Minute) // let the Raft group settle
		target := gary
		if slices.Contains(larry.GateStates()[0].Owners, "gary") {
			target = larry
		}
		moved := make(chan error, 1)

		go func() { moved <- larry.Internals().Move(t.Context(), 1, target.Name()) }()

		awaitChange(t, target, "gate 1 to arrive", func() bool { return slices.Contains(target.GateStates()[0].Owners, target.Name()) })
		if err := <-moved; err != nil {
			t.Errorf("moving gate 1 to %s returned %v, want nil", target.Name(), err)
		}
	})
}
