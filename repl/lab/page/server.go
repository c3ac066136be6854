// Package page serves the live page: a picture of what happens on all nodes of a cluster, with a prompt.
//
// A user of the page controls the cluster. Other users of this host can connect to the page's port, and other sites can
// make the user's browser send requests to the page. The method requireAuth refuses the requests of both.
package page

import (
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
	"parking/node/core/wait"
	"parking/node/lab/watch"
)

//go:embed static/*.html static/*.css static/*.js static/subjects
var static embed.FS

// Files returns the HTML, the styles and the scripts of the page.
func Files() fs.FS {
	files, err := fs.Sub(static, "static")
	if err != nil {
		panic(err) // impossible: the directory is embedded
	}
	return files
}

// A Cluster gives the page the events of all nodes, and runs the commands that users type on the page.
type Cluster interface {
	Hub() *watch.Hub
	// ExecOn runs a line without a prefix on a node. If the command fails, answer is the text of the error.
	ExecOn(ctx context.Context, node, line string) (answer string, code lot.Code)
	// Story returns a scripted session that repeats what has happened in the cluster.
	Story(context.Context) (string, error)
}

// Info is what the page has to know about the process that serves it.
type Info struct {
	Node    string `json:"node"`
	Version string `json:"version"`
	Faults  bool   `json:"faults"` // the nodes accept injected faults
	// CannotRestart says that the command restart starts no node, so the page does not offer it.
	CannotRestart bool `json:"cannotRestart,omitempty"`
	// Session is an ID for the cluster that the page shows. If the ID changes, open pages load themselves again.
	// Otherwise they would mix the events of two clusters. If Session is empty, New derives it from the key.
	Session string `json:"session"`
}

// A Server serves the page of one process.
type Server struct {
	// CanRestart reports whether the command restart can start a dead node. If it is nil, the command can.
	CanRestart func() bool
	// LocalIP is the IP address in the addresses with a ticket. New takes it from the page's address. Set it to loopback
	// if the page listens there, too: tickets work only from loopback and from LocalIP.
	LocalIP netip.Addr

	cluster  atomic.Pointer[Cluster]
	info     atomic.Pointer[Info]
	address  netip.AddrPort
	key      string
	tickets  ticketList
	streams  chan struct{} // has one element for each stream of events
	opened   wait.Signal   // sent when a stream begins
	lastUsed atomic.Int64  // when a stream last ended, in nanoseconds since 1970

	writeTimeout time.Duration
}

// New returns a server for browsers that know the key. They reach it at the given address.
func New(c Cluster, info Info, address netip.AddrPort, key string) *Server {
	s := &Server{
		LocalIP:      address.Addr(),
		address:      address,
		key:          key,
		streams:      make(chan struct{}, maxStreams),
		writeTimeout: writeTimeout,
	}
	if info.Session == "" {
		info.Session = fmt.Sprintf("%.8x", sha256.Sum256([]byte(s.key)))
	}
	s.cluster.Store(&c)
	s.info.Store(&info)
	return s
}

// Cluster returns the cluster that the page shows.
func (s *Server) Cluster() Cluster { return *s.cluster.Load() }

// Key returns the secret in the page's address.
func (s *Server) Key() string { return s.key }

// Opened returns a channel that closes when a browser next opens the page.
func (s *Server) Opened() <-chan struct{} { return s.opened.Next() }

// IsUsed reports whether a browser shows the page, or has done so until a moment ago. A browser that has lost its
// connection comes back within this time.
func (s *Server) IsUsed() bool {
	return len(s.streams) > 0 || time.Since(time.Unix(0, s.lastUsed.Load())) < idleTimeout
}

// MarkUsed makes IsUsed return true for a while, even if no browser shows the page.
func (s *Server) MarkUsed() { s.lastUsed.Store(time.Now().UnixNano()) }

// Info returns what the page has to know about this process.
func (s *Server) Info() Info {
	info := *s.info.Load()
	info.CannotRestart = s.CanRestart != nil && !s.CanRestart()
	return info
}

// StartSession shows another cluster at the same address and with the same key. Open pages load themselves again.
func (s *Server) StartSession(c Cluster) {
	info := s.Info()
	info.Session = rand.Text()
	s.cluster.Store(&c)
	s.info.Store(&info)
}

// Address returns the page's address with the key.
func (s *Server) Address() string {
	return "http://" + s.address.String() + loginPath + "?key=" + s.key
}

// Handler returns the HTTP handler for the files of the page, its events and its commands.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /ui/", http.StripPrefix("/ui", http.FileServerFS(Files())))
	mux.HandleFunc("GET /ui/info", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, http.StatusOK, s.Info()) })
	mux.HandleFunc("GET /ui/events", s.streamEvents)
	mux.HandleFunc("POST /ui/command", s.serveCommand)
	mux.HandleFunc("POST /ui/next", s.serveNext)
	mux.HandleFunc("POST "+ticketPath, s.serveTicket)
	mux.HandleFunc("GET /ui/story.park", s.serveStory)
	return s.requireAuth(mux)
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // an error means that the browser has gone
}
