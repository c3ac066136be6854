// Package page serves the live page, a browser view of a whole cluster with a command prompt. The front end is embedded
// from static/. It follows the cluster through server-sent events and posts commands as JSON. Start reading at
// [Server.Handler].
//
// Whoever can use the page controls the cluster, so it must keep out both other users of this machine and cross-site
// requests. A browser logs in with either the server's secret key (auth.go) or a one-time ticket (ticket.go).
package page

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/netip"
	"sync/atomic"
	"time"

	"parking/lot"
	"parking/node/lab/watch"
	"parking/node/wait"
)

//go:embed static/*.html static/*.css static/*.js static/subjects
var static embed.FS

// Files returns the page's static assets.
func Files() fs.FS {
	files, err := fs.Sub(static, "static")
	if err != nil {
		panic(err) // impossible: the directory is embedded
	}
	return files
}

// A Cluster is the page's backend: the source of its events and the target of its commands.
type Cluster interface {
	Hub() *watch.Hub
	// ExecOn runs line, which has no node prefix, on the named node. On failure, answer is the error message.
	ExecOn(ctx context.Context, node, line string) (answer string, code lot.Code)
	// Story returns a scripted session that replays the cluster's history.
	Story(context.Context) (string, error)
}

// Info describes the serving process to the front end.
type Info struct {
	Node    string `json:"node"`
	Version string `json:"version"`
	Faults  bool   `json:"faults"` // fault injection is enabled
	// CannotRestart tells the page not to offer "restart". It is computed from [Server.CanRestart].
	CannotRestart bool `json:"cannotRestart,omitempty"`
	// Session identifies the cluster on display. Open pages reload when it changes, so that they never mix two clusters'
	// events. [New] derives a default from the key.
	Session string `json:"session"`
}

// A Server serves the live page. Set its exported fields before serving, as cmd/internal/host/ui.go does.
type Server struct {
	// CanRestart reports whether "restart" can bring back a dead node. Nil means that it can.
	CanRestart func() bool
	// LocalIP is the host in one-time links, and the only address besides loopback that may redeem them. It defaults to
	// the page's IP address. Set it to loopback if the page also listens there.
	LocalIP netip.Addr

	cluster  atomic.Pointer[Cluster]
	info     atomic.Pointer[Info]
	address  netip.AddrPort
	key      string
	tickets  ticketList
	streams  chan struct{} // semaphore with one token per open event stream
	opened   wait.Signal   // fires when a stream opens
	lastUsed atomic.Int64  // time of the last MarkUsed, in Unix nanoseconds

	writeTimeout time.Duration
}

// New returns a Server protected by key. address is used only to build URLs; the caller does the listening.
func New(c Cluster, info Info, address netip.AddrPort, key string) *Server {
	s := &Server{
		LocalIP:      address.Addr(),
		address:      address,
		key:          key,
		streams:      make(chan struct{}, maxStreams),
		writeTimeout: writeTimeout,
	}
	info.Session = cmp.Or(info.Session, fmt.Sprintf("%.8x", sha256.Sum256([]byte(s.key))))
	s.cluster.Store(&c)
	s.info.Store(&info)
	return s
}

// Cluster returns the cluster currently on display.
func (s *Server) Cluster() Cluster { return *s.cluster.Load() }

// Key returns the secret that grants full access to the page.
func (s *Server) Key() string { return s.key }

// Opened returns a channel that is closed when a browser next connects to the event stream.
func (s *Server) Opened() <-chan struct{} { return s.opened.Next() }

// IsUsed reports whether a browser is connected, or was recently enough that it may still reconnect.
func (s *Server) IsUsed() bool {
	return len(s.streams) > 0 || time.Since(time.Unix(0, s.lastUsed.Load())) < IdleTimeout
}

// MarkUsed restarts the idle timeout of [Server.IsUsed], as if a browser had just disconnected.
func (s *Server) MarkUsed() { s.lastUsed.Store(time.Now().UnixNano()) }

// Info returns the document served at /ui/info.
func (s *Server) Info() Info {
	info := *s.info.Load()
	info.CannotRestart = s.CanRestart != nil && !s.CanRestart()
	return info
}

// StartSession switches to cluster c and makes open pages reload. The address and key stay the same.
func (s *Server) StartSession(c Cluster) {
	info := s.Info()
	info.Session = rand.Text()
	s.cluster.Store(&c)
	s.info.Store(&info)
}

// Address returns the login URL, which contains the key.
func (s *Server) Address() string {
	return "http://" + s.address.String() + loginPath + "?key=" + s.key
}

// Handler returns the handler for the page's assets, which are public, and for its API, which requires authentication.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", http.RedirectHandler("/ui/", http.StatusSeeOther))
	mux.HandleFunc(loginPath, s.logIn)
	mux.Handle("GET /ui/", http.StripPrefix("/ui", http.FileServerFS(Files())))
	mux.Handle("GET /ui/info", s.requireAuth(s.serveInfo))
	mux.Handle("GET /ui/events", s.requireAuth(s.streamEvents))
	mux.Handle("POST /ui/command", s.requireAuth(s.serveCommand))
	mux.Handle("POST /ui/next", s.requireAuth(s.serveNext))
	mux.Handle("POST "+ticketPath, s.requireAuth(s.serveTicket))
	mux.Handle("GET /ui/story.park", s.requireAuth(s.serveStory))
	return protect(mux)
}

func (s *Server) serveInfo(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, s.Info())
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has disconnected
}
