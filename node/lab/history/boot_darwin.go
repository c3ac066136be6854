package history

import "syscall"

// Boot returns a text that changes with each boot of this computer, or "" if it is unknown.
func (*Dir) Boot() string {
	id, _ := syscall.Sysctl("kern.bootsessionuuid")
	return id
}
