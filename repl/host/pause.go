package host

import (
	"syscall"
	"time"

	"parking/node"
	"parking/node/discover"
)

// stopTimeout limits the wait until a process has stopped.
const stopTimeout = 500 * time.Millisecond

// Post implements fault.Board.
func (d *directory) Post(name string, text []byte) error {
	return discover.PostNote(d.path, name, text)
}

// Notes implements fault.Board.
func (d *directory) Notes() map[string][]byte { return discover.ReadNotes(d.path) }

// IsStopped implements fault.Processes.
func (*directory) IsStopped(pid int) (stopped, isKnown bool) { return isStopped(pid) }

// pauseOrResume returns a function that pauses or resumes the process of a node. While it pauses a process, it holds
// the lock of the runtime directory. Otherwise it could pause a process that has this lock, and all other nodes would
// wait for the lock.
func pauseOrResume(dir string) node.Signal {
	return func(pid int, stop bool) error {
		if !stop {
			return syscall.Kill(pid, syscall.SIGCONT)
		}
		return discover.WithLock(dir, func() error {
			err := syscall.Kill(pid, syscall.SIGSTOP)
			for end := time.Now().Add(stopTimeout); err == nil && time.Now().Before(end); {
				time.Sleep(20 * time.Millisecond) // give all threads time to stop
				if stopped, isKnown := isStopped(pid); stopped || !isKnown {
					break
				}
			}
			return err
		})
	}
}
