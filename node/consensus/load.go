package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/lot/raft"
	"parking/node/lab/saved"
)

const (
	// loadBatchSize is how many vehicles Load adds at once. Requests of other users wait until the group has carried out the
	// whole portion, so it must not be too large.
	loadBatchSize = 4000
	// maxLoadAttempts limits how often Load sends the same request if the group does not answer.
	maxLoadAttempts = 3
)

// Load adds saved vehicles with the gate, the node and the time of their entries. It skips vehicles that are in the lot
// already. If Load returns an error, a part of the vehicles may be in the lot.
func (l *Ledger) Load(ctx context.Context, vehicles []lot.Vehicle) (loaded int, err error) {
	if err := l.awaitInit(); err != nil {
		return 0, l.explain(err)
	}
	seed := fmt.Sprint(l.Self, l.Now().UnixNano())
	for batch := range slices.Chunk(vehicles, loadBatchSize) {
		var added atomic.Int64
		var requests errgroup.Group
		for _, v := range batch {
			requests.Go(func() error { // a single request would give all vehicles the same time
				r := lot.Request{Movements: []lot.Movement{{Plate: v.Plate, Gate: v.Gate}}}
				isAdded, err := l.enterWithRetry(l.loop.Write, encodeRequest(saved.Author(v.Node, seed), v.Since, r))
				if isAdded {
					added.Add(1)
				}
				return err
			})
		}
		err := requests.Wait()
		loaded += int(added.Load())
		if err != nil {
			return loaded, err
		}
		if ctx.Err() != nil {
			return loaded, ctx.Err()
		}
	}
	return loaded, nil
}

// enterWithRetry sends the request for an entry, and repeats it if the group does not answer, up to maxLoadAttempts times
// in all. It reports whether the request has added the vehicle.
func (l *Ledger) enterWithRetry(write func([]byte) (answer any, err error), command []byte) (isAdded bool, err error) {
	for attempt := 1; ; attempt++ {
		answer, err := write(command)
		if errors.Is(err, raft.ErrUnknown) && attempt < maxLoadAttempts {
			continue
		}
		if err != nil {
			return false, l.explain(err)
		}
		refusal := answer.(requestResult).err
		if errors.Is(refusal, lot.Present) {
			return attempt > 1, nil // an earlier attempt, whose result was unknown, has probably added the vehicle
		}
		return refusal == nil, refusal
	}
}
