package testkit

import (
	"os/exec"
	"regexp"
	"testing"
)

// A Process is a running child process of a test.
type Process struct {
	*exec.Cmd
	Log   Output        // its standard error
	Ended chan struct{} // closed when it has ended; from then on ProcessState is set
}

// Start starts a process. When the test ends, it kills the process, and after a failure it prints the log.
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

// Launch starts a process, which the caller must kill.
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

// Kill kills the process if it still runs, and waits until it has ended.
func (p *Process) Kill() {
	_ = p.Process.Kill()
	<-p.Ended
}

// HasEnded reports whether the process has ended.
func (p *Process) HasEnded() bool {
	select {
	case <-p.Ended:
		return true
	default:
		return false
	}
}

// AwaitLog waits until the log matches a regular expression, and returns the last group of the match. It ends the test
// if the process ends first.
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
