package raft

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
	"time"
)

// ErrClosed is returned for requests that a stopping or stopped [Loop] rejects. Such requests have had no effect.
var ErrClosed = errors.New("this process is ending")

// A Loop drives a [GroupMember] in real time. The member runs in the goroutine that calls [Loop.Run], and its disk
// writes in a second one. The other methods are safe for concurrent use. See consensus.New for how a node sets the
// callbacks.
type Loop struct {
	member *GroupMember
	writer diskWriter
	send   func(self Peer, out []Frame)
	// StatusChanged is called from Run when any status field other than Heard changes. It must not block.
	StatusChanged func(before, now Status)
	// TimerChanged is called from Run when the election timer changes, as it does on every heartbeat. It must not block.
	TimerChanged func(Timer)
	wake         chan struct{} // signals new input

	mu           sync.Mutex
	pendingInput Input
	pendingRead  *sharedRead // nil or part of pendingInput, so that no caller joins a read that has already begun
	status       Status
	closed       bool
}

// NewLoop returns a Loop for a new member. It starts no goroutines.
//
// Run calls send once at the start, and then whenever there are outgoing messages or the member's description of itself
// changes. send must not block.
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
			l.Add(Input{}) // wake the member, which may be waiting for the result
		})
	}
	l.member = New(c, time.Now())
	l.status = l.member.status()
	return l
}

// Recover calls [GroupMember.Recover]. It must be called before Run.
func (l *Loop) Recover(records [][]byte) error {
	err := l.member.Recover(records)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.status = l.member.status()
	return err
}

// Run drives the member until ctx is done or the member fails, in which case it returns [GroupMember.Err]. Outstanding
// requests fail with [ErrUnknown] if they are writes in flight, and with [ErrClosed] otherwise.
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
		if status.Self != before.Self {
			l.send(status.Self, out) // StatusChanged may need to look up the new ID
			out = nil
		}
		if !status.equalsExceptHeard(before) {
			l.StatusChanged(before, status)
		}
		if len(out) > 0 {
			l.send(status.Self, out) // only now, so that no peer reports an effect before its cause is reported here
		}
		if t := l.member.timer(); t != electionTimer {
			l.TimerChanged(t)
		}
		timer.Reset(time.Until(next))
	}
}

// gatherRequests yields the processor for as long as other goroutines keep adding requests, so that more of them
// share a batch.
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

// Add queues input for the next Step without blocking. If the Loop has stopped, any reads and writes in the input fail
// with [ErrClosed].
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

// add merges a later input into in, so that a single Step can handle both.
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

// A blockedWrite hands the outcome of a Write to the goroutine waiting in Loop.Write.
type blockedWrite struct {
	Write
	result any // result and err are set before done is closed
	err    error
	done   chan struct{}
}

func (w *blockedWrite) answer(result any, err error) {
	w.result, w.err = result, err
	close(w.done)
}

// Write proposes command, blocks until this member has applied it, and returns the result of [Machine.Apply]. If the
// error is [ErrUnknown], the command may still take effect.
func (l *Loop) Write(command []byte) (answer any, err error) {
	w := &blockedWrite{done: make(chan struct{})}
	w.Write = Write{Command: command, Answer: w.answer}
	l.Add(Input{Writes: []*Write{&w.Write}})
	<-w.done
	return w.result, w.err
}

// A sharedRead coalesces all calls to Loop.Read between two steps into a single Read.
type sharedRead struct {
	callers int
	err     error // set before done is closed
	done    chan struct{}
}

func (r *sharedRead) answer(err error) {
	r.err = err
	close(r.done)
}

// Read blocks until this member has applied everything that was committed before the call. If it returns nil, a
// subsequent read of the Machine is linearizable.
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

// Status returns the member's status as of the latest Step.
func (l *Loop) Status() Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.status
}
