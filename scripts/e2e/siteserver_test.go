//go:build long

package e2e

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

// A classHost serves the site under /course/, like a teacher's web server. Tests can deploy another build with publish,
// or make it misbehave with setFault.
type classHost struct {
	secure string // the site's URL on loopback, where it gets a service worker
	plain  string // its URL on plainHost, where it doesn't

	mu        sync.Mutex
	dir       string
	fault     hostFault
	requested []string // paths
}

// A hostFault intercepts each request. It returns true if it has handled it, or false to let the host serve the file.
type hostFault func(http.ResponseWriter, *http.Request) bool

func startClassHost(t *testing.T, dir string) *classHost {
	h := &classHost{dir: dir}
	server := httptest.NewServer(h)
	t.Cleanup(func() {
		server.CloseClientConnections() // unblocks staySilent
		server.Close()
	})
	h.secure = server.URL + "/course/"
	h.plain = strings.Replace(h.secure, "127.0.0.1", plainHost, 1)
	return h
}

func (h *classHost) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h.mu.Lock()
	dir, fault := h.dir, h.fault
	h.requested = append(h.requested, r.URL.Path)
	h.mu.Unlock()

	if fault == nil || !fault(w, r) {
		http.StripPrefix("/course", http.FileServer(http.Dir(dir))).ServeHTTP(w, r)
	}
}

func (h *classHost) publish(dir string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dir = dir
}

func (h *classHost) setFault(fault hostFault) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.fault = fault
}

// requests returns the paths requested so far, sorted and deduplicated.
func (h *classHost) requests() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(h.requested)))
}

func replyWith(status int) hostFault {
	return func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("Cache-Control", "no-store")
		http.Error(w, http.StatusText(status), status)
		return true
	}
}

func dropConnection(http.ResponseWriter, *http.Request) bool {
	panic(http.ErrAbortHandler)
}

func staySilent(_ http.ResponseWriter, r *http.Request) bool {
	<-r.Context().Done()
	return true
}

// addHeader returns a fault that sets a response header for paths ending in suffix.
func addHeader(suffix, name, value string) hostFault {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, suffix) {
			w.Header().Set(name, value)
		}
		return false
	}
}
