//go:build !darwin

package host

import (
	"bytes"
	"fmt"
	"os"
)

// isStopped reports whether a signal has stopped a process. isKnown is false if /proc does not show it.
func isStopped(pid int) (stopped, isKnown bool) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	i := bytes.LastIndexByte(stat, ')') // the state follows the program's name, which may contain any character
	if err != nil || i < 0 {
		return false, false
	}
	return bytes.HasPrefix(stat[i:], []byte(") T")), true
}
