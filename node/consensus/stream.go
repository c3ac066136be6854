package consensus

import (
	"context"
	"time"

	"parking/lot/wire"
	"parking/node/consensus/raft"
	"parking/node/core/peer"
	"parking/node/core/replicate"
)

const (
	// dialTimeout allows for the two round trips of opening a stream, which can take over a second on a slow link.
	dialTimeout = 3 * time.Second
	// ackTimeout bounds both writing a message and waiting for its acknowledgement.
	ackTimeout = 2 * time.Second
	// maxInflight limits the messages on a stream that are awaiting acknowledgement.
	maxInflight = 16
)

// A raftStream is a connection for sending Raft messages to one peer. Messages are pipelined. Otherwise a request on a
// slow link would have to wait for the round trips of several heartbeats.
//
// The peer acknowledges only snapshot parts and the messages sent to describe this node, since Raft has its own
// acknowledgements for everything else. Descriptions are repeated regularly (see scheduleDescriptions), so a broken
// stream is soon noticed.
type raftStream struct {
	*peer.Lane
	ctx      context.Context // done once the stream is closed; its cause says why
	close    context.CancelCauseFunc
	inflight chan time.Time // send times of the messages awaiting acknowledgement
	done     chan struct{}  // closed when readAcks returns
}

// sendFrames sends frames to p in one or more messages, opening a stream if necessary. If isDescription is set, p is
// asked to acknowledge them. sendFrames doesn't wait for that, so a nil error doesn't imply delivery.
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

// openStream dials p. The stream calls onAck with the round-trip time of each acknowledged message.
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

// push sends m. If m needs an acknowledgement, push then blocks until there is room for it in s.inflight.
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

// readAcks reads acknowledgements until the stream is closed, or until finish has been called and none are outstanding.
// It closes the stream if one times out.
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

// finish waits for the outstanding acknowledgements and closes the stream. It returns an error if any is missing.
func (s *raftStream) finish() error {
	close(s.inflight)
	<-s.done
	err := context.Cause(s.ctx)
	s.close(nil)
	return err
}
