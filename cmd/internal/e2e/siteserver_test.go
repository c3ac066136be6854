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
// or make the server misbehave with setFault.
type classHost struct {
	secure string // the site's URL on 127.0.0.1, where browsers allow service workers
	plain  string // the site's URL on plainHost, where they don't

	mu        sync.Mutex
	dir       string
	fault     hostFault
	requested []string
}

// A hostFault intercepts a request. It returns true if it has dealt with the request, or false to let the host serve
// the file.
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

func addHeader(suffix, name, value string) hostFault {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, suffix) {
			w.Header().Set(name, value)
		}
		return false
	}
}
