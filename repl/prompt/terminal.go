package prompt

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

const (
	pasteOn  = "\x1b[?2004h" // enables bracketed paste
	pasteOff = "\x1b[?2004l"
	// lastWriteTimeout bounds each write during shutdown, in case output has stalled.
	lastWriteTimeout = 50 * time.Millisecond
)

// activeTerminal is non-nil while [Run] is active. It lets [Restore] find the terminal and excludes a second Run.
var activeTerminal atomic.Pointer[terminal]

// A terminal manages the controlling terminal's I/O and modes. It is safe for concurrent use.
type terminal struct {
	fd    int
	file  *os.File     // wraps fd; supports deadlines
	saved unix.Termios // original modes, for restore

	mu               sync.Mutex
	inLine           bool // a line is being edited
	readInterrupted  bool // the next read must not block
	writeTimeLimited bool // writes are bounded by lastWriteTimeout
	restored         bool // no further output or mode changes are allowed
}

// openTerminal opens the controlling terminal in non-blocking mode and makes it the activeTerminal. Both stdin and
// stdout must refer to it.
func openTerminal() (*terminal, error) {
	for _, f := range []*os.File{os.Stdin, os.Stdout} {
		// TIOCGPGRP succeeds only on the controlling terminal.
		if _, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP); err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrNotTerminal, f.Name(), err)
		}
	}
	// Neither path works everywhere. macOS can't poll /dev/tty, and after su the real device still belongs to the
	// original user.
	file, err := openPollable("/dev/tty", deviceName(os.Stdin))
	if err != nil {
		return nil, err
	}
	t := &terminal{fd: int(file.Fd()), file: file}
	saved, err := unix.IoctlGetTermios(t.fd, getTermios)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", file.Name(), err), file.Close())
	}
	t.saved = *saved
	if !activeTerminal.CompareAndSwap(nil, t) {
		return nil, errors.Join(ErrRunning, t.file.Close())
	}
	return t, nil
}

// WindowSize returns the size of terminal fd, or 80x24 if it is unknown, as with a newly created pty.
func WindowSize(fd int) (columns, rows int) {
	if w, h, err := term.GetSize(fd); err == nil && w > 0 && h > 0 {
		return w, h
	}
	return 80, 24
}

// beginLine switches to raw mode for line editing.
func (t *terminal) beginLine() { t.setModes(t.rawMode(), true) }

// endLine records that restore has no input line to clean up.
func (t *terminal) endLine() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.inLine = false
}

// beginCommand switches to raw mode with Ctrl-C raising SIGINT. Ctrl-Z and Ctrl-\ stay disabled because they would
// suspend or kill the node.
func (t *terminal) beginCommand() {
	m := t.rawMode()
	m.Lflag |= unix.ISIG | unix.NOFLSH // without NOFLSH, Ctrl-C would discard pending output
	m.Cc[unix.VINTR] = ctrlC[0]
	m.Cc[unix.VSUSP] = disabledChar
	m.Cc[unix.VQUIT] = disabledChar
	t.setModes(m, false)
}

// read blocks until there is input. It returns [os.ErrDeadlineExceeded] at the deadline or when woken by interruptRead.
func (t *terminal) read(buf []byte, deadline time.Time) (int, error) {
	t.mu.Lock()
	if t.readInterrupted && !t.hasInput() {
		deadline = time.Unix(0, 0)
	}
	t.readInterrupted = false
	// This fails only on a closed file, which Read will report.
	_ = t.file.SetReadDeadline(deadline)
	t.mu.Unlock()
	return t.file.Read(buf)
}

// ShowEvents implements [Display] by waking [keyboard.Read], which redraws the screen with the pending events.
func (t *terminal) ShowEvents() { t.interruptRead() }

// interruptRead wakes any blocked read and keeps the next one from blocking.
func (t *terminal) interruptRead() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.readInterrupted = true
	_ = t.file.SetReadDeadline(time.Unix(0, 0))
}

// hasInput reports whether unread input is waiting.
func (t *terminal) hasInput() bool {
	n, err := unix.IoctlGetInt(t.fd, inputSize)
	return err == nil && n > 0
}

// rawMode returns the saved modes with echo, signals and line buffering turned off. Unlike cfmakeraw(3), it keeps output
// processing so that "\n" still starts a new line.
func (t *terminal) rawMode() unix.Termios {
	m := t.saved
	m.Iflag &^= unix.IGNBRK | unix.BRKINT | unix.PARMRK | unix.ISTRIP |
		unix.INLCR | unix.IGNCR | unix.ICRNL | unix.IXON
	m.Oflag |= unix.OPOST | unix.ONLCR
	m.Lflag &^= unix.ECHO | unix.ECHONL | unix.ICANON | unix.IEXTEN | unix.ISIG
	m.Cflag &^= unix.CSIZE | unix.PARENB
	m.Cflag |= unix.CS8
	m.Cc[unix.VMIN] = 1
	m.Cc[unix.VTIME] = 0
	return m
}

// IsBackgroundJob reports whether another process group is in the foreground on terminal fd. If so, this process must
// not write to the terminal or change its modes.
func IsBackgroundJob(fd int) bool {
	foreground, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	return err == nil && foreground != unix.Getpgrp()
}

// setModes applies m, unless the terminal has been restored or the process is in the background.
func (t *terminal) setModes(m unix.Termios, inLine bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.restored || IsBackgroundJob(t.fd) {
		return
	}
	t.inLine = inLine
	// This fails only after a hangup, which the next read will report.
	_ = unix.IoctlSetTermios(t.fd, setTermios, &m)
}

// write prints text, unless the terminal has been restored or the process is in the background. Errors are ignored
// because the next read will report a hangup.
func (t *terminal) write(text string) {
	t.mu.Lock()
	if t.writeTimeLimited {
		t.setWriteDeadline()
	}
	skip := t.restored || IsBackgroundJob(t.fd)
	t.mu.Unlock()
	if !skip {
		_, _ = t.file.WriteString(text)
	}
}

// limitWriteTime applies lastWriteTimeout to any write in flight and to all later ones.
func (t *terminal) limitWriteTime() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writeTimeLimited = true
	t.setWriteDeadline()
}

func (t *terminal) setWriteDeadline() {
	_ = t.file.SetWriteDeadline(time.Now().Add(lastWriteTimeout))
}

// restore reinstates the saved modes and disables further output and mode changes. It is idempotent.
func (t *terminal) restore() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.restored {
		return
	}
	t.restored = true
	if IsBackgroundJob(t.fd) {
		return
	}
	_ = unix.IoctlSetTermios(t.fd, setTermios, &t.saved)
	reset := pasteOff + showCursor
	if t.inLine {
		reset += eraseDown + "\n" // clear the menu and move off the input line
	}
	t.setWriteDeadline()
	_, _ = t.file.WriteString(reset)
}

// close restores and releases the terminal, unblocking any pending read.
func (t *terminal) close() {
	t.restore()
	activeTerminal.CompareAndSwap(t, nil)
	_ = t.file.Close()
}

// Quiet puts terminal f in cbreak mode, without echo or line buffering, until restore is called from any goroutine.
// Ctrl-C still raises SIGINT, but Ctrl-Z is disabled because it would leave the shell without echo. Quiet is a no-op if
// f is not a terminal.
func Quiet(f *os.File) (restore func()) {
	fd := int(f.Fd())
	before, err := unix.IoctlGetTermios(fd, getTermios)
	if err != nil {
		return func() {}
	}
	quiet := *before
	quiet.Lflag &^= unix.ECHO | unix.ECHONL | unix.ICANON | unix.IEXTEN // IEXTEN would let Ctrl-Y suspend the process on macOS
	quiet.Cc[unix.VMIN] = 1
	quiet.Cc[unix.VTIME] = 0
	quiet.Cc[unix.VSUSP] = disabledChar
	_ = unix.IoctlSetTermios(fd, setTermios, &quiet) // best effort
	return func() { _ = unix.IoctlSetTermios(fd, setTermios, before) }
}
