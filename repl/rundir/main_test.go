package rundir

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

const home = "05dd294a383e66b9" // fingerprint of the tests' default cookie

func id(name string) ID { return ID{Name: name, Cluster: "parking", Fingerprint: home} }

// TestMain lets tests re-execute the binary as another node. The child waits for EOF on stdin, plays its role and
// prints the result. It then lingers until it is killed or the test ends.
func TestMain(m *testing.M) {
	if role := os.Getenv("DISCOVER_TEST_ROLE"); role != "" {
		io.Copy(io.Discard, os.Stdin)
		fmt.Println(runRole(role, os.Getenv("DISCOVER_TEST_DIR"), os.Getenv("DISCOVER_TEST_NAME")))
		io.Copy(io.Discard, os.NewFile(3, "end of the test"))
		return
	}
	goleak.VerifyTestMain(m)
}

// claims keeps reservations reachable, so that the garbage collector doesn't close their lock files.
var claims []*Reservation

func runRole(role, dir, name string) string {
	if role == "storm" { // reserve and release the name in an endless loop
		for {
			c, err := ReserveName(dir, id(name))
			if err == nil {
				err = c.Publish("127.0.0.1:7946", 1)
			}
			if err == nil {
				_, err = List(dir)
			}
			if err == nil {
				err = c.Release()
			}
			if err != nil {
				return err.Error()
			}
			fmt.Println("once more")
		}
	}
	c, err := ReserveName(dir, id(name))
	if errors.Is(err, ErrNameTaken) {
		return "taken"
	}
	if err != nil {
		return err.Error()
	}
	claims = append(claims, c)
	if role == "claim" {
		return "claimed"
	}
	listener, err := net.Listen("unix", c.Socket())
	if err != nil {
		return err.Error()
	}
	go listener.Accept()
	if err := c.Publish("127.0.0.1:7946", 42); err != nil {
		return err.Error()
	}
	return "published"
}

// A process is a copy of the test binary acting as another node.
type process struct {
	*exec.Cmd
	out *bufio.Reader
}

// start runs a child process in the given role, and kills it when the test ends. If the gate argument isn't nil, the
// child first waits for EOF on that pipe.
func start(t *testing.T, gate *os.File, role, dir, name string) process {
	t.Helper()
	running, hold, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer running.Close()
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), "DISCOVER_TEST_ROLE="+role, "DISCOVER_TEST_DIR="+dir, "DISCOVER_TEST_NAME="+name)
	if gate != nil {
		c.Stdin = gate
	}
	c.ExtraFiles = []*os.File{running}
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	p := process{c, bufio.NewReader(out)}
	t.Cleanup(func() { p.kill(); hold.Close() })
	return p
}

func (p process) readLine(t *testing.T) string {
	t.Helper()
	line, err := p.out.ReadString('\n')
	if err != nil {
		t.Fatalf("process %d: %v", p.Process.Pid, err)
	}
	return strings.TrimSpace(line)
}

func (p process) kill() {
	p.Process.Kill()
	p.Wait()
}

func reserve(t testing.TB, dir string, id ID) *Reservation {
	t.Helper()
	c, err := ReserveName(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Release() })
	return c
}

func publish(t testing.TB, dir string, id ID, addr string) *Reservation {
	t.Helper()
	c := reserve(t, dir, id)
	if err := c.Publish(addr, 1); err != nil {
		t.Fatal(err)
	}
	return c
}

func listedNames(t testing.TB, dir string) string {
	t.Helper()
	entries, err := List(dir)
	if err != nil {
		t.Error(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name)
	}
	return strings.Join(names, " ")
}

func fileExtensions(t testing.TB, dir string) string {
	t.Helper()
	found, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var exts []string
	for _, f := range found {
		exts = append(exts, filepath.Ext(f.Name()))
	}
	return strings.Join(exts, " ")
}
