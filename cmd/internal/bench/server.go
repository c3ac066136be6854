package bench

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"connectrpc.com/connect/v2"

	"parking/cmd/internal/bench/wire"
	"parking/cmd/internal/bench/wire/wireconnect"
	"parking/lot"
	"parking/node"
	"parking/node/core/peer"
	"parking/node/event"
	"parking/node/member"
)

// maxBatch is the limit on movements per Load RPC.
const maxBatch = 1 << 14

// Handler returns n's benchmark service and the path to mount it on. It subscribes to n's events for good, so that
// failovers are timestamped when they happen rather than when the driver next polls.
func Handler(n node.Internals, version string) (path string, h http.Handler) {
	s := &server{node: n, version: version}
	settle := func() { s.settled.Store(time.Now().UnixNano()) }
	settleGates := func() {
		s.gatesSettled.Store(time.Now().UnixNano())
		settle()
	}
	n.Events().Member.Attach(func(m event.MemberChanged) {
		previous := s.alive.Swap(int64(m.Alive))
		if previous != int64(m.Alive) {
			settle()
		}
	})
	n.Events().Gate.Attach(func(event.Gate) { settleGates() })
	n.Events().Applied.Attach(func(step event.Applied) {
		if step.IsFullState || slices.ContainsFunc(step.Changes, func(c lot.Change) bool { return c.Kind == lot.Claimed }) {
			settleGates()
		}
	})
	return peer.NewService(1<<16, func(rpcs *connect.Server) { wireconnect.RegisterBenchHandler(rpcs, s) })
}

// server implements the Bench service. The RPCs are documented in bench.proto.
type server struct {
	node         node.Internals
	version      string
	alive        atomic.Int64 // live member count
	settled      atomic.Int64 // last change to alive or the gates, in Unix nanoseconds
	gatesSettled atomic.Int64 // like settled, but ignoring membership
}

// newEntry builds the entry for a plate number, assigning gates round-robin.
func (s *server) newEntry(prefix string, number uint64) lot.Movement {
	gates := uint64(max(1, s.node.Gates()))
	return lot.Movement{Plate: formatPlate(prefix, number), Gate: lot.GateID(1 + number%gates)}
}

// checkPlates rejects a range that is longer than maxCount or could overflow a plate's six digits.
func checkPlates(first uint64, count uint32, maxCount int) error {
	if int(count) > maxCount || first >= platesPerPrefix-uint64(maxCount) {
		return connect.Errorf(connect.CodeInvalidArgument, "%d plates from number %d on are too many for one call", count, first)
	}
	return nil
}

func (s *server) Load(ctx context.Context, m *wire.LoadRequest) (*wire.LoadReply, error) {
	if err := checkPlates(m.GetFirst(), m.GetCount(), maxBatch); err != nil {
		return nil, err
	}
	moves := make([]lot.Movement, 0, m.GetCount())
	for i := range uint64(m.GetCount()) {
		move := s.newEntry(m.GetPrefix(), m.GetFirst()+i)
		move.Out = m.GetOut()
		if move.Out {
			if _, in := s.node.Vehicle(move.Plate); !in {
				continue
			}
		}
		moves = append(moves, move)
	}
	if len(moves) > 0 {
		if _, err := s.node.Track(ctx, moves...); err != nil {
			return nil, connect.NewError(connect.CodeFailedPrecondition, err.Error())
		}
	}
	return &wire.LoadReply{Moved: uint32(len(moves))}, nil
}

func (s *server) Stats(context.Context, *wire.StatsRequest) (*wire.StatsReply, error) {
	now := s.node.Status()
	m := &wire.StatsReply{
		Node:     now.Node,
		Version:  s.version,
		Digest:   now.Digest[:],
		Lag:      now.Lag,
		Queue:    uint64(max(0, now.Queue)),
		Taken:    uint64(s.node.Spaces().Taken),
		Packets:  now.Sent.Packets,
		Gossip:   now.Sent.Gossip,
		Streams:  now.Sent.Streams,
		Welcomed: unixNano(now.Welcomed),
		Ready:    unixNano(now.Ready),
		Ledger:   now.Ledger,
		Leader:   now.Group.Leader,
	}
	for _, seq := range now.Version {
		m.Changes += seq
	}
	for _, other := range s.node.Members() { // sorted by name
		if other.Status == member.Alive {
			m.Alive = append(m.Alive, other.Name)
		}
	}
	for _, g := range s.node.GateStates() {
		m.Owners = append(m.Owners, strings.Join(g.Owners, "+"))
	}
	// Read the times after the state. Otherwise a gate that starts during this call would be reported with an earlier time.
	m.Settled = s.settled.Load()
	m.GatesSettled = s.gatesSettled.Load()
	return m, nil
}

// unixNano returns t in Unix nanoseconds, or 0 for the zero time.
func unixNano(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}
