package testkit

import (
	"os/exec"
	"regexp"
	"testing"
)

// A Process is a child process started by a test.
type Process struct {
	*exec.Cmd
	Log   Output        // standard error
	Ended chan struct{} // closed on exit, once ProcessState is set
}

// Start starts c and kills it during cleanup. If the test failed, it also prints the process's log.
func Start(t testing.TB, c *exec.Cmd) *Process {
	t.Helper()
	p, err := Launch(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("%s logged\n%s", c, &p.Log)
		}
	})
	return p
}

// Launch is like [Start] but leaves cleanup to the caller.
func Launch(c *exec.Cmd) (*Process, error) {
	p := &Process{Cmd: c, Ended: make(chan struct{})}
	c.Stderr = &p.Log
	if err := c.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(p.Ended)
		_ = c.Wait()
	}()
	return p, nil
}

// Kill kills the process, if necessary, and waits for it to exit.
func (p *Process) Kill() {
	_ = p.Process.Kill()
	<-p.Ended
}

// HasEnded reports whether the process has exited.
func (p *Process) HasEnded() bool {
	select {
	case <-p.Ended:
		return true
	default:
		return false
	}
}

// AwaitLog waits for the log to match pattern, and returns the last submatch, or the whole match if there are no groups.
// It fails the test if the process exits or [Patience] runs out first.
func (p *Process) AwaitLog(t testing.TB, pattern string) string {
	t.Helper()
	want := regexp.MustCompile(pattern)
	Poll(Patience, func() bool { return p.HasEnded() || want.MatchString(p.Log.String()) })
	match := want.FindStringSubmatch(p.Log.String())
	if match == nil {
		t.Fatalf("%s has not logged %s", p.Cmd, pattern)
	}
	return match[len(match)-1]
}
