package host

import (
	"fmt"
	"syscall"
	"time"

	"parking/node"
	"parking/node/core/cluster"
	"parking/repl/rundir"
)

const (
	stopTimeout  = 500 * time.Millisecond // how long a process has to react to SIGSTOP
	stopInterval = 20 * time.Millisecond  // delay before each check, so that all threads have time to stop
)

// Post implements fault.Board.
func (d *directory) Post(name string, text []byte) error {
	return rundir.PostNote(d.path, name, text)
}

// Notes implements fault.Board.
func (d *directory) Notes() map[string][]byte { return rundir.ReadNotes(d.path) }

// IsStopped implements fault.Processes.
func (*directory) IsStopped(pid int) (stopped, isKnown bool) { return isStopped(pid) }

// StartTime lets package fault tell a paused process from a later one with the same ID.
func (*directory) StartTime(pid int) (start string, isKnown bool) { return startTime(pid) }

// ClusterID lets package fault tell this cluster's pauses from those of other clusters on this host.
func (d *directory) ClusterID() string {
	id := d.id()
	return id.Cluster + "/" + id.Fingerprint
}

// Everyone lets package fault find a stopped member that has missed a cookie rotation.
func (d *directory) Everyone() (all []cluster.Neighbour) {
	entries, _ := rundir.List(d.path) // Neighbours reports the error
	for _, e := range entries {
		all = append(all, neighbourOf(e))
	}
	return all
}

// pauseOrResume returns a function that sends SIGSTOP or SIGCONT. It holds the runtime directory's lock while stopping a
// process, because a process frozen with that lock would block every other local node.
func pauseOrResume(dir string) node.Signal {
	return func(pid int, stop bool) error {
		if !stop {
			return syscall.Kill(pid, syscall.SIGCONT)
		}
		return rundir.WithLock(dir, func() error { return stopProcess(pid) })
	}
}

// stopProcess sends SIGSTOP and waits for it to take effect. On timeout it sends SIGCONT. Nodes treat a pause as over if
// the process is running, so nobody would resume a process that stopped late.
func stopProcess(pid int) error {
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return err
	}
	for range stopTimeout / stopInterval {
		time.Sleep(stopInterval)
		if stopped, isKnown := isStopped(pid); stopped || !isKnown {
			return nil
		}
	}
	_ = syscall.Kill(pid, syscall.SIGCONT) // fails only if the process has exited
	return fmt.Errorf("its process has not reacted to SIGSTOP within %v; try again", stopTimeout)
}
