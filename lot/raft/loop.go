package raft

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
	"time"
)

// ErrClosed is the error for requests to a process that is ending. These requests have changed nothing.
var ErrClosed = errors.New("this process is ending")

// A Loop runs a GroupMember in the goroutine that calls Run, and its Disk in another one. All other methods are safe
// for concurrent use.
type Loop struct {
	member *GroupMember
	writer diskWriter
	send   func(self Peer, out []Frame)
	// Run calls StatusChanged when any field of the status except Heard has changed. StatusChanged must not block.
	StatusChanged func(before, now Status)
	TimerChanged  func(Timer)   // likewise for the election timer, which every heartbeat resets
	wake          chan struct{} // has an element if there is new input

	mu           sync.Mutex
	pendingInput Input
	pendingRead  *sharedRead // Invariant: nil, or in pendingInput. So no caller shares a Read that the member has begun
	status       Status
	closed       bool
}

// NewLoop returns a loop that does nothing before Run. The loop calls send when this member has messages for others
// (out), and when its description of itself (self) has changed. send must not block.
func NewLoop(c Config, send func(self Peer, out []Frame)) *Loop {
	l := &Loop{
		send:          send,
		StatusChanged: func(before, now Status) {},
		TimerChanged:  func(Timer) {},
		wake:          make(chan struct{}, 1),
	}
	l.writer = diskWriter{disk: c.Disk, wake: make(chan struct{}, 1)}
	background := c.Background
	c.Background = func(f func()) {
		background(func() {
			f()
			l.Add(Input{}) // wakes the member, which may be waiting for the result
		})
	}
	l.member = New(c, time.Now())
	l.status = l.member.status()
	return l
}

// Recover calls [GroupMember.Recover]. The caller must call it before Run.
func (l *Loop) Recover(records [][]byte) error {
	err := l.member.Recover(records)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.status = l.member.status()
	return err
}

// Run runs the member until ctx ends, or until the member stops. In the second case, it returns [GroupMember.Err].
func (l *Loop) Run(ctx context.Context) error {
	var writing sync.WaitGroup
	writing.Go(func() { l.writer.run(l.Add) })
	defer writing.Wait()
	defer close(l.writer.wake)
	defer l.close()
	l.send(l.Status().Self, nil)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.wake:
		case <-timer.C:
		}
		l.gatherRequests()
		l.mu.Lock()
		in := l.pendingInput
		l.pendingInput = Input{}
		l.pendingRead = nil
		l.mu.Unlock()
		now := time.Now()
		electionTimer := l.member.timer()
		out, next := l.member.Step(now, in)
		if err := l.member.Err(); err != nil {
			return err
		}
		l.writer.add(l.member.TakeSaves())
		status := l.member.status()
		l.mu.Lock()
		before := l.status
		l.status = status
		l.mu.Unlock()
		if len(out) > 0 || status.Self != before.Self {
			l.send(status.Self, out)
		}
		if !status.equalsExceptHeard(before) {
			l.StatusChanged(before, status)
		}
		if t := l.member.timer(); t != electionTimer {
			l.TimerChanged(t)
		}
		timer.Reset(time.Until(next))
	}
}

// gatherRequests waits while other goroutines add requests, so that the member can put more of them into one batch. It
// returns when no more requests come.
func (l *Loop) gatherRequests() {
	last := 0
	for {
		runtime.Gosched()
		l.mu.Lock()
		count := len(l.pendingInput.Writes)
		if l.pendingRead != nil {
			count += l.pendingRead.callers
		}
		l.mu.Unlock()
		if count == last {
			return
		}
		last = count
	}
}

// Add passes an input to the member. It does not block.
func (l *Loop) Add(in Input) {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		in.refuse()
		return
	}
	l.pendingInput.add(in)
	l.mu.Unlock()
	l.wakeUp()
}

func (l *Loop) wakeUp() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *Loop) close() {
	l.mu.Lock()
	l.closed = true
	in := l.pendingInput
	l.mu.Unlock()
	in.refuse()
	m := l.member
	m.writes.failBatches(m.writes.lastSeq, ErrUnknown)
	for _, req := range m.reads.inflight {
		Input{Reads: req.reads}.refuse()
	}
	Input{Writes: m.writes.waiting, Reads: m.reads.waiting}.refuse()
}

// add appends a later input to this one, so that one call of Step handles both.
func (in *Input) add(more Input) {
	in.Frames = append(in.Frames, more.Frames...)
	in.Writes = append(in.Writes, more.Writes...)
	in.Reads = append(in.Reads, more.Reads...)
	in.Lost = append(in.Lost, more.Lost...)
	in.Ended = append(in.Ended, more.Ended...)
	in.Receiving = append(in.Receiving, more.Receiving...)
	in.Missed = append(in.Missed, more.Missed...)
	in.Saved = append(in.Saved, more.Saved...)
	in.IsLeaving = in.IsLeaving || more.IsLeaving
	in.MustHurry = in.MustHurry || more.MustHurry
	in.HasStranger = in.HasStranger || more.HasStranger
	in.RoundTrip = cmp.Or(more.RoundTrip, in.RoundTrip)
	if more.Peers != nil {
		in.Peers = more.Peers
	}
}

func (in Input) refuse() {
	for _, w := range in.Writes {
		w.Answer(nil, ErrClosed)
	}
	for _, r := range in.Reads {
		r.Answer(ErrClosed)
	}
}

// A blockedWrite is the Write of a goroutine that waits in Loop.Write.
type blockedWrite struct {
	Write
	result any // set before done closes, like err
	err    error
	done   chan struct{}
}

func (w *blockedWrite) answer(result any, err error) {
	w.result, w.err = result, err
	close(w.done)
}

// Write blocks until the group has carried out a command, and returns the answer of this member's Machine.
func (l *Loop) Write(command []byte) (answer any, err error) {
	w := &blockedWrite{done: make(chan struct{})}
	w.Write = Write{Command: command, Answer: w.answer}
	l.Add(Input{Writes: []*Write{&w.Write}})
	<-w.done
	return w.result, w.err
}

// A sharedRead is the one Read of all goroutines that have called Loop.Read since the last step.
type sharedRead struct {
	callers int
	err     error // set before done closes
	done    chan struct{}
}

func (r *sharedRead) answer(err error) {
	r.err = err
	close(r.done)
}

// Read blocks until this member has everything that the group had committed when Read was called.
func (l *Loop) Read() error {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return ErrClosed
	}
	if l.pendingRead == nil {
		l.pendingRead = &sharedRead{done: make(chan struct{})}
		l.pendingInput.Reads = append(l.pendingInput.Reads, &Read{Answer: l.pendingRead.answer})
		l.wakeUp()
	}
	r := l.pendingRead
	r.callers++
	l.mu.Unlock()
	<-r.done
	return r.err
}

// Status returns the member's status.
func (l *Loop) Status() Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.status
}
