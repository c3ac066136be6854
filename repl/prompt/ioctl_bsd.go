//go:build darwin || dragonfly || freebsd || netbsd || openbsd

package prompt

import "golang.org/x/sys/unix"

const (
	getTermios = unix.TIOCGETA
	setTermios = unix.TIOCSETA
	inputSize  = 0x4004667f // FIONREAD

	disabledChar = 0xff // _POSIX_VDISABLE
)

// flushInput discards unread terminal input, like tcflush(3).
func flushInput(fd int) error {
	const fread = 1 // FREAD selects the input queue
	return unix.IoctlSetPointerInt(fd, unix.TIOCFLUSH, fread)
}
