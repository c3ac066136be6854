package bench

import (
	"context"
	"slices"
	"time"

	"connectrpc.com/connect/v2"
	"golang.org/x/sync/errgroup"

	"parking/cmd/internal/bench/wire"
	"parking/lot"
)

// maxClients is the limit per Clients RPC.
const maxClients = 4096

func (s *server) Clients(ctx context.Context, m *wire.ClientsRequest) (*wire.ClientsReply, error) {
	if err := checkPlates(m.GetFirst(), m.GetClients(), maxClients); err != nil {
		return nil, err
	}
	all := make([][]uint64, m.GetClients())
	begin := time.Now()
	end := begin.Add(time.Duration(m.GetDuration()))
	group, ctx := errgroup.WithContext(ctx)
	for i := range all {
		request := s.recordNextMovement
		if m.GetReads() {
			request = s.readVehicle
		}
		vehicle := s.newEntry(m.GetPrefix(), m.GetFirst()+uint64(i))
		group.Go(func() (err error) {
			all[i], err = runClient(ctx, end, maxEntries/len(all), func() error { return request(ctx, &vehicle) })
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, connect.NewError(connect.CodeFailedPrecondition, err.Error())
	}
	elapsed := time.Since(begin)
	return &wire.ClientsReply{Latencies: slices.Concat(all...), Elapsed: uint64(elapsed)}, nil
}

// runClient calls request in a closed loop until it reaches end or limit, and returns the latencies in nanoseconds.
// Unless a request fails, it stops only after an even number, so that every entry is followed by its exit.
func runClient(ctx context.Context, end time.Time, limit int, request func() error) (latencies []uint64, err error) {
	begin := time.Now()
	for {
		if len(latencies)%2 == 0 {
			if !begin.Before(end) || len(latencies) >= limit || ctx.Err() != nil {
				return latencies, context.Cause(ctx)
			}
		}
		if err := request(); err != nil {
			return nil, err
		}
		now := time.Now()
		latencies = append(latencies, uint64(now.Sub(begin)))
		begin = now
	}
}

// recordNextMovement records next and flips its direction for the following call.
func (s *server) recordNextMovement(ctx context.Context, next *lot.Movement) error {
	_, err := s.node.Track(ctx, *next)
	next.Out = !next.Out
	return err
}

// readVehicle does the work of "read PLATE" and discards the result.
func (s *server) readVehicle(ctx context.Context, m *lot.Movement) error {
	err := s.node.CatchUp(ctx)
	s.node.Vehicle(m.Plate)
	return err
}
