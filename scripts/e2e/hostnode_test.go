//go:build long

package e2e

import (
	"context"
	"io"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"parking/repl"
	"parking/repl/lab/process"
)

// host is a simulated machine with one node. Each host has its own address and runtime directory. All hosts share one
// cookie.
type host struct {
	nodeView
	*process.Node
	group *process.Group

	mu       sync.Mutex
	reported []failure
}

// failure is a message in which a node reports that another node has failed, with the name of the failed node.
type failure struct{ name, reason string }

// newHost returns the host on which the node n runs.
func newHost(t *testing.T, n *process.Node, group *process.Group) *host {
	return &host{Node: n, group: group, nodeView: nodeView{t, n.Name, func(line string, out io.Writer) error {
		ctx, cancel := context.WithTimeout(t.Context(), hostTimeout)
		defer cancel()
		return n.Client.Exec(ctx, repl.Parse(line), repl.Options{Format: repl.JSON}, out, io.Discard)
	}}}
}

// watchFailures starts to record which nodes this host's node reports as failed. The recording ends with the test.
func (h *host) watchFailures() {
	failed := regexp.MustCompile(`  x (\S+) failed (\(.*?\))`)
	watch := h.Client.Watch(h.t.Context(), repl.Options{Format: repl.Table})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = watch(func(line string) {
			if m := failed.FindStringSubmatch(line); m != nil {
				h.mu.Lock()
				h.reported = append(h.reported, failure{m[1], m[2]})
				h.mu.Unlock()
			}
		})
	}()
	h.t.Cleanup(func() { <-ended }) // the testing package has already cancelled the context, which ends watch
}

// failures returns the failures that the node has reported since the last call of clearFailures.
func (h *host) failures() []failure {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.reported)
}

// failureReason returns the reason that the node on this host gave when it last reported the named node as failed. It
// waits for the first report, because the command members can show a failure before the test gets the event.
func (h *host) failureReason(name string) string {
	for end := time.Now().Add(hostTimeout); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		for _, f := range slices.Backward(h.failures()) {
			if f.name == name {
				return f.reason
			}
		}
	}
	h.t.Errorf("%s has not reported that %s failed", h.Name, name)
	return ""
}

// clearFailures deletes all recorded failures.
func (h *host) clearFailures() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reported = nil
}
