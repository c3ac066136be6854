package host

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"parking/node/testkit"
)

// Under strace, /proc shows "tracing stop" both when the process is paused and when the tracer is merely holding one
// thread. isStopped must tell the two apart.
func TestPauseUnderTracer(t *testing.T) {
	if os.Getenv("TEST_TRACED") != "" {
		fmt.Fprintf(os.Stderr, "process %d runs\n", os.Getpid())
		time.Sleep(5 * testkit.Patience) // until the test kills this process
		return
	}
	for name, flags := range map[string][]string{"all threads": {"-f"}, "the first thread": nil} {
		t.Run(name, func(t *testing.T) {
			pid, _ := startTraced(t, flags...)
			for _, sig := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT} {
				if err := syscall.Kill(pid, sig); err != nil {
					t.Fatal(err)
				}
				testkit.Await(t, "isStopped sees that the process has "+sig.String(), func() bool {
					stopped, isKnown := isStopped(pid)
					return isKnown && stopped == (sig == syscall.SIGSTOP)
				})
			}
		})
	}
	t.Run("the tracer holds one thread", func(t *testing.T) {
		pid, tracer := startTraced(t)
		tracer.Signal(syscall.SIGSTOP)
		testkit.Await(t, "the tracer stops", func() bool { stopped, _ := isStopped(tracer.Pid); return stopped })
		syscall.Tgkill(pid, pid, syscall.SIGURG) // the thread blocks on this signal, because its tracer is stopped
		testkit.Await(t, "the thread waits", func() bool {
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
			return strings.Contains(string(status), "tracing stop")
		})
		if stopped, isKnown := isStopped(pid); stopped || !isKnown {
			t.Errorf("isStopped returns %t, %t", stopped, isKnown)
		}
	})
}

// startTraced starts an idle Go program under strace.
func startTraced(t *testing.T, flags ...string) (pid int, tracer *os.Process) {
	t.Helper()
	testkit.NeedsProgram(t, "strace", append(flags, "-o", os.DevNull, "true")...)
	c := exec.Command("strace", append(flags, "-o", os.DevNull, os.Args[0], "-test.run=^TestPauseUnderTracer$")...)
	c.Env = testkit.Env(t, "TEST_TRACED=1")
	pid, _ = strconv.Atoi(testkit.Start(t, c).AwaitLog(t, `process (\d+) runs`))
	t.Cleanup(func() { syscall.Kill(pid, syscall.SIGKILL) })
	return pid, c.Process
}

// stopProcess must time out if SIGSTOP has no effect. A zombie stands in for a process stuck in the kernel.
func TestPauseOfProcessThatDoesNotStop(t *testing.T) {
	c := exec.Command(os.Args[0], "-test.list=^$")
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	defer c.Wait()
	c.Process.Kill()
	if err := stopProcess(c.Process.Pid); err == nil || !strings.Contains(err.Error(), "has not reacted") {
		t.Errorf("the error is %v", err)
	}
}
