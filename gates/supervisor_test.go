package gates

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
)

// A fakeRecorder stands in for the ledger behind a Supervisor. It counts entries, refuses exits and panics on the
// plate BUG.
type fakeRecorder struct {
	entries atomic.Int64
	delay   time.Duration // how long each vehicle takes
	crashes atomic.Int64  // crashes reported by the supervisor
}

func (c *fakeRecorder) supervisor() *Supervisor[int64] {
	return NewSupervisor(func(_ lot.GateID, p Passage) (int64, error) {
		time.Sleep(c.delay)
		switch {
		case p.Plate == "BUG":
			panic("a bug in the ledger")
		case p.Out:
			return 0, lot.NotInLot(p.Plate)
		}
		return c.entries.Add(1), nil
	}, func(lot.GateID, string) { c.crashes.Add(1) }, func(lot.GateID, bool) {})
}

func TestStartPassStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeRecorder{}
		s := c.supervisor()
		defer s.Close()
		ctx := t.Context()
		if _, err := s.Pass(ctx, 1, Passage{Plate: "A"}); !errors.Is(err, ErrElsewhere) {
			t.Errorf("a gate that does not run answered %v", err)
		}
		if !s.Start(1) || s.Start(1) || !s.Runs(1) || s.Runs(2) {
			t.Error("Start starts once")
		}
		if n, err := s.Pass(ctx, 1, Passage{Plate: "A"}); n != 1 || err != nil {
			t.Errorf("passed with %d, %v", n, err)
		}
		if _, err := s.Pass(ctx, 1, Passage{Plate: "A", Out: true}); !errors.Is(err, lot.Absent) {
			t.Errorf("passing an absent vehicle out: got %v, want the ledger's refusal, lot.Absent", err)
		}
		if !s.Stop(1) || s.Stop(1) || s.Runs(1) {
			t.Error("Stop stops once")
		}
		if _, err := s.Pass(ctx, 1, Passage{Plate: "A"}); !errors.Is(err, ErrElsewhere) {
			t.Errorf("a gate that was stopped answered %v", err)
		}
		s.Close()
		if s.Start(1) {
			t.Error("a gate started after Close")
		}
	})
}

// A panic while a gate records a vehicle must reach the caller as ErrCrashed. Afterwards every gate must still work.
func TestGateRestartsAfterCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeRecorder{}
		s := c.supervisor()
		defer s.Close()
		s.Start(1)
		s.Start(2)
		if _, err := s.Pass(t.Context(), 1, Passage{Plate: "BUG"}); !errors.Is(err, ErrCrashed) {
			t.Errorf("the panic came as %v", err)
		}
		if err := s.Crash(t.Context(), 1); err != nil {
			t.Errorf("crash: %v", err)
		}
		for g := lot.GateID(1); g <= 2; g++ {
			if _, err := s.Pass(t.Context(), g, Passage{Plate: "A"}); err != nil {
				t.Errorf("gate %d after the crashes: %v", g, err)
			}
		}
		synctest.Wait() // a crash is reported only after the restart
		if n := c.crashes.Load(); n != 2 {
			t.Errorf("the supervisor reported %d crashes, want 2", n)
		}
	})
}

// After repeated crashes, the supervisor backs off before restarting a gate. Requests that time out in the meantime
// must not be carried out later.
func TestTimeoutWhileSupervisorBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeRecorder{}
		s := c.supervisor()
		defer s.Close()
		s.Start(1)
		for range 6 { // the sixth crash triggers the backoff
			if err := s.Crash(t.Context(), 1); err != nil {
				t.Fatal(err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		begin := time.Now()
		var wg sync.WaitGroup
		for range 200 {
			wg.Go(func() {
				if _, err := s.Pass(ctx, 1, Passage{Plate: "A"}); !errors.Is(err, ErrBusy) {
					t.Errorf("a gate that pauses answered %v", err)
				}
			})
		}
		wg.Wait()
		if took := time.Since(begin); took > 510*time.Millisecond {
			t.Errorf("gave up after %v", took)
		}
		time.Sleep(5 * time.Second)
		if n := c.entries.Load(); n != 0 {
			t.Errorf("%d requests were carried out after they had been given up", n)
		}
		if _, err := s.Pass(t.Context(), 1, Passage{Plate: "A"}); err != nil {
			t.Errorf("after the pause: %v", err)
		}
	})
}

// A request that races with Start and Stop must record its vehicle if and only if it reports success.
func TestStopUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeRecorder{delay: time.Millisecond}
		s := c.supervisor()
		var wg sync.WaitGroup
		var done atomic.Int64
		for i := range 200 {
			wg.Go(func() {
				time.Sleep(time.Duration(i%50) * time.Millisecond)
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i%17)*time.Millisecond)
				defer cancel()
				switch _, err := s.Pass(ctx, 1, Passage{Plate: lot.Plate(fmt.Sprint(i))}); {
				case err == nil:
					done.Add(1)
				case !errors.Is(err, ErrElsewhere) && !errors.Is(err, ErrBusy):
					t.Errorf("passing vehicle %d while the gate stops and starts: got %v, want nil, ErrElsewhere or ErrBusy", i, err)
				}
			})
		}
		for range 10 {
			s.Start(1)
			time.Sleep(4 * time.Millisecond)
			s.Stop(1)
			time.Sleep(time.Millisecond)
		}
		wg.Wait()
		s.Close()
		if did, said := c.entries.Load(), done.Load(); did != said || did == 0 {
			t.Errorf("%d requests were carried out, %d succeeded", did, said)
		}
	})
}
