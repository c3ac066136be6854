package bench

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"connectrpc.com/connect/v2"
	"golang.org/x/sync/errgroup"

	"parking/cmd/internal/bench/wire"
	"parking/cmd/internal/bench/wire/wireconnect"
	"parking/lot"
	"parking/node/event"
	"parking/node/wait"
)

const (
	// maxEntries caps the samples that one Entries or Clients RPC collects.
	maxEntries = 1 << 22
	// flushInterval is how often a node reports arrivals. Each arrival has its own timestamp, so frequent reports would
	// only add to the load being measured.
	flushInterval = time.Second
	// pollInterval is how often Entries checks whether it is done or needs to scan the lot.
	pollInterval = 100 * time.Millisecond
)

func (s *server) Entries(ctx context.Context, m *wire.EntriesRequest, stream wireconnect.BenchEntriesServerStream) error {
	if err := checkPlates(m.GetFirst(), m.GetCount(), maxEntries); err != nil {
		return err
	}
	a := arrivals{prefix: m.GetPrefix(), first: m.GetFirst(), seen: make([]bool, m.GetCount()), unsent: &wire.EntriesReply{}}
	detach := s.node.Events().Applied.Attach(a.addChanges)
	defer detach()
	a.needsScan.Store(time.Now().UnixNano() > m.GetBegin()) // we may have subscribed too late for the first entries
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
			break // the client has disconnected, which cancels ctx
		}
	}
	return cmp.Or(group.Wait(), ctx.Err())
}

// scanLot looks up every scheduled plate, to find remote entries that arrived without an event of their own.
func (s *server) scanLot(a *arrivals) {
	for i := range a.seen {
		number := a.first + uint64(i)
		if v, in := s.node.Vehicle(formatPlate(a.prefix, number)); in && v.Node != s.node.Name() {
			a.add(number, time.Now(), true)
		}
	}
}

// recordEntries records this node's share of the schedule m. If it falls behind, it catches up without skipping any.
func (s *server) recordEntries(ctx context.Context, m *wire.EntriesRequest, a *arrivals) error {
	timer, err := newPreciseTimer()
	if err != nil {
		return connect.NewError(connect.CodeUnavailable, err.Error())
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
			return connect.NewError(connect.CodeFailedPrecondition, err.Error())
		}
		a.add(number, time.Now(), false)
	}
	return nil
}

// arrivals tracks when each entry of a schedule first becomes visible on this replica.
type arrivals struct {
	prefix    string
	first     uint64      // plate number of entry 0
	needsScan atomic.Bool // addChanges may have missed some entries

	mu     sync.Mutex
	seen   []bool // indexed by plate number minus first
	unsent *wire.EntriesReply
}

// addChanges is the event listener for remote entries. Local ones are left to recordEntries.
func (a *arrivals) addChanges(step event.Applied) {
	if step.Via == event.Own {
		return
	}
	now := time.Now()
	for _, c := range step.Changes {
		if number, ok := parsePlate(c.Plate, a.prefix); ok && c.Kind == lot.Entered {
			a.add(number, now, false)
		}
	}
	if step.IsFullState {
		a.needsScan.Store(true)
	}
}

// add records a plate's arrival, ignoring duplicates and plates outside the schedule. late means that it was found by
// polling, so at is only an upper bound.
func (a *arrivals) add(number uint64, at time.Time, late bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := number - a.first // an underflow also fails the bounds check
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

func (a *arrivals) takeUnsent() *wire.EntriesReply {
	a.mu.Lock()
	defer a.mu.Unlock()
	reply := a.unsent
	a.unsent = &wire.EntriesReply{}
	return reply
}
