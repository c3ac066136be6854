//go:build long

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parking/node/testkit"
)

// A container is a Docker container running one node. Commands reach the node through "docker exec" and "parking attach".
type container struct {
	nodeView
	t *testing.T
}

func newContainer(t *testing.T, name string) *container {
	return &container{t: t, nodeView: nodeView{t, name, func(line string, out io.Writer) error {
		ctx, cancel := context.WithTimeout(t.Context(), containerTimeout)
		defer cancel()
		c := exec.CommandContext(ctx, "docker", "exec", name, "/parking", "attach", "--format", "json", "-c", line)
		var answer bytes.Buffer
		c.Stdout = io.MultiWriter(out, &answer)
		if err := runQuietly(c); err != nil {
			return fmt.Errorf("%w%s", err, answer.String())
		}
		return nil
	}}}
}

// docker runs a docker command and returns its trimmed stdout. It fails the test on error.
func docker(t *testing.T, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), containerTimeout)
	defer cancel()
	var out strings.Builder
	c := exec.CommandContext(ctx, "docker", args...)
	c.Stdout = &out
	if err := runQuietly(c); err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(out.String())
}

func (c *container) inspect(template string) string {
	c.t.Helper()
	return docker(c.t, "inspect", "--format", template, c.name)
}

// A pendingAwait is an "await" command running in the background.
type pendingAwait struct {
	t    *testing.T
	done chan time.Time // receives the time when the command exited
	err  error          // read only after receiving from done
}

// startAwait runs "await" in the background. It returns once the command has connected to the node, so that timings
// exclude the connection setup.
func (c *container) startAwait(condition string) *pendingAwait {
	c.t.Helper()
	line := fmt.Sprintf("await %s %v", condition, containerTimeout)
	cmd := exec.CommandContext(c.t.Context(), "docker", "exec", c.name, "/parking", "attach", "-c", "help quit", "-c", line)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		c.t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	answers := bufio.NewReader(out)
	_, open := answers.ReadString('\n') // the output of "help quit" shows that attach has connected
	w := &pendingAwait{t: c.t, done: make(chan time.Time, 1)}
	go func() {
		_, _ = io.Copy(io.Discard, answers)
		err := errors.Join(open, cmd.Wait())
		now := time.Now()
		if err != nil {
			w.err = fmt.Errorf("%s> %s: %w: %s", c.name, line, err, stderr.String())
		}
		w.done <- now
	}()
	return w
}

// wait blocks until the command succeeds, and returns the time from begin to its exit.
func (w *pendingAwait) wait(begin time.Time) time.Duration {
	w.t.Helper()
	end := <-w.done
	if w.err != nil {
		w.t.Fatal(w.err)
	}
	return end.Sub(begin)
}

func (c *container) await(conditions ...string) {
	c.t.Helper()
	for _, condition := range conditions {
		c.mustRun(fmt.Sprintf("await %s %v", condition, containerTimeout))
	}
}

// address returns the container's IP address, or "" if it is disconnected.
func (c *container) address() string {
	c.t.Helper()
	return c.inspect("{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}")
}

func (c *container) probe(ctx context.Context, path string) (status int, text string, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.address()+":9102"+path, nil)
	if err != nil {
		return 0, "", err
	}
	withoutProxy := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := withoutProxy.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(io.LimitReader(answer.Body, 1<<10))
	return answer.StatusCode, strings.TrimSpace(string(b)), err
}

// awaitReady polls /readyz until it succeeds, and returns the time since begin.
func (c *container) awaitReady(begin time.Time) time.Duration {
	c.t.Helper()
	c.eventually("ready", func(ctx context.Context) (bool, string) {
		status, text, err := c.probe(ctx, "/readyz")
		return err == nil && status == http.StatusOK, fmt.Sprint(status, " ", text, ", ", err)
	})
	return time.Since(begin)
}

// awaitNotReady polls /readyz until it returns 503 with the given reason in the body.
func (c *container) awaitNotReady(why string) {
	c.t.Helper()
	c.eventually("unready because of: "+why, func(ctx context.Context) (bool, string) {
		status, text, err := c.probe(ctx, "/readyz")
		return err == nil && status == http.StatusServiceUnavailable && strings.Contains(text, why), fmt.Sprint(status, " ", text, ", ", err)
	})
}

func (c *container) awaitHealthy() {
	c.t.Helper()
	c.eventually("healthy", func(context.Context) (bool, string) {
		health := c.inspect("{{.State.Health.Status}}")
		return health == "healthy", health
	})
}

// eventually polls until the condition is true. After containerTimeout it fails the test, printing the last state reported.
func (c *container) eventually(what string, condition func(context.Context) (holds bool, state string)) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), containerTimeout)
	defer cancel()
	var state string
	if !testkit.Poll(containerTimeout, func() (holds bool) { holds, state = condition(ctx); return holds }) {
		c.t.Fatalf("%s is not %s: %s", c.name, what, state)
	}
}

type logLine struct {
	Time time.Time
	Msg  string
}

// logs returns the container's log, including earlier runs. A line that isn't JSON is an error.
func (c *container) logs() (all []logLine, err error) {
	out, err := exec.CommandContext(c.t.Context(), "docker", "logs", c.name).CombinedOutput()
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(out)) {
		var l logLine
		if err := json.Unmarshal([]byte(line), &l); err != nil {
			return nil, fmt.Errorf("%s logs %q: %w", c.name, line, err)
		}
		all = append(all, l)
	}
	return all, nil
}

// awaitLog returns the last log line that matches pattern. It polls until there is a match, because "docker logs" lags
// behind the node.
func (c *container) awaitLog(pattern string) (last logLine) {
	c.t.Helper()
	want := regexp.MustCompile(pattern)
	c.eventually("logging "+pattern, func(context.Context) (bool, string) {
		all, err := c.logs()
		if err != nil {
			return false, err.Error()
		}
		for _, l := range slices.Backward(all) {
			if want.MatchString(l.Msg) {
				last = l
				return true, ""
			}
		}
		return false, fmt.Sprintf("it has logged %d lines", len(all))
	})
	return last
}

func (c *container) procDir() string {
	c.t.Helper()
	return "/proc/" + c.inspect("{{.State.Pid}}")
}

// exitTime returns a channel that receives the time when the node's process exits.
func (c *container) exitTime() <-chan time.Time {
	c.t.Helper()
	process, ended := c.procDir(), make(chan time.Time, 1)
	if _, err := os.Stat(process); err != nil {
		c.t.Fatalf("the process of %s is not visible on this machine: %v", c.name, err)
	}
	ctx := c.t.Context()
	go func() {
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for {
			if _, err := os.Stat(process); err != nil {
				ended <- time.Now()
				return
			}
			select {
			case <-tick.C:
			case <-ctx.Done():
				ended <- time.Time{}
				return
			}
		}
	}()
	return ended
}

// memory returns the node's resident memory in bytes, split into anonymous and file-backed pages.
func (c *container) memory() (data, program int) {
	c.t.Helper()
	b, err := os.ReadFile(c.procDir() + "/status")
	if err != nil {
		c.t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		name, value, _ := strings.Cut(line, ":")
		n, err := strconv.Atoi(strings.TrimSuffix(strings.TrimSpace(value), " kB"))
		switch {
		case name == "RssAnon" && err == nil:
			data = n << 10
		case name == "RssFile" && err == nil:
			program = n << 10
		}
	}
	if data == 0 || program == 0 {
		c.t.Fatalf("/proc does not show the memory of %s:\n%s", c.name, b)
	}
	return data, program
}
