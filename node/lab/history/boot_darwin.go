package history

import "syscall"

// Boot returns the machine's boot ID, which changes on every reboot, or "" if it is unavailable.
func (*Dir) Boot() string {
	id, _ := syscall.Sysctl("kern.bootsessionuuid")
	return id
}
