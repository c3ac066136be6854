package host

import "golang.org/x/sys/unix"

// stateStopped is SSTOP of <sys/proc.h>.
const stateStopped = 4

// isStopped reports whether a signal has stopped a process. isKnown is false if the kernel does not tell.
func isStopped(pid int) (stopped, isKnown bool) {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	return err == nil && info.Proc.P_stat == stateStopped, err == nil
}
