package gates

import (
	"testing"
	"testing/synctest"
	"time"
)

// While Close is waiting for a busy gate, Start must refuse to start another, which would outlive the Supervisor.
func TestNoGateStartsWhileSupervisorCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeRecorder{delay: time.Second}
		s := c.supervisor()
		s.Start(1)
		go func() { _, _ = s.Pass(t.Context(), 1, Passage{Plate: "A"}) }()
		synctest.Wait() // until the gate is busy with the vehicle
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			s.Close()
		}()
		synctest.Wait() // until Close is blocked on the gate
		select {
		case <-closed:
			t.Fatal("Close did not wait for the gate at work")
		default:
		}
		if s.Start(2) {
			t.Error("a gate started while the supervisor was closing")
		}
		<-closed
		if on := s.Running(); len(on) > 0 {
			t.Errorf("after Close the gates %v run", on)
			s.Close() // stop the leftover gates, or synctest would wait for their goroutines
		}
	})
}
