package consensus

import (
	"context"
	"time"

	"parking/lot/raft"
	"parking/lot/wire"
	"parking/node/core/peer"
	"parking/node/core/replicate"
)

const (
	// dialTimeout is how long a node may take to accept the connection of a lane. This takes two round trips, which can be
	// more than a second on a slow link.
	dialTimeout = 3 * time.Second
	// ackTimeout is how long a node may take to acknowledge a message.
	ackTimeout = 2 * time.Second
	// maxInflight limits how many messages on a lane may wait for an acknowledgement.
	maxInflight = 16
)

// A raftStream carries messages to one node. It sends the next message without waiting for an answer to the last one.
// Otherwise a request on a slow link would first wait for the answers to several heartbeats.
//
// The other node acknowledges only the parts of a snapshot, and the messages that this node sends to describe itself.
// This node repeats its description regularly (see scheduleDescriptions), so it soon notices a broken lane. For all other
// messages, the algorithm in lot/raft has acknowledgements of its own.
type raftStream struct {
	*peer.Lane
	ctx      context.Context // ends when the lane closes; context.Cause returns the error that closed it
	close    context.CancelCauseFunc
	inflight chan time.Time // qualifier this node sent each message that still needs an acknowledgement
	done     chan struct{}  // closes when readAcks has returned
}

// sendFrames sends frames in one or more messages, and opens a lane if there is none. It does not wait for the answer,
// so it cannot report that a message was lost on its way. isDescription means that the other node has to acknowledge
// the description of this node.
func (t *transport) sendFrames(p *peerNode, self raft.Peer, isDescription bool, frames []raft.Frame) error {
	if p.stream == nil || p.stream.ctx.Err() != nil {
		s, err := t.openStream(p, func(d time.Duration) { t.setRoundTrip(p, d) })
		if err != nil {
			return err
		}
		p.stream = s
	}
	for {
		message, rest := encodeMessage(self, frames)
		message.Unconfirmed = !isDescription
		if err := p.stream.push(message); err != nil {
			return err
		}
		if len(rest) == 0 {
			return nil
		}
		frames = rest
	}
}

// openStream opens a lane to a node. After each answer, the lane calls report with the time since it sent the message.
func (t *transport) openStream(p *peerNode, onAck func(time.Duration)) (*raftStream, error) {
	link, ok := t.Links.Link(p.name)
	if !ok {
		return nil, replicate.NotConnected(p.name)
	}
	s := &raftStream{inflight: make(chan time.Time, maxInflight), done: make(chan struct{})}
	s.ctx, s.close = context.WithCancelCause(p.ctx)
	var err error
	s.Lane, err = link.Lane(s.ctx, dialTimeout)
	if err != nil {
		s.close(err)
		return nil, err
	}
	t.running.Go(func() {
		defer close(s.done)
		s.readAcks(onAck)
	})
	return s, nil
}

// push sends a message. If too many messages have no answer yet, it waits until the next answer arrives.
func (s *raftStream) push(m *wire.PushRequest) error {
	if err := s.Send(m, ackTimeout); err != nil {
		s.close(err)
		return err
	}
	if m.GetUnconfirmed() {
		return nil
	}
	select {
	case s.inflight <- time.Now():
		return nil
	case <-s.ctx.Done():
		return context.Cause(s.ctx)
	}
}

// readAcks reads the answers until the lane closes. After a call of finish, it returns as soon as all messages have
// an answer. If an answer does not come in time, readAcks closes the lane.
func (s *raftStream) readAcks(onAck func(time.Duration)) {
	for {
		select {
		case sent, isOpen := <-s.inflight:
			if !isOpen {
				return
			}
			if err := s.AwaitAnswer(ackTimeout); err != nil {
				s.close(err)
				return
			}
			onAck(time.Since(sent))
		case <-s.ctx.Done():
			return
		}
	}
}

// finish waits for the answers to all messages, and closes the lane. It returns an error if an answer is missing.
func (s *raftStream) finish() error {
	close(s.inflight)
	<-s.done
	err := context.Cause(s.ctx)
	s.close(nil)
	return err
}
