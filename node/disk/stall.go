package disk

import (
	"errors"
	"fmt"
	"time"
)

const (
	defaultTimeout = time.Minute
	// closingTimeout replaces Config.Timeout after Hurry. A slow disk still finishes a sync in this time.
	closingTimeout = 2 * time.Second
	// stallDelay is how long the journal waits for the disk before it calls OnStall.
	stallDelay = 3 * time.Second
	// waitStep is the unit in which the journal counts the time. A pause or a sleep of the process counts as one step,
	// however long it lasts.
	waitStep = 100 * time.Millisecond
)

// errTimedOut is the error for a disk that has not finished a call in time.
var errTimedOut = errors.New("the disk has not answered")

// Hurry shortens Config.Timeout to two seconds, because the process wants to end.
func (j *Journal) Hurry() { j.isInHurry.Store(true) }

// await makes a call to the disk, and gives up if the call hangs. Nothing can interrupt such a call, so its goroutine
// stays behind, and the journal makes no further call.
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

// openFile opens a file for writing, which syncs its directory.
func (j *Journal) openFile(name string) (File, error) {
	var f File
	err := j.await(func() (err error) {
		f, err = j.FS.Open(name)
		return err
	})
	if err != nil {
		return nil, err // a call that hangs may still set f
	}
	return f, nil
}

// awaitWrite is await for a write.
func (j *Journal) awaitWrite(write func([]byte, int64) (int, error), b []byte, offset int64) error {
	return j.await(func() error {
		_, err := write(b, offset)
		return err
	})
}

// A directWriter is a File that can also write without its mapped memory. The segments of a [Dir] implement it.
type directWriter interface {
	writeDirectly(b []byte, offset int64) (int, error)
}

// writeSegment writes to the latest segment.
func (j *Journal) writeSegment(b []byte, offset int64) (err error) {
	if j.AwaitsWrites {
		if f, ok := j.file.(directWriter); ok {
			err = j.awaitWrite(f.writeDirectly, b, offset)
			if err != nil {
				j.buffer = nil // a call that hangs may still read it
			}
			return err
		}
	}
	_, err = j.file.WriteAt(b, offset)
	return err
}
