package host

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// SSTOP, SZOMB and P_WEXIT from <sys/proc.h>.
const (
	stateStopped = 4
	stateZombie  = 5
	flagExiting  = 0x2000
)

// isStopped reports whether a process is stopped by a signal. isKnown is false if the sysctl fails.
func isStopped(pid int) (stopped, isKnown bool) {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	return err == nil && info.Proc.P_stat == stateStopped, err == nil
}

// startTime returns when a process started, or "" if it has exited. isKnown is false if that can't be determined.
func startTime(pid int) (start string, isKnown bool) {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil { // an unused PID yields an empty result, which package unix reports as EIO
		return "", errors.Is(err, unix.EIO) || errors.Is(err, unix.ESRCH)
	}
	if info.Proc.P_stat == stateZombie || info.Proc.P_flag&flagExiting != 0 {
		return "", true
	}
	return fmt.Sprint(info.Proc.P_starttime.Nano()), true
}
