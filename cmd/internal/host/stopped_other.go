//go:build !darwin

package host

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// The states of a stopped thread; see proc_pid_stat(5).
const (
	stateStopped = 'T'
	stateTraced  = 't' // replaces stateStopped under a tracer such as strace
)

// flagExiting is PF_EXITING from <linux/sched.h>. The kernel sets it before the process closes its sockets.
const flagExiting = 0x4

// isStopped reports whether a process is stopped by a signal. isKnown is false if /proc can't be read.
func isStopped(pid int) (stopped, isKnown bool) {
	state, isKnown := readState(fmt.Sprintf("/proc/%d/stat", pid))
	if state != stateTraced {
		return state == stateStopped, isKnown
	}
	// A tracer also stops a thread at every system call, so the process only counts as stopped if all its threads are.
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	for _, path := range threads {
		if state, ok := readState(path); ok && state != stateStopped && state != stateTraced {
			return false, true
		}
	}
	return true, true
}

// startTime returns when a process started, or "" if it has exited. isKnown is false if /proc can't be read. The time is in
// ticks since boot, because a wall-clock time such as gopsutil's would shift whenever the clock is set.
func startTime(pid int) (start string, isKnown bool) {
	fields, err := readStat(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return "", errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ESRCH)
	}
	state, flags, ticks := fields[0], fields[6], fields[19]
	bits, _ := strconv.ParseUint(string(flags), 10, 64)
	if state[0] == 'Z' || bits&flagExiting != 0 {
		return "", true
	}
	return string(ticks), true
}

// readState returns the state field of a process's or thread's stat file.
func readState(path string) (state byte, ok bool) {
	fields, err := readStat(path)
	if err != nil {
		return 0, false
	}
	return fields[0][0], true
}

// readStat returns the fields of a stat file that follow the program's name, at least up to the start time.
func readStat(path string) ([][]byte, error) {
	stat, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	_, afterName, _ := bytes.CutLast(stat, []byte(")")) // the name may contain any character
	fields := bytes.Fields(afterName)
	if len(fields) < 20 {
		return nil, fmt.Errorf("%s is incomplete", path)
	}
	return fields, nil
}
