package host

import (
	"os"
	"os/exec"
	"testing"

	"parking/node/testkit"
)

// startTime must return the same value while a process runs, and "" once it has exited, even if it is still a zombie.
func TestStartTime(t *testing.T) {
	own, _ := startTime(os.Getpid())
	if again, isKnown := startTime(os.Getpid()); own == "" || again != own || !isKnown {
		t.Errorf("this process started at %q, and then at %q (known: %t)", own, again, isKnown)
	}
	c := exec.Command(os.Args[0], "-test.list=^$")
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	hasExited := func() bool { start, isKnown := startTime(c.Process.Pid); return isKnown && start == "" }
	testkit.Await(t, "the zombie counts as exited", hasExited)
	if c.Wait(); !hasExited() {
		t.Error("a process that was waited for still has a start time")
	}
}
