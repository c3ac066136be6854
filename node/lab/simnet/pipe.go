package simnet

import (
	"io"
	"os"
	"sync"
	"time"

	"parking/node/core/wait"
)

// A Pipe carries bytes in memory. Writers choose when their bytes arrive, but the order never changes.
type Pipe struct {
	maxSize int
	blocked func() <-chan struct{}
	changed wait.Signal

	mu            sync.Mutex
	segments      []segment
	size          int       // the total size of all parts, in bytes
	ended         bool      // End was called
	err           error     // the error of Close, or nil
	written       time.Time // of the part that was read last
	readDeadline  time.Time
	writeDeadline time.Time
}

// A segment is the data of one write, or the error of End.
type segment struct {
	data    []byte
	err     error
	written time.Time
	due     time.Time // when readers get the part
	isHeld  *bool     // readers wait while it points to true; nil unless Hold has added the part
}

func (s *segment) isOnHold() bool { return s.isHeld != nil && *s.isHeld }

// NewPipe returns a pipe that holds about maxSize bytes, or any number if maxSize is 0. Writers wait while the pipe is
// full. Readers wait for data. If blocked returns a channel, readers also wait until this channel closes.
func NewPipe(maxSize int, blocked func() <-chan struct{}) *Pipe {
	return &Pipe{maxSize: maxSize, blocked: blocked}
}

func (p *Pipe) isWritable() bool { return p.err == nil && !p.ended }
func (p *Pipe) isFull() bool     { return p.maxSize > 0 && p.size >= p.maxSize }

// Write copies b into the pipe. Readers get the copy at the time due.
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

// Hold copies b into the pipe, even if the pipe is full. Readers get the copy when the caller calls release.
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

// End ends the pipe. Readers get err after everything that was written, and not before the time due.
func (p *Pipe) End(err error, due time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.ended = true
		p.add(segment{err: err, due: due})
	}
}

// Hasten lets everything in the pipe arrive at the time due, unless it arrives sooner anyway.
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

// add appends a part to the pipe. The caller must hold p.mu.
func (p *Pipe) add(next segment) {
	if n := len(p.segments); n > 0 && next.due.Before(p.segments[n-1].due) {
		next.due = p.segments[n-1].due
	}
	p.segments = append(p.segments, next)
	p.size += len(next.data)
	p.changed.Send()
}

// Close ends the pipe at once. Readers get err, and no more data.
func (p *Pipe) Close(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil {
		p.err = err
		p.changed.Send()
	}
}

// Read reads data that has arrived. It blocks until data arrives, or until the deadline.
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

// WrittenAt returns when Write was called with the data that Read returned last.
func (p *Pipe) WrittenAt() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.written
}

// SetReadDeadline works like the method of a net.Conn.
func (p *Pipe) SetReadDeadline(t time.Time) { p.setDeadline(&p.readDeadline, t) }

// SetWriteDeadline works like the method of a net.Conn.
func (p *Pipe) SetWriteDeadline(t time.Time) { p.setDeadline(&p.writeDeadline, t) }

func (p *Pipe) setDeadline(deadline *time.Time, t time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	*deadline = t
	p.changed.Send()
}

// wait returns when the pipe changes, when the given channel closes, or at the given time. It unlocks p.mu meanwhile.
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
