package watch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"parking/lot"
	"parking/node/event"
)

// Events and commands must work over HTTP, including after a reconnect.
func TestClientAndServer(t *testing.T) {
	n := newTestNode("larry")
	server := Server{Tracer: n.Tracer, Exec: func(_ context.Context, line string) (string, lot.Code) { return "answer to " + line, lot.Full }}
	mux := http.NewServeMux()
	mux.Handle(server.Handler())
	s := httptest.NewServer(mux)
	defer s.Close()
	client := NewClient(s.Client(), s.URL)
	enough := errors.New("test: enough")
	for i := range 3 {
		plate := fmt.Sprint("CAR ", i)
		var got []string
		err := client.Events(t.Context(), true, func(events []*Event, now time.Time) error {
			if time.Since(now).Abs() > time.Minute {
				t.Errorf("the clock of the server shows %v", now)
			}
			for _, e := range events {
				if e.Kind == KindSnapshot {
					n.move(t, plate, false)
				}
				if got = append(got, e.Kind); e.Kind == KindChange {
					if e.Made[0].Plate != lot.Plate(plate) {
						t.Errorf("the change is %+v, want the entry of %s", e.Made, plate)
					}
					return enough
				}
			}
			return nil
		})
		if !errors.Is(err, enough) || !slices.Equal(got, []string{KindSnapshot, KindChange}) {
			t.Errorf("connection %d: %v, %v", i, got, err)
		}
		if answer, code, err := client.Exec(t.Context(), plate); answer != "answer to "+plate || code != lot.Full || err != nil {
			t.Errorf("the command got %q, %q, %v", answer, code, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := client.Events(ctx, true, func([]*Event, time.Time) error { cancel(); return nil }); err == nil {
		t.Error("the stream ended without an error")
	}
	s.Close()
	if err := client.Events(t.Context(), true, func([]*Event, time.Time) error { return nil }); err == nil {
		t.Error("a stream from a closed server")
	}
	if _, _, err := client.Exec(t.Context(), "read"); err == nil {
		t.Error("an answer from a closed server")
	}
}

// If the receiver fails, Follow must return its error and unsubscribe from the bus.
func TestReceiverFails(t *testing.T) {
	broken := errors.New("test: broken")
	for calls := range 4 {
		n := newTestNode("larry")
		sent := 0
		err := n.Follow(t.Context(), true, func(events []*Event, _ time.Time) error {
			if sent++; sent > calls {
				return broken
			}
			n.move(t, fmt.Sprint("CAR ", sent), false)
			return nil
		})
		if !errors.Is(err, broken) || sent != calls+1 || n.Bus.Applied.HasListeners() || n.Bus.Gate.HasListeners() {
			t.Errorf("after %d messages: %v", sent, err)
		}
	}
}

// The only node of a cluster exits immediately after leaving. The tracer must still send the final event, or the leave
// would look like a crash.
func TestLastEvents(t *testing.T) {
	n := newTestNode("larry")
	ctx, end := context.WithCancel(t.Context())
	var last []*Event
	_ = n.Follow(ctx, true, func(events []*Event, _ time.Time) error {
		if last = events; ctx.Err() == nil {
			n.Bus.Leaving.Emit(event.Leaving{})
			end()
		}
		return nil
	})
	if len(last) != 1 || last[0].Turn != TurnLeaving {
		t.Errorf("the last events are %+v", last)
	}
}
