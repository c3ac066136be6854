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

	"parking/node/testkit"
)

// secret is the cookie that startService gives its nodes. The test fails if a node logs it.
const secret = "S3CR3T-of-the-lot"

// A service is a node run by "parking serve", which has no prompt. Send it commands with h.run("attach", name, "-c", line).
type service struct {
	*testHost
	*testkit.Process
	name   string
	webURL string // base URL for probes
}

// serve starts a service and waits until it is listening for probes. Chain awaitReady if you need the node to be ready.
func (h *testHost) serve(name string, flags ...string) *service {
	h.t.Helper()
	s := h.startService(name, flags...)
	s.webURL = "http://" + s.awaitLog("starting", "web")
	return s
}

// startService is like serve, but returns immediately and leaves webURL unset. Unless flags override it, the node logs
// JSON and serves probes on a free port. Cleanup kills it.
func (h *testHost) startService(name string, flags ...string) *service {
	h.t.Helper()
	args := []string{"serve", "--sname", name, "--metrics", "127.0.0.1:0", "--log-format", "json"}
	c := exec.Command("parking", append(args, flags...)...)
	// Mimic a container: no HOME, no TERM, and / as the working directory.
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

type logLine map[string]any

// parseLog parses a JSON log, ignoring an unfinished last line.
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

// awaitLog waits for a log record with exactly the given message, and returns the value of attr in the first such record.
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

// probe GETs path from the node, and returns the status code and trimmed body. If the request fails, it returns 0 and
// the error text.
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

func (s *service) awaitReady() *service {
	s.t.Helper()
	s.awaitProbe("/readyz", func(code int, _ string) bool { return code == http.StatusOK })
	return s
}

// awaitProbe polls path until the response satisfies condition. It fails the test if the node exits first.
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

// watchReadiness polls /readyz until the node exits or stopWatching is called. stopWatching returns the responses, with
// consecutive duplicates removed, and the start time of the last successful probe.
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

func (s *service) expectProbe(path string, code int, text string) {
	s.t.Helper()
	if got, said := s.probe(path); got != code || said != text {
		s.t.Errorf("%s answers %s with %d %q, want %d %q", s.name, path, got, said, code, text)
	}
}

// terminate sends SIGTERM, which makes the node leave the cluster, and waits for exit code 143.
func (s *service) terminate() {
	s.t.Helper()
	_ = s.Cmd.Process.Signal(syscall.SIGTERM)
	s.expectExit(143)
}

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
