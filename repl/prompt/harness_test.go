package prompt

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"

	"github.com/creack/pty"
	"golang.org/x/sys/unix"
)

// patience bounds each wait, allowing for a busy machine.
const patience = 20 * time.Second

// A terminalTest runs a prompt in a helper process, on a pseudo-terminal whose screen it emulates.
type terminalTest struct {
	t      *testing.T
	pty    *os.File
	cmd    *exec.Cmd
	orders *os.File
	before unix.Termios // terminal modes before the helper started

	mu       sync.Mutex
	changed  chan struct{} // closed and replaced whenever vt or reports change
	vt       *vt
	reports  []string
	readLock sync.Mutex // held to stall readTerminal
}

func startHelper(t *testing.T, rows, cols uint16, mode string) *terminalTest {
	t.Helper()
	t.Parallel()
	master, slave := openPTY(t)
	setSize(t, master, int(rows), int(cols))
	before := modes(t, slave)
	ordersIn, orders, err := os.Pipe()
	must(t, err)
	reports, reportsOut, err := os.Pipe()
	must(t, err)
	cmd := exec.Command(os.Args[0])
	cmd.Env = testkit.Env(t, helperEnv+"="+mode)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = slave, slave, slave
	cmd.ExtraFiles = []*os.File{ordersIn, reportsOut}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	must(t, cmd.Start())
	slave.Close()
	ordersIn.Close()
	reportsOut.Close()

	s := &terminalTest{
		t: t, pty: master, cmd: cmd, orders: orders, before: before,
		vt: newVT(int(rows), int(cols)), changed: make(chan struct{}),
	}
	var readers sync.WaitGroup
	readers.Go(s.readTerminal)
	readers.Go(func() { s.readReports(reports) })
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		orders.Close()
		master.Close()
		reports.Close()
		readers.Wait()
	})
	s.waitPrompt()
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openPTY is like pty.Open, but closing the master interrupts a pending read.
func openPTY(t *testing.T) (master, slave *os.File) {
	t.Helper()
	blocking, slave, err := pty.Open()
	testkit.Needs(t, "a pseudo-terminal", err)
	defer blocking.Close()
	fd, err := unix.FcntlInt(blocking.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	must(t, err)
	must(t, unix.SetNonblock(fd, true))
	return os.NewFile(uintptr(fd), "pty"), slave
}

// control calls f with file's descriptor, avoiding file.Fd because that would make reads block.
func control(t *testing.T, file *os.File, f func(fd int) error) {
	t.Helper()
	conn, err := file.SyscallConn()
	must(t, err)
	must(t, conn.Control(func(fd uintptr) { err = f(int(fd)) }))
	must(t, err)
}

func setSize(t *testing.T, f *os.File, rows, cols int) {
	t.Helper()
	control(t, f, func(fd int) error {
		return unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: uint16(rows), Col: uint16(cols)})
	})
}

func modes(t *testing.T, f *os.File) (m unix.Termios) {
	t.Helper()
	control(t, f, func(fd int) error {
		now, err := unix.IoctlGetTermios(fd, getTermios)
		if err == nil {
			m = withoutPendin(*now)
		}
		return err
	})
	return m
}

// withoutPendin clears the flag that macOS itself sets when a terminal returns to canonical mode.
func withoutPendin(m unix.Termios) unix.Termios {
	m.Lflag &^= unix.PENDIN
	return m
}

// stopReading stops consuming the helper's output, like a stalled terminal, until resume is called.
func (s *terminalTest) stopReading() (resume func()) {
	s.readLock.Lock()
	resume = sync.OnceFunc(s.readLock.Unlock)
	s.t.Cleanup(resume)
	return resume
}

func (s *terminalTest) readTerminal() {
	buf := make([]byte, 1024)
	for {
		s.readLock.Lock()
		s.readLock.Unlock() //nolint:staticcheck // waits until the test calls resume
		n, err := s.pty.Read(buf)
		s.update(func() { s.vt.write(buf[:n]) })
		if err != nil {
			return
		}
	}
}

func (s *terminalTest) readReports(f *os.File) {
	in := bufio.NewScanner(f)
	for in.Scan() {
		s.update(func() { s.reports = append(s.reports, in.Text()) })
	}
}

func (s *terminalTest) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	close(s.changed)
	s.changed = make(chan struct{})
}

// wait blocks until condition, which is called with s.mu held, returns true.
func (s *terminalTest) wait(what string, condition func() bool) {
	s.t.Helper()
	late := time.After(patience)
	for {
		s.mu.Lock()
		ok, changed := condition(), s.changed
		s.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-changed:
		case <-late:
			s.mu.Lock()
			defer s.mu.Unlock()
			s.t.Fatalf("no %s\ncursor %d,%d\nscreen:\n%s\nreports:\n%s", what, s.vt.x, s.vt.y,
				strings.Join(s.vt.screenRows(), "\n"), strings.Join(s.reports, "\n"))
		}
	}
}

// waitRow waits until the cursor is in the given column of a row with exactly this text.
func (s *terminalTest) waitRow(text string, column int) {
	s.t.Helper()
	s.wait(fmt.Sprintf("cursor in column %d of %q", column, text), func() bool {
		return s.vt.cursorRow() == text && s.vt.x == column && !s.vt.hidden
	})
}

func (s *terminalTest) waitPrompt() {
	s.t.Helper()
	s.waitRow("larry>", 7)
}

// waitBottom waits until the screen ends with these rows and the prompt has finished drawing.
func (s *terminalTest) waitBottom(rows ...string) {
	s.t.Helper()
	want := strings.Join(rows, "\n")
	s.wait("bottom rows:\n"+want, func() bool {
		return !s.vt.hidden && strings.HasSuffix("\n"+strings.Join(s.vt.screenRows(), "\n"), "\n"+want)
	})
}

// waitRows waits until the terminal holds exactly these rows, including scrollback.
func (s *terminalTest) waitRows(rows ...string) {
	s.t.Helper()
	want := strings.Join(rows, "\n")
	s.wait("rows:\n"+want, func() bool { return strings.Join(s.vt.allRows(), "\n") == want })
}

func (s *terminalTest) waitReport(want string) {
	s.t.Helper()
	s.wait("report "+want, func() bool { return slices.Contains(s.reports, want) })
}

func (s *terminalTest) checkNoReport(prefix string) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.reports {
		if strings.HasPrefix(r, prefix) {
			s.t.Errorf("report %q", r)
		}
	}
}

// waitExecuted waits until the helper has executed exactly these lines. Its reports can lag behind the screen.
func (s *terminalTest) waitExecuted(want ...string) {
	s.t.Helper()
	s.wait(fmt.Sprintf("execution of %q", want), func() bool {
		var lines []string
		for _, r := range s.reports {
			if line, ok := strings.CutPrefix(r, "exec "); ok {
				lines = append(lines, line)
			}
		}
		return slices.Equal(lines, want)
	})
}

func (s *terminalTest) send(keys string) {
	s.t.Helper()
	_, err := s.pty.WriteString(keys)
	must(s.t, err)
}

// order sends the helper an instruction on a pipe, bypassing the terminal. See executeOrders for the instructions.
func (s *terminalTest) order(format string, args ...any) {
	s.t.Helper()
	_, err := fmt.Fprintf(s.orders, format+"\n", args...)
	must(s.t, err)
}

// resize resizes the window and waits for the redraw. A second resize in the middle of a redraw would make the prompt
// erase the wrong rows.
func (s *terminalTest) resize(rows, cols int) {
	s.t.Helper()
	shown := 0
	s.update(func() {
		s.vt.resize(rows, cols)
		shown = s.vt.shown
	})
	setSize(s.t, s.pty, rows, cols)
	s.wait("drawing for the new size", func() bool { return s.vt.shown > shown })
}

// waitReturn waits until Run has returned err, with the terminal restored and no goroutines leaked.
func (s *terminalTest) waitReturn(err error) {
	s.t.Helper()
	s.waitReport(fmt.Sprintf("return %v, restored true, leak <nil>", err))
	s.wait("end of bracketed paste, and a cursor", func() bool { return !s.vt.paste && !s.vt.hidden })
	if err := s.cmd.Wait(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		s.t.Error(err)
	}
}
