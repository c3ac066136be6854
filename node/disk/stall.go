package disk

import (
	"errors"
	"fmt"
	"time"
)

const (
	defaultTimeout = time.Minute
	// closingTimeout caps Config.Timeout after Hurry. It is still long enough for an fsync on a slow disk.
	closingTimeout = 2 * time.Second
	// stallDelay is how long a disk operation may block before OnStall is called.
	stallDelay = 3 * time.Second
	// waitStep is the tick with which await measures time. Counting ticks instead of reading the clock keeps a paused
	// or suspended process from mistaking the pause for a hung disk.
	waitStep = 100 * time.Millisecond
)

var errTimedOut = errors.New("the disk has not answered")

// Hurry caps [Config.Timeout] at two seconds, even for operations in flight, so that a hung disk doesn't hold up shutdown.
func (j *Journal) Hurry() { j.isInHurry.Store(true) }

// await runs a blocking disk operation with a timeout. The operation can't be cancelled, so a timeout leaks its
// goroutine. Once the journal has failed with a timeout, await returns immediately without running call.
//
// If writes block too, as after fsfreeze, a CRDT node freezes without warning. A Raft node still gives up, but its process
// can't exit until the write returns.
func (j *Journal) await(call func() error) error {
	if errors.Is(j.Err(), errTimedOut) {
		return errTimedOut
	}
	done := make(chan error, 1)
	go func() { done <- call() }()
	step := time.NewTimer(waitStep)
	defer step.Stop()
	for waited := waitStep; ; waited += waitStep {
		select {
		case err := <-done:
			return err
		case <-step.C:
			step.Reset(waitStep)
		}
		switch {
		case waited >= j.Timeout, waited >= closingTimeout && j.isInHurry.Load():
			return fmt.Errorf("%w for %.0f s", errTimedOut, waited.Seconds())
		case waited == stallDelay && j.OnStall != nil:
			j.OnStall(waited)
		}
	}
}

// openFile calls FS.Open with a timeout, because opening a file involves an fsync of the directory.
func (j *Journal) openFile(name string) (File, error) {
	var f File
	err := j.await(func() (err error) {
		f, err = j.FS.Open(name)
		return err
	})
	if err != nil {
		return nil, err // don't read f, which a timed-out call may still set
	}
	return f, nil
}

func (j *Journal) awaitWrite(write func([]byte, int64) (int, error), b []byte, offset int64) error {
	return j.await(func() error {
		_, err := write(b, offset)
		return err
	})
}

// A directWriter is a memory-mapped File that can also write with system calls, as the segments of a [Dir] can.
type directWriter interface {
	writeDirectly(b []byte, offset int64) (int, error)
}

// writeSegment writes to the active segment. With AwaitsWrites, it bypasses the mapping so that the write can time out.
func (j *Journal) writeSegment(b []byte, offset int64) (err error) {
	if j.AwaitsWrites {
		if f, ok := j.file.(directWriter); ok {
			err = j.awaitWrite(f.writeDirectly, b, offset)
			if err != nil {
				j.buffer = nil // a timed-out write may still be reading the buffer
			}
			return err
		}
	}
	_, err = j.file.WriteAt(b, offset)
	return err
}
