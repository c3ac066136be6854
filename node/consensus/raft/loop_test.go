package raft

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func newTestLoop(number int, send func(Peer, []Frame)) *Loop {
	return NewLoop(Config{
		Machine: newTestState(), Rand: rand.New(rand.NewPCG(uint64(number), 1)), Log: slog.New(slog.DiscardHandler), Background: func(f func()) { go f() },
	}, send)
}

// startGroup runs three members until ctx is done, and returns once all are voters and know the leader. Their network
// drops everything while isCut is true.
func startGroup(ctx context.Context, isCut *atomic.Bool) (all []*Loop) {
	var mu sync.Mutex
	byID := func(id ID) *Loop {
		mu.Lock()
		defer mu.Unlock()
		for _, l := range all {
			if l.Status().Self.ID == id {
				return l
			}
		}
		return nil
	}
	for i := range 3 {
		l := newTestLoop(i, func(_ Peer, out []Frame) {
			for _, f := range out {
				if to := byID(f.To); to != nil && !isCut.Load() {
					to.Add(Input{Frames: []Frame{f}})
				}
			}
		})
		mu.Lock()
		all = append(all, l)
		mu.Unlock()
		go l.Run(ctx)
	}
	for isReady := false; !isReady; time.Sleep(10 * time.Millisecond) {
		isReady = true
		for _, l := range all {
			peers := []Peer{}
			for _, o := range all {
				if o != l {
					peers = append(peers, o.Status().Self)
				}
			}
			l.Add(Input{Peers: peers})
			s := l.Status()
			isReady = isReady && len(s.Voters) == 3 && s.Leader != 0
		}
	}
	return all
}

func TestStatusIsReportedBeforeSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var loops [2]*Loop
		var appends atomic.Int32
		for i := range loops {
			var reported Status
			loops[i] = newTestLoop(i, func(self Peer, out []Frame) {
				if now := loops[i].Status(); self == reported.Self && len(now.Uncommitted()) > 0 {
					appends.Add(1)
					if !now.equalsExceptHeard(reported) {
						t.Errorf("member %d sends before it has reported its log", i)
					}
				}
				loops[1-i].Add(Input{Peers: []Peer{self}, Frames: out})
			})
			loops[i].StatusChanged = func(_, now Status) { reported = now }
		}
		for _, l := range loops {
			go func() { _ = l.Run(t.Context()) }()
		}
		for !loops[0].Status().IsBootstrapped {
			time.Sleep(tick)
		}
		if _, err := loops[0].Write([]byte("+A")); err != nil || appends.Load() == 0 {
			t.Errorf("the write returned %v after %d appends", err, appends.Load())
		}
	})
}

// A request is a read or write that counts the answers it gets. It is a read if its name begins with "read".
type request struct {
	name    string
	answers atomic.Int32
	err     error // the last answer
}

func (r *request) input() Input {
	answer := func(err error) {
		r.err = err
		r.answers.Add(1)
	}
	if strings.HasPrefix(r.name, "read") {
		return Input{Reads: []*Read{{Answer: answer}}}
	}
	return Input{Writes: []*Write{{Command: []byte("+1"), Answer: func(_ any, err error) { answer(err) }}}}
}

// Every request that races with the loop's shutdown must get exactly one answer.
func TestRequestsWhileLoopCloses(t *testing.T) {
	for range 20 {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		l := newTestLoop(1, func(Peer, []Frame) {})
		var running sync.WaitGroup
		running.Go(func() { l.Run(ctx) })
		if err := l.Read(); !errors.Is(err, ErrTooFew) {
			t.Fatalf("a member alone answers %v", err)
		}
		// Force l.mu into starvation mode, in which waiters get it in FIFO order: hold it until they have been queued
		// for over a millisecond, then release it and grab it straight back. The loop should then close between two of
		// the callers.
		l.mu.Lock()
		began, requests := time.Now(), make([]request, 64)
		var waiting atomic.Int32
		for i := range requests {
			if i == len(requests)/2 {
				stop()
			}
			requests[i].name = []string{"read", "write"}[i%2]
			running.Go(func() {
				waiting.Add(1)
				l.Add(requests[i].input())
			})
		}
		for int(waiting.Load()) < len(requests) || time.Since(began) < 2*time.Millisecond {
			runtime.Gosched()
		}
		l.mu.Unlock()
		l.mu.Lock()
		for began = time.Now(); time.Since(began) < time.Millisecond; {
			runtime.Gosched()
		}
		l.mu.Unlock()
		running.Wait()
		for i := range requests {
			if r := &requests[i]; r.answers.Load() != 1 {
				t.Fatalf("request %d, a %s, got %d answers", i, r.name, r.answers.Load())
			}
		}
	}
}

// Concurrent calls to Read may share one answer, but a call must not join a read that is already in progress, or it
// could return stale data.
func TestLateReadIsNotShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isCut atomic.Bool
		l := startGroup(t.Context(), &isCut)[0]
		if err := l.Read(); err != nil {
			t.Fatal(err)
		}
		isCut.Store(true)
		ended := make(chan time.Time, 2)
		for range 2 {
			go func() {
				if l.Read() == nil {
					t.Error("a read has succeeded without a majority")
				}
				ended <- time.Now()
			}()
			time.Sleep(100 * time.Millisecond)
		}
		if first, second := <-ended, <-ended; !second.After(first) {
			t.Error("the second read has ended with the first one")
		}
	})
}

// On shutdown, every pending request must be answered. A write that may still commit gets ErrUnknown, and any other
// request gets ErrClosed.
func TestCloseAnswersWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		var isCut atomic.Bool
		all := startGroup(ctx, &isCut)
		isCut.Store(true)
		requests := make([][]*request, len(all))
		for i, l := range all {
			for _, name := range []string{"write underway", "read underway", "write waiting", "read waiting"} {
				r := &request{name: name}
				requests[i] = append(requests[i], r)
				l.Add(r.input())
				synctest.Wait()
			}
		}
		stop()
		synctest.Wait()
		for i := range all {
			for _, r := range requests[i] {
				want := ErrClosed
				if r.name == "write underway" {
					want = ErrUnknown
				}
				if r.answers.Load() != 1 || !errors.Is(r.err, want) {
					t.Errorf("member %d: a %s got %d answers, the last one %v; want %v", i, r.name, r.answers.Load(), r.err, want)
				}
			}
		}
	})
}

func BenchmarkGroup(b *testing.B) {
	all := startGroup(b.Context(), new(atomic.Bool))
	leader, follower := all[0], all[1]
	if leader.Status().Leader != leader.Status().Self.ID {
		for _, l := range all {
			if l.Status().Leader == l.Status().Self.ID {
				leader, follower = l, all[0]
			}
		}
	}
	for _, at := range []struct {
		name string
		*Loop
	}{{"leader", leader}, {"follower", follower}} {
		for _, clients := range []int{1, 128} {
			run := func(name string, request func(i int) error) {
				b.Run(fmt.Sprintf("%s at=%s clients=%d", name, at.name, clients), func(b *testing.B) {
					var wg sync.WaitGroup
					for c := range clients {
						wg.Go(func() {
							for i := c; i < b.N; i += clients {
								if err := request(c); err != nil {
									b.Error(err)
									return
								}
							}
						})
					}
					wg.Wait()
					b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "requests/s")
				})
			}
			run("write", func(c int) error { _, err := at.Write(fmt.Appendf(nil, "+plate %d", c)); return err })
			run("read", func(int) error { return at.Read() })
		}
	}
}
