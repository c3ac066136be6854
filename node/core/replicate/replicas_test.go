package replicate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parking/lot/crdt"
	"parking/lot/wire"
)

// Replicas must converge after each round of writes, even if gossip, pushes or some pulls are lost. If nothing is lost
// and the writes are small, the changes must arrive promptly and without the help of a pull.
func TestReplicasBecomeEqual(t *testing.T) {
	for name, c := range map[string]struct {
		isDirect bool
		loses    map[string]int // loss rate in percent, by kind of message
		size     int            // mutations per writer per round
		within   time.Duration
	}{
		"direct pushes":       {true, nil, 3, 50 * time.Millisecond},
		"gossip":              {false, nil, 3, 50 * time.Millisecond},
		"too much for gossip": {false, nil, 3000, 2 * time.Second},
		"too much for a push": {true, nil, batchSize + 1, 2 * time.Second},
		"some lost pushes":    {true, map[string]int{"push": 30}, 3, time.Minute},
		"some lost events":    {false, map[string]int{"gossip": 30}, 3, time.Minute},
		"only pulls":          {true, map[string]int{"push": 100}, 3, 3 * time.Minute},
		"only some pulls":     {false, map[string]int{"gossip": 100, "pull": 50}, 3, 10 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := 10
			if c.size > 100 || c.loses["push"]+c.loses["gossip"] == 100 {
				nodes = 4 // keep the test fast
			}
			inMesh(t, nodes, func(cfg *Config) { cfg.Direct = c.isDirect }, func(t *testing.T, m *mesh) {
				random := rand.New(rand.NewPCG(1, 1))
				m.lose(func(via string) bool { return random.IntN(100) < c.loses[via] })
				for round := range 2 {
					writers := m.nodes
					if c.size > 100 {
						writers = m.nodes[round : round+1]
					}
					for i, n := range writers {
						n.enter(fmt.Sprint(round, i, " "), c.size)
					}
					began := time.Now()
					for !m.isEqual() && time.Since(began) < c.within {
						time.Sleep(c.within / 500)
					}
					if !m.isEqual() {
						t.Fatalf("round %d: after %v, the replicas differ", round, time.Since(began))
					}
					for _, n := range m.nodes {
						if c.loses == nil && c.size < 100 && n.news.Load() > 0 {
							t.Errorf("round %d: %s needed a pull", round, n.name)
						}
						if (n.sent.Load() > 0) != !c.isDirect && len(writers) > 1 || n.RefusedMessages() > 0 {
							t.Errorf("round %d: %s sent %d events, and refused %d messages", round, n.name, n.sent.Load(), n.RefusedMessages())
						}
					}
					time.Sleep(time.Second)
					if n := m.nodes[0].WaitingMutations(); n != 0 {
						t.Errorf("round %d: %d mutations still wait", round, n)
					}
				}
			})
		})
	}
}

// HandOver must not succeed until a remaining node has all of the leaving node's changes. It must fail if every message
// is lost, and fail promptly if no other node remains.
func TestHandOver(t *testing.T) {
	inMesh(t, 4, func(cfg *Config) { cfg.Interval = time.Hour }, func(t *testing.T, m *mesh) {
		for i, n := range m.nodes {
			m.lose(func(string) bool { return true })
			n.enter(fmt.Sprint("LAST ", i), 5)
			time.Sleep(time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if isSafe, _ := n.HandOver(ctx); isSafe {
				t.Errorf("%s has handed its changes over, although each message gets lost", n.name)
			}
			cancel()
			m.lose(nil)
			ctx, cancel = context.WithTimeout(t.Context(), time.Minute)
			began, isLast := time.Now(), i == len(m.nodes)-1
			if got, _ := n.HandOver(ctx); got == isLast || time.Since(began) > time.Second {
				t.Errorf("%s has handed its changes over: %v, after %v", n.name, got, time.Since(began))
			}
			cancel()
			if !isLast && !slices.ContainsFunc(m.nodes[i+1:], func(o *meshNode) bool { return o.store.Covers(n.store.Version()) }) {
				t.Errorf("after the hand-over of %s, no remaining node has all its changes, want at least one", n.name)
			}
			n.hasLeft.Store(true)
		}
	})
}

// Nodes that all leave at once must not wait for each other in HandOver.
func TestAllNodesLeave(t *testing.T) {
	inMesh(t, 4, func(*Config) {}, func(t *testing.T, m *mesh) {
		var all sync.WaitGroup
		for _, n := range m.nodes {
			n.leaving.Store(true)
		}
		began := time.Now()
		for _, n := range m.nodes {
			all.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if isSafe, _ := n.HandOver(ctx); isSafe {
					t.Errorf("%s has handed its changes over to a node that leaves", n.name)
				}
			})
		}
		if all.Wait(); time.Since(began) > time.Second {
			t.Errorf("the nodes wait for %v", time.Since(began))
		}
	})
}

// Dropping one sender's pushes (Config.DropsPushes) must not affect other senders. When the fault ends, the receiver
// must catch up on being told to pull. Pulling from a node that has left must fail.
func TestDroppedPushes(t *testing.T) {
	var dropped atomic.Value
	configure := func(cfg *Config) {
		cfg.Direct, cfg.Interval = true, 1000*time.Hour
		cfg.DropsPushes = func(from string) bool { return dropped.Load() == from }
	}
	inMesh(t, 3, configure, func(t *testing.T, m *mesh) {
		larry, moe, curly := m.nodes[0], m.nodes[1], m.nodes[2]
		for round := range 3 {
			dropped.Store(larry.name)
			ms := larry.enter(fmt.Sprint("L", round), 1)
			if err := moe.Receive(t.Context(), larry.name, &wire.PushRequest{Delta: crdt.Encode(ms)}); !errors.Is(err, errPushLost) {
				t.Errorf("round %d: a dropped push gets %v", round, err)
			}
			curly.enter(fmt.Sprint("C", round), 1)
			time.Sleep(100 * time.Millisecond)
			hasLarrys, hasCurlys := moe.store.Covers(larry.store.Version().Of(larry.name)), moe.store.Covers(curly.store.Version().Of(curly.name))
			if hasLarrys || !hasCurlys {
				t.Errorf("round %d: moe has the changes of larry: %v, and of curly: %v", round, hasLarrys, hasCurlys)
			}
			dropped.Store("")
			if err := moe.Receive(t.Context(), larry.name, &wire.PushRequest{Version: crdt.EncodeVersion(larry.store.Version())}); err != nil || !moe.store.Covers(larry.store.Version()) {
				t.Errorf("round %d: a push that asks for a pull gets %v", round, err)
			}
		}
		larry.hasLeft.Store(true)
		larry.enter("LAST", 1)
		if err := moe.Receive(t.Context(), larry.name, &wire.PushRequest{Version: crdt.EncodeVersion(larry.store.Version())}); err == nil {
			t.Error("moe says that it has the changes of a node that it cannot reach")
		}
		for _, pull := range []func() error{
			func() error { return moe.PullFrom(t.Context(), larry.name) },
			func() error { _, err := moe.PullChanges(t.Context(), larry.name); return err },
		} {
			if err := pull(); err == nil {
				t.Error("a pull from a node that has left succeeds")
			}
		}
	})
}

// A node normally gossips its changes. While the gossip queue is over its limit, it must hold them back, and later
// gossip just its version vector so that the others pull them.
func TestGossipWithFullQueue(t *testing.T) {
	inMesh(t, 3, func(cfg *Config) { cfg.Interval = 1000 * time.Hour }, func(t *testing.T, m *mesh) {
		larry, moe := m.nodes[0], m.nodes[1]
		for round := range 4 {
			for _, surplus := range []int32{0, 1} {
				larry.depth.Store(maxQueueDepth + surplus)
				events, news := larry.sent.Load(), moe.news.Load()
				larry.enter(fmt.Sprint(round, surplus), 3)
				time.Sleep(10 * time.Millisecond)
				if isEqual := m.isEqual(); isEqual != (surplus == 0) {
					t.Errorf("round %d: with %d events too many, the changes arrive by gossip: %v", round, surplus, isEqual)
				}
				larry.enter(fmt.Sprint("LATER ", round, surplus), 3)
				larry.depth.Store(maxQueueDepth/2 - 1)
				time.Sleep(100 * time.Millisecond)
				if want := 2 - surplus; !m.isEqual() || larry.sent.Load()-events != want || moe.news.Load()-news != surplus {
					t.Errorf("round %d: with %d events too many, the node sends %d events, want %d; moe needs %d pulls; the replicas are equal: %v",
						round, surplus, larry.sent.Load()-events, want, moe.news.Load()-news, m.isEqual())
				}
				if larry.WaitingMutations() != 0 {
					t.Errorf("round %d: %d mutations still wait", round, larry.WaitingMutations())
				}
				time.Sleep(time.Second) // let the gossip rate limiter refill
			}
		}
	})
}
