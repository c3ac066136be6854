//go:build !darwin

package host

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
)

// These states of proc_pid_stat(5) mean that a thread is stopped.
const (
	stateStopped = 'T'
	stateTraced  = 't' // replaces stateStopped under a tracer such as strace
)

// isStopped reports whether a signal has stopped a process. isKnown is false if /proc does not show it.
func isStopped(pid int) (stopped, isKnown bool) {
	state, isKnown := readState(fmt.Sprintf("/proc/%d/stat", pid))
	if state != stateTraced {
		return state == stateStopped, isKnown
	}
	// A tracer also stops a thread at each system call. But then other threads of a Go program sleep or run.
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	for _, path := range threads {
		if state, ok := readState(path); ok && state != stateStopped && state != stateTraced {
			return false, true
		}
	}
	return true, true
}

// readState returns the state in the stat file of a process or thread.
func readState(path string) (state byte, ok bool) {
	stat, err := os.ReadFile(path)
	i := bytes.LastIndex(stat, []byte(") ")) // the state follows the program's name, which may contain any character
	if err != nil || i < 0 || i+2 == len(stat) {
		return 0, false
	}
	return stat[i+2], true
}
