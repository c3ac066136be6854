package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"parking/node/lab/testkit"
)

// secret is the cookie of all nodes that startService starts. It must not appear in any log.
const secret = "S3CR3T-of-the-lot"

// service is a node without a prompt, which the command serve runs.
type service struct {
	*testHost
	*testkit.Process
	name   string
	webURL string // the base URL of the HTTP probes
}

// serve starts a service and waits until it answers HTTP probes. It does not wait until the node is ready.
func (h *testHost) serve(name string, flags ...string) *service {
	h.t.Helper()
	s := h.startService(name, flags...)
	s.webURL = "http://" + s.awaitLog("starting", "web")
	return s
}

// startService starts a service. Unless the flags say otherwise, the service logs JSON and answers HTTP probes on any
// free port.
func (h *testHost) startService(name string, flags ...string) *service {
	h.t.Helper()
	args := []string{"serve", "--sname", name, "--metrics", "127.0.0.1:0", "--log-format", "json"}
	c := exec.Command("parking", append(args, flags...)...)
	// The node runs as in a container: without a home directory or a terminal, in the root directory.
	isMissing := func(v string) bool { return strings.HasPrefix(v, "HOME=") || strings.HasPrefix(v, "TERM=") }
	c.Dir, c.Env = "/", append(slices.DeleteFunc(slices.Clone(h.env), isMissing), "PARKING_COOKIE="+secret)
	s := &service{testHost: h, Process: testkit.Start(h.t, c), name: name}
	h.t.Cleanup(func() {
		if s.Kill(); strings.Contains(s.Log.String(), secret) {
			h.t.Errorf("the log of %s has the cookie", name)
		}
	})
	return s
}

// logLine is one line of a JSON log. It maps the names of the attributes to their values.
type logLine map[string]any

// parseLog parses a JSON log. It ignores the last line if the line is incomplete.
func (s *service) parseLog(text string) (all []logLine) {
	s.t.Helper()
	for line := range strings.Lines(text[:strings.LastIndexByte(text, '\n')+1]) {
		var r logLine
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			s.t.Fatalf("%s logged %q: %v", s.name, line, err)
		}
		all = append(all, r)
	}
	return all
}

// awaitLog waits until the node logs the message, and returns the value of one attribute of this log line.
func (s *service) awaitLog(message, attr string) (value string) {
	s.t.Helper()
	if !s.Log.Poll(testkit.Patience, func(text string) bool {
		for _, r := range s.parseLog(text) {
			if r["msg"] == message {
				value = fmt.Sprint(r[attr])
				return true
			}
		}
		return false
	}) {
		s.t.Fatalf("%s did not log %q", s.name, message)
	}
	return value
}

var probeClient = &http.Client{Timeout: testkit.Patience}

// probe requests a page from the HTTP server of the node. The code is 0 if there is no answer.
func (s *service) probe(path string) (code int, text string) {
	r, err := probeClient.Get(s.webURL + path)
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		return 0, err.Error()
	}
	return r.StatusCode, strings.TrimSpace(string(b))
}

// awaitReady waits until the node is ready, and returns s.
func (s *service) awaitReady() *service {
	s.t.Helper()
	s.awaitProbe("/readyz", func(code int, _ string) bool { return code == http.StatusOK })
	return s
}

// awaitProbe requests a page again and again until the answer satisfies the condition.
func (s *service) awaitProbe(path string, condition func(code int, text string) bool) {
	s.t.Helper()
	var code int
	var text string
	if !testkit.Poll(testkit.Patience, func() bool {
		if s.HasEnded() {
			s.t.Fatalf("%s has ended: %v", s.name, s.ProcessState)
		}
		code, text = s.probe(path)
		return condition(code, text)
	}) {
		s.t.Fatalf("%s answers %s with %d %s", s.name, path, code, text)
	}
}

// watchReadiness polls /readyz until the node ends or the test calls stopWatching. The function stopWatching returns
// the answers without repetitions, and the start time of the last request that found the node ready.
func (s *service) watchReadiness() (stopWatching func() (answers string, ready time.Time)) {
	stop, done := make(chan struct{}), make(chan struct{})
	var answers []string
	var ready time.Time
	go func() {
		defer close(done)
		for {
			begun := time.Now()
			code, text := s.probe("/readyz")
			if code == http.StatusOK {
				ready = begun
			}
			if (code == http.StatusOK) != (text == "ok") && code != 0 {
				text = fmt.Sprintf("%d %s", code, text)
			}
			if code != 0 && (len(answers) == 0 || answers[len(answers)-1] != text) {
				answers = append(answers, text)
			}
			select {
			case <-stop:
				return
			case <-s.Ended:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	}()
	return func() (string, time.Time) {
		close(stop)
		<-done
		return strings.Join(answers, ", "), ready
	}
}

// expectProbe requests a page, and checks the status code and the text of the answer.
func (s *service) expectProbe(path string, code int, text string) {
	s.t.Helper()
	if got, said := s.probe(path); got != code || said != text {
		s.t.Errorf("%s answers %s with %d %q, want %d %q", s.name, path, got, said, code, text)
	}
}

// terminate sends SIGTERM, which makes the node leave the cluster, and waits until the process has ended.
func (s *service) terminate() {
	s.t.Helper()
	_ = s.Cmd.Process.Signal(syscall.SIGTERM)
	s.expectExit(143)
}

// expectExit waits until the process has ended, and checks its exit code.
func (s *service) expectExit(code int) {
	s.t.Helper()
	select {
	case <-s.Ended:
	case <-time.After(testkit.Patience):
		s.t.Fatalf("%s still runs", s.name)
	}
	if got := s.ProcessState.ExitCode(); got != code {
		s.t.Errorf("%s ended with %d, want %d", s.name, got, code)
	}
}
