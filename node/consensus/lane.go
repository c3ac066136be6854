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
	// answerTimeout is how long a node may take to acknowledge a message.
	answerTimeout = 2 * time.Second
	// maxUnanswered limits how many messages on a lane may wait for an acknowledgement.
	maxUnanswered = 16
)

// A groupLane carries messages to one node. It sends the next message without waiting for an answer to the last one.
// Otherwise a request on a slow link would first wait for the answers to several heartbeats.
//
// The other node acknowledges only the parts of a snapshot, and the messages that this node sends to describe itself.
// This node repeats its description regularly (see scheduleDescriptions), so it soon notices a broken lane. For all other
// messages, the algorithm in lot/raft has acknowledgements of its own.
type groupLane struct {
	*peer.Lane
	ctx        context.Context // ends when the lane closes; context.Cause returns the error that closed it
	close      context.CancelCauseFunc
	unanswered chan time.Time // when this node sent each message that still needs an acknowledgement
	done       chan struct{}  // closes when awaitAnswers has returned
}

// sendFrames sends frames in one or more messages, and opens a lane if there is none. It does not wait for the answer,
// so it cannot report that a message was lost on its way. isDescription means that the other node has to acknowledge
// the description of this node.
func (n *network) sendFrames(o *peerNode, self raft.Peer, isDescription bool, frames []raft.Frame) error {
	if o.lane == nil || o.lane.ctx.Err() != nil {
		l, err := n.openLane(o, func(d time.Duration) { n.setRoundTrip(o, d) })
		if err != nil {
			return err
		}
		o.lane = l
	}
	for {
		message, rest := encodeMessage(self, frames)
		message.Unconfirmed = !isDescription
		if err := o.lane.push(message); err != nil {
			return err
		}
		if len(rest) == 0 {
			return nil
		}
		frames = rest
	}
}

// openLane opens a lane to a node. After each answer, the lane calls report with the time since it sent the message.
func (n *network) openLane(o *peerNode, report func(time.Duration)) (*groupLane, error) {
	link, ok := n.Links.Link(o.name)
	if !ok {
		return nil, replicate.NotConnected(o.name)
	}
	l := &groupLane{unanswered: make(chan time.Time, maxUnanswered), done: make(chan struct{})}
	l.ctx, l.close = context.WithCancelCause(o.ctx)
	var err error
	if l.Lane, err = link.Lane(l.ctx, dialTimeout); err != nil {
		l.close(err)
		return nil, err
	}
	n.running.Go(func() {
		defer close(l.done)
		l.awaitAnswers(report)
	})
	return l, nil
}

// push sends a message. If too many messages have no answer yet, it waits until the next answer arrives.
func (l *groupLane) push(m *wire.PushRequest) error {
	if err := l.Send(m, answerTimeout); err != nil {
		l.close(err)
		return err
	}
	if m.GetUnconfirmed() {
		return nil
	}
	select {
	case l.unanswered <- time.Now():
		return nil
	case <-l.ctx.Done():
		return context.Cause(l.ctx)
	}
}

// awaitAnswers reads the answers until the lane closes. After a call of finish, it returns as soon as all messages have
// an answer. If an answer does not come in time, awaitAnswers closes the lane.
func (l *groupLane) awaitAnswers(report func(time.Duration)) {
	for {
		select {
		case sent, isOpen := <-l.unanswered:
			if !isOpen {
				return
			}
			if err := l.AwaitAnswer(answerTimeout); err != nil {
				l.close(err)
				return
			}
			report(time.Since(sent))
		case <-l.ctx.Done():
			return
		}
	}
}

// finish waits for the answers to all messages, and closes the lane. It returns an error if an answer is missing.
func (l *groupLane) finish() error {
	close(l.unanswered)
	<-l.done
	err := context.Cause(l.ctx)
	l.close(nil)
	return err
}
