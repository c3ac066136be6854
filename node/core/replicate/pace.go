package replicate

import (
	"context"
	"time"

	"parking/lot/crdt"
)

const (
	// paceWindow is how many mutations a writer may be ahead of another node before it waits for that node. A log
	// holds 16 times as many, so even with many writers no node has to fetch a whole state.
	paceWindow = crdt.DefaultLog / 16
	// pullThreshold is how many mutations a node may be behind before the writer makes it pull. Usually the node then
	// catches up before the writer has to wait.
	pullThreshold = paceWindow / 4
	// maxReportAge is how long a node's latest progress report counts. Writers do not wait for a node with an older
	// report, because it may be frozen.
	maxReportAge = 500 * time.Millisecond
)

// A progressReport says how many of this replica's mutations a node has. Nodes report their progress when they pull,
// and when they acknowledge a push.
type progressReport struct {
	seen    uint64    // the node has this replica's mutations up to this sequence number
	at      time.Time // when the report came; zero if there is none
	pulling bool      // the node is receiving a large answer, and will then pull again by itself
}

// recordProgress records that a node has this replica's mutations up to the sequence number seen.
func (s *senders) recordProgress(name string, seen uint64) {
	s.mu.Lock()
	if to := s.sender(name); to != nil {
		to.progress = progressReport{seen: max(seen, to.progress.seen), at: time.Now()}
	}
	s.mu.Unlock()
	s.reported.Send()
}

// setPulling records that a node is receiving a large answer, and will then pull again by itself.
func (s *senders) setPulling(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if to := s.sender(name); to != nil {
		to.progress.pulling = true
	}
}

// slowNodes returns the nodes that should pull soon. mustWait reports whether any node is more than paceWindow
// mutations behind. lastSeq is the sequence number of this replica's latest mutation.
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

// Pace blocks a writer while another node is more than paceWindow mutations behind. It does not wait for nodes that
// have stopped reporting their progress, and it returns early if ctx ends.
//
// Pace itself makes slow nodes pull, because under load the gossip about new mutations is late.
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
