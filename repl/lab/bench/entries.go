package bench

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/node/core/wait"
	"parking/node/event"
	"parking/repl/lab/bench/wire"
)

const (
	// maxEntries is the maximum number of plates in one Entries call.
	maxEntries = 1 << 22
	// flushInterval is how often a node reports arrivals. Each arrival has its own timestamp, so frequent reports would
	// only add to the load being measured.
	flushInterval = time.Second
	// pollInterval is how often a node checks whether it has every entry, or needs to search its lot for some.
	pollInterval = 100 * time.Millisecond
)

func (s *server) Entries(
	ctx context.Context, req *connect.Request[wire.EntriesRequest], stream *connect.ServerStream[wire.EntriesReply],
) error {
	m := req.Msg
	if err := checkPlates(m.GetFirst(), m.GetCount(), maxEntries); err != nil {
		return err
	}
	a := arrivals{prefix: m.GetPrefix(), first: m.GetFirst(), seen: make([]bool, m.GetCount()), unsent: &wire.EntriesReply{}}
	detach := s.node.Events().Applied.Attach(a.addChanges)
	defer detach()
	a.needsScan.Store(time.Now().UnixNano() > m.GetBegin()) // addChanges may have missed the first entries
	group, recording := errgroup.WithContext(ctx)
	group.Go(func() error { return s.recordEntries(recording, m, &a) })
	lastFlush := time.Now()
	missing := len(a.seen)
	for missing > 0 && wait.For(recording, pollInterval) {
		if a.needsScan.Swap(false) {
			s.scanLot(&a)
		}
		if a.countUnsent() < missing && time.Since(lastFlush) < flushInterval {
			continue
		}
		lastFlush = time.Now()
		reply := a.takeUnsent()
		missing -= len(reply.Entries)
		if stream.Send(reply) != nil {
			break // the caller has gone, which cancels ctx
		}
	}
	return cmp.Or(group.Wait(), ctx.Err())
}

// scanLot searches the lot for requested plates that other nodes have recorded, and adds them to the arrivals.
func (s *server) scanLot(a *arrivals) {
	for i := range a.seen {
		number := a.first + uint64(i)
		if v, in := s.node.Vehicle(formatPlate(a.prefix, number)); in && v.Node != s.node.Name() {
			a.add(number, time.Now(), true)
		}
	}
}

// recordEntries records the entries that the request m assigns to this node, each when it is due or as soon as possible
// after that.
func (s *server) recordEntries(ctx context.Context, m *wire.EntriesRequest, a *arrivals) error {
	timer, err := newPreciseTimer()
	if err != nil {
		return connect.NewError(connect.CodeUnavailable, err)
	}
	defer timer.close()
	stride := uint64(max(1, m.GetStride()))
	for i := uint64(m.GetOffset()); i < uint64(m.GetCount()); i += stride {
		due := time.Unix(0, m.GetBegin()+int64(i*m.GetInterval()))
		if !timer.sleepUntil(ctx, due) {
			return context.Cause(ctx)
		}
		number := m.GetFirst() + i
		if _, err := s.node.Track(ctx, s.newEntry(m.GetPrefix(), number)); err != nil {
			return connect.NewError(connect.CodeFailedPrecondition, err)
		}
		a.add(number, time.Now(), false)
	}
	return nil
}

// arrivals collects the requested plates that have appeared in the lot.
type arrivals struct {
	prefix    string
	first     uint64      // lowest number of the requested plates
	needsScan atomic.Bool // whether requested plates may have appeared that addChanges has not seen

	mu     sync.Mutex
	seen   []bool // whether the plate with the number first+i has appeared
	unsent *wire.EntriesReply
}

// addChanges adds requested plates that a step has brought into the lot. It leaves out this node's own entries, because
// recordEntries adds them.
func (a *arrivals) addChanges(step event.Applied) {
	if step.Way == event.Own {
		return
	}
	now := time.Now()
	for _, c := range step.Changes {
		if number, ok := parsePlate(c.Plate, a.prefix); ok && c.Kind == lot.Entered {
			a.add(number, now, false)
		}
	}
	if step.Whole {
		a.needsScan.Store(true)
	}
}

// add records that a plate has appeared. It ignores plates that were not requested or had already appeared. late is
// true if only scanLot has found the plate, so that the plate appeared before the time at.
func (a *arrivals) add(number uint64, at time.Time, late bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := number - a.first // wraps around to a very large number if number is below first
	if i >= uint64(len(a.seen)) || a.seen[i] {
		return
	}
	a.seen[i] = true
	a.unsent.Entries = append(a.unsent.Entries, uint32(i))
	a.unsent.At = append(a.unsent.At, at.UnixNano())
	if late {
		a.unsent.Late++
	}
}

func (a *arrivals) countUnsent() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.unsent.Entries)
}

// takeUnsent returns the plates that have appeared since the last call.
func (a *arrivals) takeUnsent() *wire.EntriesReply {
	a.mu.Lock()
	defer a.mu.Unlock()
	reply := a.unsent
	a.unsent = &wire.EntriesReply{}
	return reply
}
