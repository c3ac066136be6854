package peer

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"log"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/credential"
)

// Handlers handle what other nodes send to Serve.
type Handlers struct {
	Calls    wireconnect.PeerHandler
	Services map[string]http.Handler // the HTTP handlers of other services, by path
	Pushes   Receiver
	// Serve calls Refuse("connection", ADDRESS, err) after a failed TLS handshake, and Refuse("lane", NAME, err) after
	// a malformed message on a lane. ADDRESS and NAME are those of the other node.
	Refusals Refuser
	// Protocols has the functions that handle connections of other protocols, by the ALPN name of the protocol.
	Protocols map[string]func(*tls.Conn)
}

// A Receiver handles the messages of lanes. core.Ledger implements it.
type Receiver interface {
	// Receive handles one message. After an error the lane ends.
	Receive(context.Context, *wire.PushRequest) error
}

// A Refuser counts and logs the messages that this node refuses. replicate.Replicator implements it.
type Refuser interface {
	Refuse(what, from string, err error)
}

// Serve accepts calls and lanes from other nodes on l until ctx ends, and then waits until all handlers have
// returned. A handler gets the identity of the other node from the function Caller.
func Serve(ctx context.Context, l net.Listener, creds Credentials, h Handlers, logger *slog.Logger) error {
	mux := http.NewServeMux()
	mux.Handle(wireconnect.NewPeerHandler(h.Calls, connect.WithReadMaxBytes(maxMessage)))
	for path, service := range h.Services {
		mux.Handle(path, service)
	}
	var h2 http.Protocols
	h2.SetHTTP2(true)
	var running Drain
	lane := func(_ *http.Server, c *tls.Conn, _ http.Handler) {
		running.track(func() {
			id, err := credential.Peer(c.ConnectionState())
			if err == nil {
				ctx := context.WithValue(ctx, callerKey{}, id)
				receiver := laneReceiver{conn: c, r: bufio.NewReader(c)}
				err = receiver.serve(ctx, h.Pushes)
			}
			switch {
			case errors.Is(err, errMalformed):
				h.Refusals.Refuse("lane", id.Name, err)
			case err != nil && ctx.Err() == nil:
				logger.Debug("lane", "from", id.Name, "err", err)
			}
		})
	}
	protocols := map[string]func(*http.Server, *tls.Conn, http.Handler){laneProtocol: lane}
	for name, handle := range h.Protocols {
		protocols[name] = func(_ *http.Server, c *tls.Conn, _ http.Handler) { running.track(func() { handle(c) }) }
	}
	srv := &http.Server{
		Handler:           running.Wrap(withCaller(mux)),
		TLSConfig:         creds.Server(rpcProtocol, laneProtocol),
		TLSNextProto:      protocols,
		Protocols:         &h2,
		ReadHeaderTimeout: 5 * time.Second,
		ErrorLog:          log.New(errorLog{logger, h.Refusals}, "", 0),
		BaseContext:       func(net.Listener) context.Context { return ctx },
		HTTP2: &http.HTTP2Config{
			SendPingTimeout: 15 * time.Second, // send a ping after this much silence
			PingTimeout:     5 * time.Second,
		},
	}
	stop := context.AfterFunc(ctx, func() { _ = srv.Close() })
	defer stop()
	err := srv.Serve(tls.NewListener(l, srv.TLSConfig))
	_ = srv.Close()
	running.Wait()
	if ctx.Err() != nil || errors.Is(err, http.ErrServerClosed) || errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

type callerKey struct{}

// withCaller puts the verified identity of the caller into the request's context.
func withCaller(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS == nil {
			http.Error(w, "TLS only", http.StatusForbidden)
			return
		}
		id, err := credential.Peer(*r.TLS)
		if err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, id)))
	})
}

// Caller returns the identity of the calling node from the context of a request.
func Caller(ctx context.Context) credential.Identity {
	id, _ := ctx.Value(callerKey{}).(credential.Identity)
	return id
}

// An errorLog receives the error log of the HTTP server, and reports each failed handshake. The HTTP server
// reports such handshakes nowhere else.
type errorLog struct {
	logger   *slog.Logger
	refusals Refuser
}

func (l errorLog) Write(p []byte) (int, error) {
	text := strings.TrimSpace(string(p))
	if rest, ok := strings.CutPrefix(text, "http: TLS handshake error from "); ok {
		// If the reason lacks "tls: ", the connection only broke, and the caller may be a member.
		if from, reason, ok := strings.Cut(rest, ": "); ok && strings.Contains(reason, "tls: ") {
			l.refusals.Refuse("connection", from, errors.New(reason))
			return len(p), nil
		}
	}
	l.logger.Debug("peer stream", "event", text)
	return len(p), nil
}

// A Drain counts the running requests of a server, so that the owner can wait for them at the end. net/http does not
// wait for requests whose connections it closes. The zero Drain is ready to use.
type Drain struct {
	mu       sync.Mutex
	draining bool
	running  sync.WaitGroup
}

// Wrap returns a handler that counts the requests to h. After Wait has started, the handler ignores new requests.
func (d *Drain) Wrap(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		d.track(func() { h.ServeHTTP(w, r) })
	})
}

func (d *Drain) track(f func()) {
	d.mu.Lock()
	if d.draining {
		d.mu.Unlock()
		return
	}
	d.running.Add(1)
	d.mu.Unlock()
	defer d.running.Done()
	f()
}

// Wait blocks until all requests have ended.
func (d *Drain) Wait() {
	d.mu.Lock()
	d.draining = true
	d.mu.Unlock()
	d.running.Wait()
}
