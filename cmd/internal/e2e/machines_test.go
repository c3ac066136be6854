//go:build long && linux

package e2e

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"parking/node/dns/dnstest"
	"parking/node/testkit"
)

// A machine is a simulated host on which a test runs parking as a user would. It has its own address, runtime directory
// and DNS servers.
type machine struct {
	t    *testing.T
	net  *hostNetwork
	name string
	dir  string
}

func newMachine(t *testing.T, n *hostNetwork, name string) *machine {
	t.Helper()
	dir := testkit.ShortDir(t)
	m := &machine{t, n, name, dir}
	m.setNameServers()
	testkit.NeedsCommand(t, "the right to mount over /etc/resolv.conf", m.command("version"))
	return m
}

// setNameServers sets the DNS servers for commands started afterwards.
func (m *machine) setNameServers(ips ...string) {
	m.t.Helper()
	text := ""
	for _, ip := range ips {
		text += "nameserver " + ip + "\n"
	}
	if err := os.WriteFile(filepath.Join(m.dir, "resolv.conf"), []byte(text), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

// command returns a parking command that runs on the machine, with a private /etc/resolv.conf.
func (m *machine) command(args ...string) *exec.Cmd {
	c := exec.Command("ip", append([]string{
		"netns", "exec", m.net.prefix + m.name,
		"sh", "-c", `mount --bind "$0/resolv.conf" /etc/resolv.conf && exec "$@"`, m.dir, parking,
	}, args...)...)
	c.Env = testkit.Env(m.t, "PARKING_RUNTIME_DIR="+m.dir, "XDG_STATE_HOME="+m.dir, "PARKING_COOKIE=limozeen")
	return c
}

// run runs parking to completion. ok reports whether it exited with status 0.
func (m *machine) run(args ...string) (out string, ok bool) {
	m.t.Helper()
	b, err := m.command(args...).CombinedOutput()
	m.t.Logf("%s$ parking %s\n%s", m.name, strings.Join(args, " "), b)
	return string(b), err == nil
}

func (m *machine) mustRun(args ...string) string {
	m.t.Helper()
	out, ok := m.run(args...)
	if !ok {
		m.t.Fatalf("parking %s failed on %s's machine", strings.Join(args, " "), m.name)
	}
	return out
}

// serve starts a node and waits for it to be ready. The node runs until stop is called or the test ends.
func (m *machine) serve(name string, args ...string) (stop func(), logText func() string) {
	m.t.Helper()
	p := testkit.Start(m.t, m.command(append([]string{"serve", "--sname", name, "--metrics", "off", "--profile", "laptop"}, args...)...))
	stop = func() {
		_ = p.Process.Signal(syscall.SIGTERM)
		<-p.Ended
	}
	if !m.awaitText(p.Log.String, " msg=ready ") {
		m.t.FailNow()
	}
	return stop, p.Log.String
}

// startNameServer starts a DNS server on ip:53 in the machine's namespace.
func (m *machine) startNameServer(ip string) *dnstest.Server {
	m.t.Helper()
	var udp net.PacketConn
	var tcp net.Listener
	failed := make(chan error)
	// The goroutine never unlocks its thread, so that no other goroutine ends up in the machine's namespace.
	go func() {
		runtime.LockOSThread()
		failed <- func() error {
			space, err := os.Open("/run/netns/" + m.net.prefix + m.name)
			if err != nil {
				return err
			}
			defer space.Close()
			if err := unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err != nil {
				return err
			}
			if udp, err = net.ListenPacket("udp", ip+":53"); err != nil {
				return err
			}
			tcp, err = net.Listen("tcp", ip+":53")
			return err
		}()
	}()
	if err := <-failed; err != nil {
		m.t.Fatal(err)
	}
	return dnstest.Serve(m.t, udp, tcp)
}

// Nodes on two machines must form a cluster if each listens on a reachable address. Otherwise, the output must say
// which flag to add.
func TestMachines(t *testing.T) {
	needHosts(t)
	n := newHostNetwork(t, "machines", "larry", "gary")
	larrys, garys := newMachine(t, n, "larry"), newMachine(t, n, "gary")
	at := n.ip("larry") + ":7001"

	t.Run("join", func(t *testing.T) {
		larrys.t, garys.t = t, t
		_, log := larrys.serve("larry", "--bind", at)
		garys.serve("gary", "--join", at)
		larrys.mustRun("--sname", "moe", "-c", "await members 3 10s") // finds larry on the same machine, without --join
		garys.mustRun("--sname", "curly", "-c", "await members 3 10s")
		out := larrys.mustRun("attach", "larry", "-c", "await members 2 10s", "-c", "members")
		if !regexp.MustCompile(`(?m)^ gary +` + regexp.QuoteMeta(n.ip("gary")) + `:\d+ +alive`).MatchString(out) {
			t.Errorf("larry does not have gary at %s", n.ip("gary"))
		}
		if strings.Contains(log(), "failed") {
			t.Errorf("larry reported a failure:\n%s", log())
		}
		out, ok := garys.run("--sname", "harry", "--discover", "none", "--bind", "127.0.0.1", "--join", at, "-c", "read")
		if want := "start harry with --bind " + n.ip("gary") + "\n"; ok || !strings.HasSuffix(out, want) {
			t.Errorf("harry on the loopback was not refused with %q", want)
		}
	})

	// If larry listens only on loopback, gary can't reach it, and must suggest a --bind flag for larry that fixes this.
	t.Run("larry on the loopback", func(t *testing.T) {
		larrys.t, garys.t = t, t
		stop, _ := larrys.serve("larry")
		_, log := garys.serve("gary", "--join", at)
		garys.awaitText(log, "start it there with") // the hint may be logged after "ready", so wait for it
		flag := regexp.MustCompile(`start it there with (--bind) ([0-9.:]+)`).FindStringSubmatch(log())
		if flag == nil {
			t.Fatalf("gary does not print what to type on larry's machine:\n%s", log())
		}
		stop()
		larrys.serve("larry", flag[1:]...)
		garys.mustRun("attach", "gary", "-c", "await members 2 20s", "-c", "await converged")
	})

	t.Run("classroom", func(t *testing.T) {
		// Pipes stand in for the prompts, and would avoid the names and ports of the nodes that have stopped above.
		testClassroom(t, newMachine(t, n, "larry"), newMachine(t, n, "gary"))
	})

	t.Run("restart", func(t *testing.T) {
		larrys.t, garys.t = t, t
		testFirstNodeRestarts(t, larrys, garys)
	})

	t.Run("names", func(t *testing.T) {
		larrys.t, garys.t = t, t
		silent, answers := garys.startNameServer("127.0.0.2"), garys.startNameServer("127.0.0.3")
		silent.SetMode(dnstest.Silent)
		answers.Set("lot.test. A 10.77.0.99", "lot.test. A "+n.ip("larry"), "lot.test. A 10.77.0.98") // only the second is a real host
		garys.setNameServers("127.0.0.2", "127.0.0.3")
		larrys.serve("larry", "--bind", at)
		begin := time.Now()
		garys.mustRun("--sname", "gary", "--join", "lot.test:7001", "-c", "await members 2 0s")
		garys.mustRun("--sname", "gary", "--discover", "dns:lot.test:7001", "-c", "await members 2 0s")
		t.Logf("two starts with a silent name server and silent addresses took %v", time.Since(begin))
		if silent.Queries("udp") == 0 {
			t.Error("no node has asked the silent name server")
		}
	})
}

// While the first node is down, a script must leave it the well-known port. After its restart, it must not answer before the
// other machine has dialled it.
func testFirstNodeRestarts(t *testing.T, first, second *machine) {
	wellKnown := first.net.ip(first.name) + ":7946"
	stop, _ := first.serve("larry", "--bind", "0.0.0.0")
	second.serve("gary", "--join", wellKnown)
	first.mustRun("attach", "larry", "-c", "await members 2", "-c", "track_entry ONE 1", "-c", "await converged")
	stop()

	status := first.mustRun("--join", second.net.ip(second.name)+":7946", "-c", "status")
	if strings.Contains(status, wellKnown) {
		t.Errorf("running a script while larry is down: got the address %s, want another port", wellKnown)
	}

	for range 3 { // gary dials every two seconds, so one start could be lucky
		if spaces := first.mustRun("--sname", "larry", "--bind", "0.0.0.0", "-c", "spaces"); !strings.Contains(spaces, "1 taken") {
			t.Errorf("restarting larry without --join: got %q, want 1 taken", spaces)
		}
	}
}

// testClassroom follows "A classroom" in docs/clusters.md. That section shows two commands: the teacher's, and the join
// command that the teacher's node prints for the students.
func testClassroom(t *testing.T, teacher, student *machine) {
	_, section, _ := strings.Cut(readRepoFile(t, "docs/clusters.md"), "\n## A classroom\n")
	section, _, _ = strings.Cut(section, "\n## ")
	commands := regexp.MustCompile("(?s)```sh\nparking (.*?)\n```").FindAllStringSubmatch(section, -1)
	if len(commands) != 2 {
		t.Fatalf("the classroom in docs/clusters.md has %d commands, not 2", len(commands))
	}
	join := strings.ReplaceAll(commands[1][1], "192.168.1.5", teacher.net.ip(teacher.name))
	teacher.open("\non another machine: parking "+join+"\n", strings.Fields(commands[0][1])...)
	// Two students who start at the same moment must get different names.
	var students sync.WaitGroup
	for range 2 {
		students.Go(func() { student.open("\njoined ", strings.Fields(join)...) })
	}
	students.Wait()
	out := teacher.mustRun("attach", "larry", "-c", "await members 3 10s", "-c", "members")
	if !regexp.MustCompile(`(?m)^ (gary|harry) +` + regexp.QuoteMeta(student.net.ip(student.name)) + `:7946 +alive`).MatchString(out) {
		t.Error("no student has joined at port 7946, for which the page opens the firewalls")
	}
	// After a node leaves, its name must stay reserved for its machine. Here the student's machine gets "moe" back,
	// although the teacher starts a node in between. Only a script that names its port picks a name as a prompt does.
	for _, start := range []struct {
		at   *machine
		name string
	}{{student, "moe"}, {teacher, "curly"}, {student, "moe"}} {
		if !strings.Contains(start.at.mustRun(append(strings.Fields(join), "--bind", ":7950", "-c", "spaces")...), "using the name "+start.name) {
			t.Errorf("the node is not called %s", start.name)
		}
	}
}

// open starts an interactive node, waits until its output contains want, and leaves it idle at the prompt. Call text to
// get the output so far.
func (m *machine) open(want string, args ...string) (text func() string) {
	c := m.command(args...)
	if _, err := c.StdinPipe(); err != nil { // keep stdin open, so that the prompt doesn't see EOF
		m.t.Fatal(err)
	}
	p := testkit.Start(m.t, c)
	m.awaitText(p.Log.String, want)
	return p.Log.String
}

// awaitText reports whether printed's result contains want within hostTimeout. If not, it also marks the test as failed.
func (m *machine) awaitText(printed func() string, want string) bool {
	m.t.Helper()
	hasPrinted := testkit.Poll(hostTimeout, func() bool { return strings.Contains(printed(), want) })
	if !hasPrinted {
		m.t.Errorf("a node on %s's machine has not printed %q, but:\n%s", m.name, want, printed())
	}
	return hasPrinted
}
