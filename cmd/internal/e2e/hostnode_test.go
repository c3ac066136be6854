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

	"parking/cmd/internal/process"
	"parking/repl"
)

// A host is a simulated machine running one node, with its own address and runtime directory. All hosts share a cookie.
type host struct {
	nodeView
	*process.Node
	group *process.Group

	mu       sync.Mutex
	reported []failure
}

// A failure is one node's report that the named peer has failed.
type failure struct{ name, reason string }

func newHost(t *testing.T, n *process.Node, group *process.Group) *host {
	return &host{Node: n, group: group, nodeView: nodeView{t, n.Name, func(line string, out io.Writer) error {
		ctx, cancel := context.WithTimeout(t.Context(), hostTimeout)
		defer cancel()
		return n.Client.Exec(ctx, repl.Parse(line), repl.Options{Format: repl.JSON}, out, io.Discard)
	}}}
}

// watchFailures records the failures that the node reports, until the test ends.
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
	h.t.Cleanup(func() { <-ended }) // can't hang: t.Context is cancelled before cleanups run, which stops watch
}

// failures returns the failures reported since the last clearFailures.
func (h *host) failures() []failure {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.reported)
}

// failureReason returns the reason that this node last gave for declaring the named peer failed. It waits for the
// failure event, which can arrive after "members" already shows the failure.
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

func (h *host) clearFailures() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reported = nil
}
