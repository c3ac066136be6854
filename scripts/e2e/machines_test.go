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

	"parking/node/discover/dns/dnstest"
	"parking/node/lab/testkit"
)

// machine is a simulated host on which a user starts nodes. It has its own address, runtime
// directory and name servers.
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

// setNameServers sets the DNS servers of the machine for programs that start later.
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

// command returns a parking command that runs on the machine. It replaces /etc/resolv.conf for this command only.
func (m *machine) command(args ...string) *exec.Cmd {
	c := exec.Command("ip", append([]string{
		"netns", "exec", m.net.prefix + m.name,
		"sh", "-c", `mount --bind "$0/resolv.conf" /etc/resolv.conf && exec "$@"`, m.dir, parking,
	}, args...)...)
	c.Env = testkit.Env(m.t, "PARKING_RUNTIME_DIR="+m.dir, "XDG_STATE_HOME="+m.dir, "PARKING_COOKIE=limozeen")
	return c
}

// run runs parking with the given arguments until it ends. The result ok is true if the exit code was 0.
func (m *machine) run(args ...string) (out string, ok bool) {
	m.t.Helper()
	b, err := m.command(args...).CombinedOutput()
	m.t.Logf("%s$ parking %s\n%s", m.name, strings.Join(args, " "), b)
	return string(b), err == nil
}

// mustRun runs parking with the given arguments and returns its output. The test fails if the command fails.
func (m *machine) mustRun(args ...string) string {
	m.t.Helper()
	out, ok := m.run(args...)
	if !ok {
		m.t.Fatalf("parking %s failed on %s's machine", strings.Join(args, " "), m.name)
	}
	return out
}

// serve starts a node and waits until it is ready. The node runs until the test calls stop or ends. The function
// logText returns the node's log.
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

// startNameServer starts a DNS server on port 53 of an address of the machine.
func (m *machine) startNameServer(ip string) *dnstest.Server {
	m.t.Helper()
	var udp net.PacketConn
	var tcp net.Listener
	failed := make(chan error)
	go func() { // this thread enters the machine's network namespace, so no other goroutine may run on it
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

// Nodes on two machines form one cluster if each node listens at an address that the others can reach. Otherwise a node
// prints the flag that the user has to add.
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

	// gary prints a command that the user has to run on larry's machine. After that, the two nodes are one cluster.
	t.Run("larry on the loopback", func(t *testing.T) {
		larrys.t, garys.t = t, t
		stop, _ := larrys.serve("larry")
		_, log := garys.serve("gary", "--join", at)
		garys.awaitText(log, "start it there with") // gary may log this before or after he is ready
		flag := regexp.MustCompile(`start it there with (--bind) ([0-9.:]+)`).FindStringSubmatch(log())
		if flag == nil {
			t.Fatalf("gary does not print what to type on larry's machine:\n%s", log())
		}
		stop()
		larrys.serve("larry", flag[1:]...)
		garys.mustRun("attach", "gary", "-c", "await members 2 20s", "-c", "await converged")
	})

	t.Run("classroom", func(t *testing.T) {
		larrys.t, garys.t = t, t
		testClassroom(t, larrys, garys)
	})

	t.Run("names", func(t *testing.T) {
		larrys.t, garys.t = t, t
		silent, answers := garys.startNameServer("127.0.0.2"), garys.startNameServer("127.0.0.3")
		silent.SetMode(dnstest.Silent)
		answers.Set("lot.test. A 10.77.0.99", "lot.test. A "+n.ip("larry"), "lot.test. A 10.77.0.98") // no machine has the first and the last address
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

// testClassroom types the commands of "A classroom" in docs/clusters.md on two machines. The section has the command of
// the first laptop, and the one that this laptop prints for the others.
func testClassroom(t *testing.T, teacher, student *machine) {
	_, section, _ := strings.Cut(readRepoFile(t, "docs/clusters.md"), "\n## A classroom\n")
	section, _, _ = strings.Cut(section, "\n## ")
	commands := regexp.MustCompile("(?s)```sh\nparking (.*?)\n```").FindAllStringSubmatch(section, -1)
	if len(commands) != 2 {
		t.Fatalf("the classroom in docs/clusters.md has %d commands, not 2", len(commands))
	}
	join := strings.ReplaceAll(commands[1][1], "192.168.1.5", teacher.net.ip(teacher.name))
	teacher.open("\non another machine: parking "+join+"\n", strings.Fields(commands[0][1])...)
	// Two students press Enter at the same moment, and their nodes must not take the same name.
	var students sync.WaitGroup
	for range 2 {
		students.Go(func() { student.open("\njoined ", strings.Fields(join)...) })
	}
	students.Wait()
	out := teacher.mustRun("attach", "larry", "-c", "await members 3 10s", "-c", "members")
	if !regexp.MustCompile(`(?m)^ (gary|harry) +` + regexp.QuoteMeta(student.net.ip(student.name)) + `:7946 +alive`).MatchString(out) {
		t.Error("no student has joined at port 7946, for which the page opens the firewalls")
	}
	// A name stays with its computer after its node has left.
	for _, start := range []struct {
		at   *machine
		name string
	}{{student, "moe"}, {teacher, "curly"}, {student, "moe"}} {
		if !strings.Contains(start.at.mustRun(append(strings.Fields(join), "-c", "spaces")...), "using the name "+start.name) {
			t.Errorf("the node is not called %s", start.name)
		}
	}
}

// open starts a node as a user does who types nothing afterwards, and waits until the node prints the given text. The
// function text returns everything that the node has printed.
func (m *machine) open(want string, args ...string) (text func() string) {
	c := m.command(args...)
	if _, err := c.StdinPipe(); err != nil { // stays open
		m.t.Fatal(err)
	}
	p := testkit.Start(m.t, c)
	m.awaitText(p.Log.String, want)
	return p.Log.String
}

// awaitText waits until a node on this machine has printed the text want. It reports whether that happened in time.
func (m *machine) awaitText(printed func() string, want string) bool {
	m.t.Helper()
	hasPrinted := testkit.Poll(hostTimeout, func() bool { return strings.Contains(printed(), want) })
	if !hasPrinted {
		m.t.Errorf("a node on %s's machine has not printed %q, but:\n%s", m.name, want, printed())
	}
	return hasPrinted
}
