package clustertest

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/nodetest/machine"
)

// A rolling restart under load, with each node returning at a new address, must lose no acknowledged change and
// interrupt each gate for at most a second. Readiness must be accurate throughout.
func TestRollingRestart(t *testing.T) {
	inLabs(t, 2, func(t *testing.T, l *lab) {
		l.configure = func(c *node.Config) { useLAN(c); c.Ack = 1 }
		names := []string{"larry", "gary", "harry"}
		nodes := l.cluster(names...)
		if err := nodes[0].SetSpaces(t.Context(), 1_000_000); err != nil {
			t.Fatal(err)
		}
		if _, err := nodes[0].Rebalance(t.Context()); err != nil {
			t.Fatal(err)
		}
		l.settled(3 * time.Second)

		ctx, stop := context.WithCancel(t.Context())
		var load sync.WaitGroup
		var mu sync.Mutex
		acked := make(map[lot.Plate]bool)
		for i, name := range names {
			load.Go(func() {
				for k := i; ctx.Err() == nil; k += len(names) {
					n := l.get(name)
					if ready, _ := n.Readiness(); !ready {
						time.Sleep(5 * time.Millisecond)
						continue
					}
					var err error
					if k%2 == 0 {
						_, err = n.TrackEntry(t.Context(), plate(k), 1)
					} else {
						err = n.Enter(t.Context(), lot.GateID(1+k/2%4), plate(k))
					}
					if err == nil {
						mu.Lock()
						acked[plate(k)] = true
						mu.Unlock()
					}
					time.Sleep(10 * time.Millisecond)
				}
			})
		}
		l.whileWatchingGates(4, time.Second, time.Second, func() {
			for _, name := range names {
				time.Sleep(time.Second)
				stopPolling := l.pollReadiness(l.get(name))
				time.Sleep(5 * time.Millisecond)
				begin := time.Now()
				l.leave(name)
				took := time.Since(begin)
				if got := stopPolling(); got != "ready, leaving" {
					t.Errorf("%s, which left, reported: %s", name, got)
				}
				if took > 6*time.Second {
					t.Errorf("%s left in %v", name, took)
				}
				mu.Lock()
				before := len(acked)
				mu.Unlock()
				back := l.launch(name)
				stopPolling = l.pollReadiness(back)
				for ready, _ := back.Readiness(); !ready; ready, _ = back.Readiness() {
					time.Sleep(time.Millisecond)
				}
				if has := back.Spaces().Taken; has < before {
					t.Errorf("%s is ready with %d vehicles of the %d that were acknowledged before it", name, has, before)
				}
				time.Sleep(time.Second)
				if got := stopPolling(); !strings.HasSuffix(got, "joining, ready") {
					t.Errorf("%s, which is back, reported: %s", name, got)
				}
				t.Logf("%s left in %v", name, took)
				if _, err := back.Rebalance(t.Context()); err != nil {
					t.Errorf("rebalance: %v", err)
				}
			}
		})
		stop()
		load.Wait()
		l.settled(10 * time.Second)
		for _, x := range l.living() {
			for p := range acked {
				if _, in := x.Vehicle(p); !in {
					t.Errorf("%s was acknowledged, and %s lacks it", p, x.Name())
				}
			}
		}
		t.Logf("%d changes were acknowledged", len(acked))
		if len(acked) < 300 {
			t.Errorf("%d acknowledged changes are no load", len(acked))
		}
	})
}

// pollReadiness polls n's readiness every millisecond until end is called. end returns the results in order, with
// repeats collapsed.
func (l *lab) pollReadiness(n *testNode) (end func() string) {
	stop, done := make(chan struct{}), make(chan struct{})
	var answers []string
	go func() {
		defer close(done)
		for {
			ready, why := n.Readiness()
			if ready {
				why = "ready"
			}
			if len(answers) == 0 || answers[len(answers)-1] != why {
				answers = append(answers, why)
			}
			select {
			case <-stop:
				return
			case <-time.After(time.Millisecond):
			}
		}
	}()
	return func() string {
		close(stop)
		<-done
		return strings.Join(answers, ", ")
	}
}

// A partitioned CRDT node must still pass its liveness and readiness checks.
func TestAliveWhileCutOff(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry := l.cluster("larry", "gary", "harry")[0]
		l.cut([]string{"larry"}, []string{"gary", "harry"})
		l.eventually(20*time.Second, "larry alone", func() bool {
			return strings.Count(fmt.Sprint(larry.Members()), "failed") == 2
		})
		if err := larry.Alive(t.Context()); err != nil {
			t.Error(err)
		}
		if ready, why := larry.Readiness(); !ready {
			t.Errorf("larry is not ready: %s", why)
		}
		l.leave("larry")
		if err := larry.Alive(t.Context()); err == nil {
			t.Error("larry has ended, and is alive")
		}
	})
}

// If the replica's lock is never released, the liveness check must fail and blame the replica. Repeated checks must not
// pile up goroutines.
func TestStuckReplicaIsNotAlive(t *testing.T) {
	n := &testNode{Process: machine.New(t).Add("larry", 7000)}
	defer n.Host.Shutdown()
	n.Build()
	if ready, why := n.Readiness(); ready || why != "starting" {
		t.Errorf("a node that has not run reports %v %q", ready, why)
	}
	if err := n.Alive(t.Context()); err != nil {
		t.Error(err)
	}
	release, held, let := make(chan struct{}), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(let)
		n.WithLedgerLocked(func() {
			close(held)
			<-release
		})
	}()
	<-held
	ask := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		return n.Alive(ctx)
	}
	isStuck := func(err error) bool { return err != nil && strings.Contains(err.Error(), "no answer from the replica") }
	// On a busy machine, the first checks may time out before they even reach the replica.
	for late := time.Now().Add(30 * time.Second); !isStuck(ask()) && time.Now().Before(late); {
	}
	before := runtime.NumGoroutine()
	for range 100 {
		if err := ask(); !isStuck(err) {
			t.Errorf("the replica is held: %v", err)
		}
	}
	if more := runtime.NumGoroutine() - before; more > 20 { // allow for other tests' goroutines
		t.Errorf("%d goroutines wait for it", more)
	}
	close(release)
	<-let
	if err := n.Alive(t.Context()); err != nil {
		t.Errorf("let go: %v", err)
	}
}
