package replicate

import (
	"context"
	"time"

	"parking/lot/crdt"
)

const (
	// paceWindow is how many mutations a writer may get ahead of a peer before it blocks. It is a small fraction of the
	// mutation log, so that even with many writers, peers can catch up without a full state transfer.
	paceWindow = crdt.DefaultLog / 16
	// pullThreshold is the lag at which a writer asks a peer to pull. The peer then usually catches up before the
	// writer has to block.
	pullThreshold = paceWindow / 4
	// maxReportAge is how long a progress report stays valid. A peer that has been silent for longer may be frozen, so
	// writers don't wait for it.
	maxReportAge = 500 * time.Millisecond
)

// A progressReport tracks how far a peer has got with this replica's own mutations, for flow control. It is refreshed
// whenever the peer pulls or acknowledges a push.
type progressReport struct {
	seen    uint64    // highest sequence number that the peer has confirmed
	at      time.Time // time of the latest report, or zero
	pulling bool      // the peer is fetching a largeDelta and will pull again unprompted
}

// recordProgress notes that a peer has confirmed our mutations up to seen, and wakes any writers blocked in Pace.
func (s *senders) recordProgress(name string, seen uint64) {
	s.mu.Lock()
	if to := s.sender(name); to != nil {
		to.progress = progressReport{seen: max(seen, to.progress.seen), at: time.Now()}
	}
	s.mu.Unlock()
	s.reported.Send()
}

// setPulling stops Pace from asking a peer to pull until its next progress report.
func (s *senders) setPulling(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if to := s.sender(name); to != nil {
		to.progress.pulling = true
	}
}

// slowNodes returns the peers that should be asked to pull, and reports whether any responsive peer trails lastSeq, our
// latest sequence number, by more than paceWindow.
func (s *senders) slowNodes(names []string, lastSeq uint64) (slow []string, mustWait bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		to := s.all[name]
		if to == nil || to.progress.seen+pullThreshold >= lastSeq {
			continue
		}
		if time.Since(to.progress.at) > maxReportAge {
			continue
		}
		if !to.progress.pulling {
			slow = append(slow, name)
		}
		if to.progress.seen+paceWindow < lastSeq {
			mustWait = true
		}
	}
	return slow, mustWait
}

// Pace applies backpressure to a writer. It blocks while a responsive peer is too far behind this replica's mutations,
// or until ctx is done.
//
// It asks lagging peers to pull over a direct connection, because gossip is likely to be late under such load.
func (r *Replicator) Pace(ctx context.Context) {
	for {
		reported := r.senders.reported.Next()
		slow, mustWait := r.senders.slowNodes(r.peers.Names(), r.store.OwnChanges())
		r.senders.requestPull(slow)
		if !mustWait {
			return
		}
		select {
		case <-reported:
		case <-time.After(maxReportAge):
		case <-ctx.Done():
			return
		}
	}
}
