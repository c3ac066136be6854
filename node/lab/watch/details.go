package watch

import (
	"context"
	"errors"
	"slices"
)

// The details are the events of the kind KindCopy, and GroupState.Tail. Only the subjects of the page need them, and they
// multiply a node's work for its stream. So a hub asks the nodes for them only while somebody looks at a subject.

var errDetailsChanged = errors.New("the hub needs other details")

// WantDetails makes the hub pass on copies of pushes and the ends of the logs, until the caller calls stop.
func (h *Hub) WantDetails() (stop func()) {
	add := func(n int) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.detailReaders += n
		h.updateDetails()
	}
	add(1)
	return func() { add(-1) }
}

// updateDetails decides whether the hub needs details. The caller must hold h.mu.
func (h *Hub) updateDetails() {
	hasSubject := h.slide != nil && h.slide.Subject != ""
	wanted := h.detailReaders > 0 || hasSubject
	if wanted != h.hasDetails {
		h.hasDetails = wanted
		h.detailsChanged.Send()
	}
}

// streamContext returns the context for a call of Source.Events, and a channel that closes when the hub needs another call.
func (h *Hub) streamContext(ctx context.Context) (_ context.Context, changed <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return withOmitDetails(ctx, !h.hasDetails), h.detailsChanged.Next()
}

// The context carries the choice, because the signatures of Source.Events and Tracer.Follow are released.
type omitDetailsKey struct{}

func withOmitDetails(ctx context.Context, omit bool) context.Context {
	return context.WithValue(ctx, omitDetailsKey{}, omit)
}

func omitsDetails(ctx context.Context) bool { return ctx.Value(omitDetailsKey{}) == true }

// dropDetails removes the details that a node of version 0.3 sends without being asked.
func dropDetails(events []*Event) []*Event {
	for _, e := range events {
		if e.Kind == KindGroup {
			e.Group.Tail = nil
		}
	}
	return slices.DeleteFunc(events, func(e *Event) bool { return e.Kind == KindCopy })
}
