package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"

	"github.com/creack/pty"
	"golang.org/x/term"
)

// TestMain lets the test binary double as mini: launch runs it again with MINI_FIRST_PORT set.
func TestMain(m *testing.M) {
	if port, err := strconv.Atoi(os.Getenv("MINI_FIRST_PORT")); err == nil {
		firstPort = port
		main()
	}
	testkit.SeedRapid()
	m.Run()
}

// A computer simulates a separate machine by using a private range of ports. This isolates one test's mini processes
// from other tests and from any mini that you started yourself.
type computer struct {
	t         *testing.T
	firstPort int

	isUnderSu bool // as under "su -c": stdin is a terminal, but not the controlling one
}

func newComputer(t *testing.T) computer {
	if testing.Short() {
		t.Skip("starts processes")
	}
	t.Parallel()
	const _ = uint(testkit.ReservedPorts - maxNodes) // doesn't compile if fewer than maxNodes ports are reserved
	return computer{t: t, firstPort: testkit.ReservePorts(t)}
}

type process struct {
	*exec.Cmd
	t      *testing.T
	input  io.Writer
	output *os.File
}

// launch starts a mini without waiting for it. If tty is nil, the mini reads commands from the pipe p.input.
func (c computer) launch(tty *os.File, name, cookie string) *process {
	c.t.Helper()
	p := &process{Cmd: exec.Command(os.Args[0], "--sname", name, "--cookie", cookie), t: c.t}
	p.Env = []string{fmt.Sprint("MINI_FIRST_PORT=", c.firstPort), "NO_COLOR=1", "GORACE=atexit_sleep_ms=0"}
	var err error
	if p.output, err = os.Create(filepath.Join(c.t.TempDir(), name)); err != nil {
		c.t.Fatal(err)
	}
	if p.Stdout, p.Stderr = p.output, p.output; tty == nil {
		p.input, err = p.StdinPipe()
	} else {
		p.Stdin, p.Stdout, p.SysProcAttr = tty, tty, &syscall.SysProcAttr{Setsid: true, Setctty: !c.isUnderSu}
	}
	if err = cmp.Or(err, p.Start()); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { p.Process.Kill(); p.Wait(); p.output.Close() })
	return p
}

// start launches a mini and waits until it accepts commands.
func (c computer) start(name string) *process {
	c.t.Helper()
	p := c.launch(nil, name, "limozeen")
	p.await("gates", "gate 4 on")
	return p
}

// await types the given line repeatedly until the wanted text appears in new output. With an empty line, it types
// nothing and searches all the output.
func (p *process) await(line, want string) {
	p.t.Helper()
	before := 0
	if line != "" {
		before = len(p.printed())
	}
	for end := time.Now().Add(testkit.Patience); !strings.Contains(p.printed()[before:], want); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			p.t.Fatalf("%s has not printed %q:\n%s", p.Args[2], want, p.printed())
		}
		if line != "" {
			fmt.Fprintln(p.input, line)
		}
	}
}

func (p *process) printed() string {
	text, _ := os.ReadFile(p.output.Name())
	return string(text)
}

func (p *process) wantExit(code int) {
	p.t.Helper()
	defer time.AfterFunc(testkit.Patience, func() { p.Process.Kill() }).Stop()
	if p.Wait(); p.ProcessState.ExitCode() != code {
		p.t.Fatalf("%s has ended with %v, want %d:\n%s", p.Args[2], p.ProcessState, code, p.printed())
	}
}

func TestWalkthrough(t *testing.T) {
	c := newComputer(t)
	larry, gary, harry := c.start("larry"), c.start("gary"), c.start("harry")
	for _, p := range []*process{larry, gary, harry} {
		p.await("gates", "gate 1 on larry, gate 2 on gary, gate 3 on gary, gate 4 on harry\n")
	}
	fmt.Fprintln(larry.input, `track_entry "ABC 123" 1`)
	gary.await("read", "ABC 123           gate 1  larry\n1 of 100")
	fmt.Fprintln(gary.input, `track_exit "ABC 123" 1`)
	harry.await("gate 1 enter 2FAST4U", "2FAST4U is already in the lot\n")
	gary.await("read", "2FAST4U           gate 1  larry\n1 of 100")

	fmt.Fprintln(larry.input, "kill-node")
	larry.wantExit(137)
	harry.await("gates", "gate 1 on gary, gate 2 on gary, gate 3 on gary, gate 4 on harry\n")
	harry.await("gate 1 exit 2FAST4U", "2FAST4U is not in the lot")
	gary.await("", "2FAST4U left at gate 1 (on this node)\n")

	// The restarted larry numbers its changes from 1 again, which must not clash with its earlier ones.
	fmt.Fprintln(c.start("larry").input, "track_entry AGAIN 2")
	harry.await("read", "AGAIN             gate 2  larry\n1 of 100")
	fmt.Fprintln(gary.input, "quit")
	gary.wantExit(0)
	harry.await("", "gary left: ")
}

// A node that starts late must get every change by pulling, even if the changes fill several packets and their author
// has left.
func TestPullServesLateNode(t *testing.T) {
	c := newComputer(t)
	larry, gary := c.start("larry"), c.start("gary")
	for i := range 300 {
		fmt.Fprintf(larry.input, "track_entry CAR%d 1\n", i)
	}
	gary.awaitCars(300, "")
	gary.await("gate 2 enter MORE", "the lot is full")
	fmt.Fprintln(larry.input, "quit")
	larry.wantExit(0)

	harry := c.launch(nil, "harry", "limozeen")
	harry.awaitCars(300, " (from larry, by pull)")
	harry.await("read", "300 of 100 spaces taken")
}

// awaitCars waits for CAR0, CAR1 and so on to enter. Each car gets its own timeout, so slow progress doesn't fail the test.
func (p *process) awaitCars(count int, origin string) {
	p.t.Helper()
	for i := range count {
		p.await("", fmt.Sprintf("CAR%d entered at gate 1%s", i, origin))
	}
}

// A new node must copy the whole lot before it runs its first command, even if that takes several packets and its peer
// is too busy to answer the first pull.
func TestStartCopiesTheLot(t *testing.T) {
	testkit.NeedsLong(t, "waits for a pull to time out")
	c := newComputer(t)
	larry := c.startHere("larry")
	larry.mu.Lock()
	for i := range 300 {
		larry.lot.Record(larry.id, Change{Plate: fmt.Sprint("CAR", i), Gate: 1})
	}
	countQueries := func() int {
		clock, _ := strconv.Atoi(larry.serf.Stats()["query_time"])
		return clock
	}
	before := countQueries()

	harry := c.launch(nil, "harry", "limozeen")
	fmt.Fprintln(harry.input, "read\nquit")
	// larry can't answer while it is locked. harry's third query comes after its first has timed out.
	testkit.Poll(testkit.Patience, func() bool { return countQueries() >= before+3 || strings.Contains(harry.printed(), "spaces taken") })
	larry.mu.Unlock()
	harry.wantExit(0)

	if got := harry.printed(); !strings.Contains(got, "300 of 100") {
		t.Errorf("harry's first \"read\" printed\n%s\nwant larry's 300 vehicles", got)
	}
}

// startingHere serializes startHere, which sets the global firstPort.
var startingHere sync.Mutex

// startHere starts a node in the test's own process.
func (c computer) startHere(name string) *Node {
	c.t.Helper()
	startingHere.Lock()
	defer startingHere.Unlock()
	firstPort = c.firstPort
	n, err := start(name, "limozeen")
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { n.serf.Shutdown() })
	return n
}

// Pulls must deliver a change that gossip missed. The test runs larry in-process and writes straight to its Lot, so
// that the change is never gossiped.
func TestPullRepairsLostPush(t *testing.T) {
	c := newComputer(t)
	larry := c.startHere("larry")
	gary, harry := c.start("gary"), c.start("harry")
	larry.mu.Lock()
	larry.lot.Record(larry.id, Change{Plate: "LOST", Gate: 1})
	larry.mu.Unlock()
	gary.await("", "LOST entered at gate 1 (from larry, by pull)\n")
	harry.await("", "LOST entered at gate 1 (from larry, by pull)\n")
}

// The version vector gains an entry for every node ID that makes a change, and eventually becomes too large to send in
// a pull. The node must warn about that once, not on every pull.
func TestOutgrownVersionIsReportedOnce(t *testing.T) {
	c := newComputer(t)
	larry := c.startHere("larry")
	larry.mu.Lock()
	for i := range 300 {
		larry.lot.Merge(Change{Dot: Dot{fmt.Sprintf("a-very-long-name.%06x", i), 1}, Plate: "A", Gate: 2})
	}
	larry.lot.Record(larry.id, Change{Plate: "B", Gate: 2})
	larry.mu.Unlock()
	gary := c.start("gary")
	const warning = "cannot pull, so vehicles may be missing"
	gary.await("", warning)
	gary.await("gate 1 enter C", "ok\n") // a gate call triggers another pull
	if got := strings.Count(gary.printed(), warning); got != 1 {
		t.Errorf("gary has warned %d times", got)
	}
}

// Right after most members crash, a gate on a surviving node must still answer every call, and execute it exactly once.
func TestGateAnswersAmongTheDead(t *testing.T) {
	c := newComputer(t)
	larry, gary := c.start("larry"), c.start("gary")
	var others []*process
	for i := range 7 {
		others = append(others, c.start(fmt.Sprint("curly", i)))
	}
	for i := range others {
		larry.await("", fmt.Sprintf("curly%d joined", i))
	}
	larry.await("gates", "gate 3 on gary")
	for _, p := range others {
		p.Process.Kill()
	}
	const calls = 12
	for i := range calls {
		fmt.Fprintf(larry.input, "gate 3 enter CAR%d\n", i)
	}
	fmt.Fprintln(larry.input, "quit")
	larry.wantExit(0)
	if strings.Count(larry.printed(), "ok\n") != calls || strings.Count(gary.printed(), "(on this node)") != calls {
		t.Errorf("after %d calls, larry has printed\n%s\nand gary\n%s", calls, larry.printed(), gary.printed())
	}
}

func TestStrangersStayOut(t *testing.T) {
	c := newComputer(t)
	larry := c.start("larry")
	larry.await("track_entry SECRET 1", "ok\n")

	moe := c.launch(nil, "moe", "another")
	moe.await("read", "0 of 100")
	moe.await("", "has a different cookie")
	if strings.Contains(larry.printed(), "moe") {
		t.Errorf("larry has printed\n%s", larry.printed())
	}
	twin := c.launch(nil, "larry", "limozeen")
	twin.wantExit(1)
	twin.await("", "mini: a mini named larry is already running; choose a different --sname\n")
	c.launch(nil, "la.rry", "limozeen").wantExit(2)
}

func TestBadInputGetsOneLine(t *testing.T) {
	p := newComputer(t).launch(nil, "larry", "limozeen")
	cases := [][2]string{
		{"fly", `invalid command "fly"; expected one of: track_entry PLATE GATE`},
		{"track_entry ABC 123 1", "invalid command"},
		{"gate 1 open A", "invalid command"},
		{strings.Repeat("x", 100_000), "invalid command"},
		{`track_entry "ABC 1`, "unclosed quote"},
		{`track_entry " " 1`, "use 1 to 16 printable characters"},
		{"track_entry 12345678901234567 1", "use 1 to 16"},
		{"track_entry M\xfcller 1", "use 1 to 16"},
		{"track_entry A\x1b 1", "use 1 to 16"},
		{"track_entry A 5", `invalid gate "5": expected a number from 1 to 4`},
		{"gate one enter A", `invalid gate "one"`},
		{"track_exit A 1", "A is not in the lot"},
		{"read", "0 of 100 spaces taken"},
		{"\ufeffTRACK_ENTRY “ABC 123” 1\r", "ok"},
	}
	for _, c := range cases {
		fmt.Fprintln(p.input, c[0])
	}
	p.input.(io.Closer).Close()
	p.wantExit(0)
	lines := strings.Split(strings.TrimSpace(p.printed()), "\n")
	for i, c := range cases {
		if len(lines) != len(cases) || !strings.Contains(lines[i], c[1]) {
			t.Fatalf("%.40q does not get one line with %q:\n%s", c[0], c[1], p.printed())
		}
	}
}

// The prompt must run pasted lines one at a time, and mini must restore the terminal's modes after "quit", Ctrl-D,
// "kill-node" or SIGTERM.
func TestTerminal(t *testing.T) {
	for name, way := range map[string]struct {
		keys string
		code int
	}{"quit": {"quit\r", 0}, "Ctrl-D": {"\x04", 0}, "kill-node": {"kill-node\r", 137}, "SIGTERM": {"", 143}} {
		t.Run(name, func(t *testing.T) {
			c := newComputer(t)
			keyboard, tty, err := pty.Open()
			testkit.Needs(t, "a pseudo-terminal", err)
			defer tty.Close()
			defer keyboard.Close()
			pty.Setsize(tty, &pty.Winsize{Rows: 24, Cols: 80})
			before, _ := term.GetState(int(tty.Fd()))
			p := c.launch(tty, "larry", "limozeen")
			go io.Copy(p.output, keyboard)
			p.await("", "larry> ")
			fmt.Fprint(keyboard, "track_entry A 1\rtrack_entry B 1\rread\r")
			p.await("", "2 of 100 spaces taken")
			if fmt.Fprint(keyboard, way.keys); way.keys == "" {
				p.Process.Signal(syscall.SIGTERM)
			}
			p.wantExit(way.code)
			// GetState may fail on macOS, which revokes the tty when the process exits.
			if after, err := term.GetState(int(tty.Fd())); err == nil && *after != *before {
				t.Errorf("the terminal was %v, and is %v", before, after)
			}
		})
	}
}

// The prompt must work even in terminals that go-prompt can't handle by itself.
func TestUnusualTerminals(t *testing.T) {
	for name, way := range map[string]struct {
		size      pty.Winsize
		isUnderSu bool
	}{
		"no size":         {},
		"low":             {size: pty.Winsize{Rows: 2, Cols: 80}},
		"narrow":          {size: pty.Winsize{Rows: 24, Cols: 3}},
		"not controlling": {size: pty.Winsize{Rows: 24, Cols: 80}, isUnderSu: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newComputer(t)
			c.isUnderSu = way.isUnderSu
			keyboard, tty, err := pty.Open()
			testkit.Needs(t, "a pseudo-terminal", err)
			defer tty.Close()
			defer keyboard.Close()
			pty.Setsize(tty, &way.size)
			p := c.launch(tty, "larry", "limozeen")
			go io.Copy(p.output, keyboard)
			p.await("", "larry> ")
			fmt.Fprint(keyboard, "r\x7fread\r") // type "r" to open the completion menu, then erase it with Backspace
			p.await("", "0 of 100 spaces taken")
			fmt.Fprint(keyboard, "quit\r")
			p.wantExit(0)
		})
	}
}
