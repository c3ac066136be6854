package watch

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/node/core/wait"
)

const (
	// If a node has sent nothing for this number of heartbeat intervals, the hub closes the connection and calls the node
	// again.
	maxMissedHeartbeats = 4
	// If a node has been silent for longer than silenceGrace, the page says that it does not hear the node. A shorter
	// silence is normal: the connections of a leaving node break a little before its process ends.
	silenceGrace = time.Second
	// The hub tries again to reach a node after minBackoff, and then doubles this time up to maxBackoff.
	minBackoff, maxBackoff = 50 * time.Millisecond, 2 * time.Second
)

var errSnapshotArrived = errors.New("the snapshot has arrived")

// A Source is a process of a node that a hub can follow.
type Source struct {
	Host lot.Host
	// Events calls receive with the events of the process, and with the time on its host. Now and then it calls receive
	// without events, to show that the process runs. It returns when ctx ends, when the connection breaks, or when
	// receive returns an error. The hub may change the events.
	Events func(ctx context.Context, receive func(events []*Event, now time.Time) error) error
	// Dead reports whether the process has ended.
	Dead func() bool
}

// follow adds the events of a process to the hub until ctx ends or the process has ended.
// A refused connection reveals a crash, which follow backdates to the moment the stream broke.
func (h *Hub) follow(ctx context.Context, s Source) {
	heard := time.Now()
	canFollow := true
	var firstBreak time.Time // since the process was last heard; its port may refuse connections only a moment later
	for backoff := minBackoff; ; backoff = min(2*backoff, maxBackoff) {
		begin := time.Now()
		var err error
		if canFollow {
			heard, err = h.stream(ctx, s, heard)
		}
		broken := time.Now()
		if heard.After(firstBreak) || broken.Sub(firstBreak) > silenceGrace {
			firstBreak = broken
		}
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errDetailsChanged):
			continue
		case errors.Is(err, errRestarted) || s.Dead():
			h.addLife(s.Host, TurnDied, "", firstBreak)
			return
		case !canFollow:
		case connect.CodeOf(err) == connect.CodeUnimplemented:
			canFollow = false
			h.addLife(s.Host, TurnSilent, "its version of parking has no live page", broken)
		case errors.Is(err, errMalformed):
			canFollow = false
			h.addLife(s.Host, TurnSilent, "this page does not understand it", broken)
		case broken.Sub(heard) > silenceGrace:
			h.addLife(s.Host, TurnSilent, "no answer", broken)
		}
		if err != nil {
			h.Log.Debug("cannot follow a node", "peer", s.Host.Node, "err", err)
		}
		if broken.Sub(begin) > maxBackoff { // the connection worked for a while
			backoff = minBackoff
		}
		wait.For(ctx, backoff)
	}
}

// stream receives events until the connection breaks, the process is silent for too long, or the hub needs other details.
// heard is the time when the process sent something last, and stream returns the new time.
func (h *Hub) stream(ctx context.Context, s Source, heard time.Time) (time.Time, error) {
	ctx, changed := h.streamContext(ctx)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		if wait.Until(ctx, changed) {
			cancel(errDetailsChanged)
		}
	}()
	var missed atomic.Int32
	go func() {
		// Count intervals instead of measuring the time. If this process itself was paused, the pause then counts as
		// one interval only, and the hub does not give up the connection.
		for missed.Add(1) <= maxMissedHeartbeats {
			if !wait.For(ctx, heartbeatInterval) {
				break
			}
		}
		cancel(nil)
	}()
	begin := time.Now()
	answered := false
	var offset Millis
	var commits commitOrder
	receive := func(events []*Event, theirs time.Time) error {
		now := time.Now()
		missed.Store(0)
		heard = now
		if !answered {
			answered = true
			offset = clockOffset(begin, now, theirs)
		}
		for _, e := range events {
			if err := e.check(s.Host); err != nil {
				return err
			}
			e.shiftTimes(-offset)
		}
		h.addEvents(s.Host, commits.reorder(events), now)
		return nil
	}
	err := s.Events(ctx, func(events []*Event, theirs time.Time) error {
		if err := receive(events, theirs); err != nil {
			return err
		}
		if !h.isAwaited(s.Host) {
			return nil
		}
		// The hub needs a new snapshot, and each call of Events begins with a snapshot.
		err := s.Events(ctx, func(events []*Event, theirs time.Time) error {
			if err := receive(events, theirs); err != nil {
				return err
			}
			return errSnapshotArrived
		})
		if errors.Is(err, errSnapshotArrived) {
			return nil
		}
		return err
	})
	if errors.Is(context.Cause(ctx), errDetailsChanged) {
		err = errDetailsChanged
	}
	return heard, err
}

// clockOffset returns by how much the clock of another host is ahead. theirs is what that clock showed at some moment
// between asked and answered. If the clocks may be equal, the result is 0.
func clockOffset(asked, answered, theirs time.Time) Millis {
	uncertainty := answered.Sub(asked) / 2
	offset := theirs.Sub(asked.Add(uncertainty))
	if offset.Abs() <= uncertainty {
		return 0
	}
	return Millis(float64(offset.Microseconds()) / 1000)
}

// shiftTimes corrects those times in the event that come from the clock of the event's host.
func (e *Event) shiftTimes(by Millis) {
	e.At += by
	if e.Sent != 0 {
		e.Sent += by
	}
	if e.Kind == KindSnapshot {
		e.Nodes[0].Started += by
	}
}
