package prompt

import "golang.org/x/sys/unix"

const (
	getTermios = unix.TCGETS
	setTermios = unix.TCSETS
	inputSize  = unix.TIOCINQ

	disabledChar = 0 // _POSIX_VDISABLE
)

// flushInput discards unread terminal input, like tcflush(3).
func flushInput(fd int) error { return unix.IoctlSetInt(fd, unix.TCFLSH, unix.TCIFLUSH) }
