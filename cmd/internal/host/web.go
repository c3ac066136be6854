package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"
	"sync"
	"time"

	"parking/node/telemetry"
	"parking/repl"
	"parking/repl/attach"
	"parking/repl/settings"
)

const maxWebConns = 256

// A webServer is an HTTP server with timeouts and a connection limit, so that slow or idle clients can't starve others.
type webServer struct {
	Listener net.Listener
	handler  http.Handler
}

// listenMetrics opens the port for metrics and health probes, unless --metrics is off. If the default address is
// unavailable, it only prints a note, because another local node may well be using it.
func (h *Node) listenMetrics(note func(string)) error {
	s := h.settings
	if s.Metrics == settings.ListenerOff {
		return nil
	}
	l, err := listenAt("metrics", s.MetricsAddr)
	if err != nil && !s.IsSet("metrics") {
		note(fmt.Sprintf("note: no metrics and probes: %v; whatever answers there is not %s", err, s.Name))
		return nil
	}
	if err != nil {
		return err
	}
	metrics, err := telemetry.New(h.Internals, h.VersionAndCommit(), h.log)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	h.Web = &webServer{l, h.monitoringHandler(metrics.Handler())}
	return nil
}

// monitoringHandler serves metrics, health probes and profiles, with an index at /.
func (h *Node) monitoringHandler(metrics http.Handler) http.Handler {
	mux := http.NewServeMux()
	var list strings.Builder
	page := func(path, help string, handler http.Handler) {
		mux.Handle("GET "+path, handler)
		fmt.Fprintf(&list, "%-15s %s\n", path, help)
	}
	probe := func(problem func(*http.Request) string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if text := problem(r); text != "" {
				writeText(w, http.StatusServiceUnavailable, text)
				return
			}
			writeText(w, http.StatusOK, "ok")
		})
	}
	page("/metrics", "the node's metrics, for Prometheus", metrics)
	page("/livez", "succeeds if the process is alive", probe(func(r *http.Request) string {
		// Time out before most probers do, so that they get to see the reason.
		ctx, cancel := context.WithTimeout(r.Context(), 1500*time.Millisecond)
		defer cancel()
		if err := h.Alive(ctx); err != nil {
			return repl.Plain(err)
		}
		return ""
	}))
	page("/readyz", "succeeds if the node has joined, is caught up and isn't leaving", probe(func(*http.Request) string {
		_, why := h.Readiness()
		return why
	}))
	if h.settings.Pprof {
		page("/debug/pprof/", "Go runtime profiles", http.HandlerFunc(pprof.Index))
		mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
		mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
		// pprof.Cmdline is left out on purpose: the command line may contain the cookie.
	}
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		writeText(w, http.StatusOK, strings.TrimSpace(list.String()))
	})
	return mux
}

func writeText(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	fmt.Fprintln(w, text)
}

// Serve handles requests until ctx is done. It then cancels those in flight, waits briefly for their responses, and
// closes the listener.
func (w *webServer) Serve(ctx context.Context) error {
	return attach.ServeHTTP(ctx, w.Listener, &http.Server{
		Handler:        w.handler,
		ConnState:      new(connLimiter).stateChanged,
		ReadTimeout:    10 * time.Second,
		WriteTimeout:   time.Minute, // a CPU profile takes 30 s
		IdleTimeout:    time.Minute,
		MaxHeaderBytes: 16 << 10,
	}, 200*time.Millisecond)
}

// A connLimiter caps an HTTP server at maxWebConns connections. To make room, it evicts the connection that has been idle
// longest, or failing that, the one with the oldest request.
type connLimiter struct {
	mu           sync.Mutex
	idle, active []net.Conn // oldest first
}

// stateChanged is the [http.Server.ConnState] hook.
func (l *connLimiter) stateChanged(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	isConn := func(c net.Conn) bool { return c == conn }
	l.idle = slices.DeleteFunc(l.idle, isConn)
	l.active = slices.DeleteFunc(l.active, isConn)
	others := slices.Concat(l.idle, l.active)
	if state == http.StateNew && len(others) >= maxWebConns {
		_ = others[0].Close() // the resulting StateClosed removes it from the lists
	}
	switch state {
	case http.StateNew, http.StateIdle:
		l.idle = append(l.idle, conn)
	case http.StateActive:
		l.active = append(l.active, conn)
	}
}
