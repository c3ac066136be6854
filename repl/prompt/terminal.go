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
	pasteOn  = "\x1b[?2004h" // makes the terminal mark pasted text
	pasteOff = "\x1b[?2004l"
	// lastWriteTimeout limits each write at the end of Run, because the terminal may have stopped reading.
	lastWriteTimeout = 50 * time.Millisecond
)

// activeTerminal is the terminal of the current call of Run, or nil. The function Restore needs it.
var activeTerminal atomic.Pointer[terminal]

// A terminal reads and writes the controlling terminal, and sets its modes. It is safe for concurrent use.
type terminal struct {
	fd    int
	file  *os.File     // the file of fd, which supports deadlines
	saved unix.Termios // the modes before Run

	mu               sync.Mutex
	inLine           bool // the cursor is in the line of a prompt
	readInterrupted  bool // the next call of read returns at once
	writeTimeLimited bool // each write has the deadline lastWriteTimeout
	restored         bool // restore has set the saved modes, which must not change any more
}

// openTerminal opens the controlling terminal in non-blocking mode. It fails unless standard input and output are this
// terminal.
func openTerminal() (*terminal, error) {
	for _, f := range []*os.File{os.Stdin, os.Stdout} {
		// Only the controlling terminal has a foreground process group.
		if _, err := unix.IoctlGetInt(int(f.Fd()), unix.TIOCGPGRP); err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrNotTerminal, f.Name(), err)
		}
	}
	// After the command su, only /dev/tty works, because /dev/pts/3 still belongs to the former user. On macOS, only the
	// terminal's own name works, because the system cannot poll /dev/tty.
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

// WindowSize returns the size of a terminal's window, or 80 x 24 if a new pseudo-terminal has no size yet.
func WindowSize(fd int) (columns, rows int) {
	if w, h, err := term.GetSize(fd); err == nil && w > 0 && h > 0 {
		return w, h
	}
	return 80, 24
}

// beginLine sets the modes for editing a line, in which keys arrive at once.
func (t *terminal) beginLine() { t.setModes(t.rawMode(), true) }

// endLine records that the cursor has left the line of the prompt.
func (t *terminal) endLine() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.inLine = false
}

// beginCommand sets the modes for a command, in which Ctrl-C sends a signal. Ctrl-Z and Ctrl-\ do not,
// because they would stop or kill the node.
func (t *terminal) beginCommand() {
	m := t.rawMode()
	m.Lflag |= unix.ISIG | unix.NOFLSH // NOFLSH keeps the output from before Ctrl-C
	m.Cc[unix.VINTR] = ctrlC[0]
	m.Cc[unix.VSUSP] = disabledChar
	m.Cc[unix.VQUIT] = disabledChar
	t.setModes(m, false)
}

// read waits for keys and reads them. It returns os.ErrDeadlineExceeded if the deadline passes, or if another
// goroutine calls interruptRead.
func (t *terminal) read(buf []byte, deadline time.Time) (int, error) {
	t.mu.Lock()
	if t.readInterrupted && !t.hasInput() {
		deadline = time.Unix(0, 0)
	}
	t.readInterrupted = false
	// SetReadDeadline fails only if the file is closed. Then Read fails, too.
	_ = t.file.SetReadDeadline(deadline)
	t.mu.Unlock()
	return t.file.Read(buf)
}

// ShowEvents implements Display. After an interrupted read, go-prompt draws again, and screen.eraseForEvents adds the events.
func (t *terminal) ShowEvents() { t.interruptRead() }

// interruptRead makes the current call of read return at once, or the next call if read is not running.
func (t *terminal) interruptRead() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.readInterrupted = true
	_ = t.file.SetReadDeadline(time.Unix(0, 0))
}

// hasInput reports whether the user has typed keys that no program has read yet.
func (t *terminal) hasInput() bool {
	n, err := unix.IoctlGetInt(t.fd, inputSize)
	return err == nil && n > 0
}

// rawMode returns the modes for editing a line: no echo, no signals, and keys arrive at once.
// Output processing stays on, so that "\n" begins a new line.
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

// IsBackgroundJob reports whether this process is a background job of its shell. A background job must not write to its
// terminal fd, or change the modes of the terminal.
func IsBackgroundJob(fd int) bool {
	foreground, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	return err == nil && foreground != unix.Getpgrp()
}

// setModes sets the modes of the terminal. It does nothing after restore, or in a background job.
func (t *terminal) setModes(m unix.Termios, inLine bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.restored || IsBackgroundJob(t.fd) {
		return
	}
	t.inLine = inLine
	// This call fails only if the terminal is gone. Then the next read fails, too.
	_ = unix.IoctlSetTermios(t.fd, setTermios, &m)
}

// write writes text to the terminal. It ignores errors, because the next read also fails if the terminal is gone.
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

// limitWriteTime sets the deadline lastWriteTimeout for the write in progress, and for each later write.
func (t *terminal) limitWriteTime() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writeTimeLimited = true
	t.setWriteDeadline()
}

func (t *terminal) setWriteDeadline() {
	_ = t.file.SetWriteDeadline(time.Now().Add(lastWriteTimeout))
}

// restore sets the saved modes again, and prevents further changes and output.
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
		reset += eraseDown + "\n" // erases the menu and begins a new line
	}
	t.setWriteDeadline()
	_, _ = t.file.WriteString(reset)
}

// close restores the terminal and ends a read in progress.
func (t *terminal) close() {
	t.restore()
	activeTerminal.CompareAndSwap(t, nil)
	_ = t.file.Close()
}

// Quiet makes the terminal f hide the typed keys and pass on each key at once, until the caller calls restore. Ctrl-C
// still sends a signal. Ctrl-Z does not stop the program, because the shell would then hide what the user types, too.
// If f is not a terminal, Quiet does nothing. restore is safe for concurrent use.
func Quiet(f *os.File) (restore func()) {
	fd := int(f.Fd())
	before, err := unix.IoctlGetTermios(fd, getTermios)
	if err != nil {
		return func() {}
	}
	quiet := *before
	quiet.Lflag &^= unix.ECHO | unix.ECHONL | unix.ICANON | unix.IEXTEN // with IEXTEN, Ctrl-Y suspends a program on macOS
	quiet.Cc[unix.VMIN] = 1
	quiet.Cc[unix.VTIME] = 0
	quiet.Cc[unix.VSUSP] = disabledChar
	_ = unix.IoctlSetTermios(fd, setTermios, &quiet) // if this fails, keys are visible, and arrive after Enter
	return func() { _ = unix.IoctlSetTermios(fd, setTermios, before) }
}
