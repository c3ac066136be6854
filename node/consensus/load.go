package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"parking/lot"
	"parking/node/consensus/raft"
	"parking/node/saved"
)

const (
	// loadBatchSize is how many vehicles Load proposes concurrently. Other users' requests queue behind the whole
	// batch, so it must not be too large.
	loadBatchSize = 4000
	// maxLoadAttempts limits how often Load proposes a request whose outcome is unknown.
	maxLoadAttempts = 3
)

// Load adds saved vehicles, each with its original gate, node and time of entry, and skips those already in the lot. It
// is not atomic: after an error, some of them may have been added.
func (l *Ledger) Load(ctx context.Context, vehicles []lot.Vehicle) (loaded int, err error) {
	if err := l.awaitInit(); err != nil {
		return 0, l.explain(err)
	}
	seed := fmt.Sprint(l.Self, l.Now().UnixNano())
	for batch := range slices.Chunk(vehicles, loadBatchSize) {
		var added atomic.Int64
		var isUnknown atomic.Bool
		var requests errgroup.Group
		for _, v := range batch {
			requests.Go(func() error { // one request per vehicle, since a request has only one timestamp
				r := lot.Request{Movements: []lot.Movement{{Plate: v.Plate, Gate: v.Gate}}}
				isAdded, err := l.enterWithRetry(l.loop.Write, encodeRequest(saved.Author(v.Node, seed), v.Since, r))
				if isAdded {
					added.Add(1)
				}
				if errors.Is(err, lot.Unknown) {
					isUnknown.Store(true)
				}
				return err
			})
		}
		err := requests.Wait()
		loaded += int(added.Load())
		if isUnknown.Load() { // the first error may have been a plain refusal
			return loaded, l.explain(raft.ErrUnknown)
		}
		if err != nil {
			return loaded, err
		}
		if ctx.Err() != nil {
			return loaded, ctx.Err()
		}
	}
	return loaded, nil
}

// enterWithRetry proposes a command that admits a vehicle, and reports whether the vehicle was added. It makes up to
// maxLoadAttempts attempts while the outcome is unknown.
func (l *Ledger) enterWithRetry(write func([]byte) (answer any, err error), command []byte) (isAdded bool, err error) {
	for attempt := 1; ; attempt++ {
		answer, err := write(command)
		if errors.Is(err, raft.ErrUnknown) && attempt < maxLoadAttempts {
			continue
		}
		if errors.Is(err, raft.ErrClosed) && attempt > 1 { // the others may still commit an earlier attempt
			err = raft.ErrUnknown
		}
		if err != nil {
			return false, l.explain(err)
		}
		refusal := answer.(requestResult).err
		if errors.Is(refusal, lot.Present) {
			return attempt > 1, nil // on a retry, assume that an earlier attempt committed
		}
		return refusal == nil, refusal
	}
}
