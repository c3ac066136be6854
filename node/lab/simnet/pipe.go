package simnet

import (
	"io"
	"os"
	"sync"
	"time"

	"parking/node/wait"
)

// A Pipe is a one-way, in-order byte stream in which each write has its own delivery time. It is safe for concurrent use.
type Pipe struct {
	maxSize int
	blocked func() <-chan struct{}
	changed wait.Signal

	mu            sync.Mutex
	segments      []segment
	size          int       // unread bytes
	ended         bool      // End was called
	err           error     // set by Close
	written       time.Time // see WrittenAt
	readDeadline  time.Time
	writeDeadline time.Time
}

// A segment holds one write's data, or the error passed to End.
type segment struct {
	data    []byte
	err     error
	written time.Time
	due     time.Time // earliest delivery
	isHeld  *bool     // set by Hold; shared with its release function
}

func (s *segment) isOnHold() bool { return s.isHeld != nil && *s.isHeld }

// NewPipe returns a Pipe whose writers block once maxSize bytes are buffered; 0 means no limit. Reads stall while the
// blocked callback returns a non-nil channel, and check again when it is closed. The callback runs with the pipe locked.
func NewPipe(maxSize int, blocked func() <-chan struct{}) *Pipe {
	return &Pipe{maxSize: maxSize, blocked: blocked}
}

func (p *Pipe) isWritable() bool { return p.err == nil && !p.ended }
func (p *Pipe) isFull() bool     { return p.maxSize > 0 && p.size >= p.maxSize }

// Write queues a copy of b for delivery at due. It blocks while the pipe is full.
func (p *Pipe) Write(b []byte, due time.Time) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.isWritable() && p.isFull() {
		if hasPassed(p.writeDeadline) {
			return 0, os.ErrDeadlineExceeded
		}
		p.wait(nil, p.writeDeadline)
	}
	if !p.isWritable() {
		return 0, io.ErrClosedPipe
	}
	p.add(segment{data: append([]byte(nil), b...), written: time.Now(), due: due})
	return len(b), nil
}

// Hold queues a copy of b for delivery when release is called. It ignores the size limit.
func (p *Pipe) Hold(b []byte) (release func(), err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isWritable() {
		return nil, io.ErrClosedPipe
	}
	isHeld := new(true)
	p.add(segment{data: append([]byte(nil), b...), isHeld: isHeld})
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		*isHeld = false
		p.changed.Send()
	}, nil
}

// End closes the write side. Readers drain the pipe and then get err, no earlier than due.
func (p *Pipe) End(err error, due time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.ended = true
		p.add(segment{err: err, due: due})
	}
}

// Hasten caps the delivery time of all queued data at due.
func (p *Pipe) Hasten(due time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.segments {
		if due.Before(p.segments[i].due) {
			p.segments[i].due = due
		}
	}
	p.changed.Send()
}

// add queues a segment, delaying it if it would overtake the previous one. The caller must hold p.mu.
func (p *Pipe) add(next segment) {
	if n := len(p.segments); n > 0 && next.due.Before(p.segments[n-1].due) {
		next.due = p.segments[n-1].due
	}
	p.segments = append(p.segments, next)
	p.size += len(next.data)
	p.changed.Send()
}

// Close aborts the pipe. Unlike [Pipe.End], it makes reads fail with err even if data is buffered.
func (p *Pipe) Close(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil {
		p.err = err
		p.changed.Send()
	}
}

// Read blocks until data is due or the read deadline passes. It never combines data from several writes.
func (p *Pipe) Read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		until := p.readDeadline
		blocked := p.blocked()
		switch {
		case p.err != nil:
			return 0, p.err
		case hasPassed(until):
			return 0, os.ErrDeadlineExceeded
		case blocked != nil || len(p.segments) == 0 || p.segments[0].isOnHold():
		case time.Now().Before(p.segments[0].due):
			if due := p.segments[0].due; until.IsZero() || due.Before(until) {
				until = due
			}
		case p.segments[0].err != nil:
			return 0, p.segments[0].err
		default:
			first := &p.segments[0]
			n := copy(b, first.data)
			p.size -= n
			p.written = first.written
			first.data = first.data[n:]
			if len(first.data) == 0 {
				p.segments = p.segments[1:]
			}
			p.changed.Send()
			return n, nil
		}
		p.wait(blocked, until)
	}
}

// WrittenAt returns when the most recently read data was passed to Write.
func (p *Pipe) WrittenAt() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.written
}

// SetReadDeadline is like [net.Conn.SetReadDeadline].
func (p *Pipe) SetReadDeadline(t time.Time) { p.setDeadline(&p.readDeadline, t) }

// SetWriteDeadline is like [net.Conn.SetWriteDeadline].
func (p *Pipe) SetWriteDeadline(t time.Time) { p.setDeadline(&p.writeDeadline, t) }

func (p *Pipe) setDeadline(deadline *time.Time, t time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	*deadline = t
	p.changed.Send()
}

// wait releases p.mu and sleeps until the pipe changes, blocked is closed, or the deadline (if nonzero) passes.
func (p *Pipe) wait(blocked <-chan struct{}, until time.Time) {
	changed := p.changed.Next()
	p.mu.Unlock()
	defer p.mu.Lock()
	var due <-chan time.Time
	if !until.IsZero() {
		due = time.After(time.Until(until))
	}
	select {
	case <-changed:
	case <-blocked:
	case <-due:
	}
}

func hasPassed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }
