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

	"connectrpc.com/connect/v2"

	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/credential"
)

// Handlers tells [Serve] where to dispatch incoming traffic. See core.Node.initHandlers for how a node wires it up.
type Handlers struct {
	Calls    wireconnect.PeerHandler
	Services map[string]http.Handler // additional HTTP services, by path
	Pushes   Receiver
	// Refusals is called with "connection" and the remote address when a TLS handshake is rejected, and with "lane" and
	// the peer's name when a lane message is malformed.
	Refusals Refuser
	// Protocols holds the handlers for additional ALPN protocols. Serve doesn't advertise them, so the [Credentials]
	// must negotiate them.
	Protocols map[string]func(*tls.Conn)
}

// A Receiver handles the messages that arrive on lanes. It is implemented by core.Ledger.
type Receiver interface {
	// Receive is called for each of a lane's messages in order. Returning an error closes the lane.
	Receive(context.Context, *wire.PushRequest) error
}

// A Refuser counts and logs rejected input. It is implemented by replicate.Replicator.
type Refuser interface {
	Refuse(what, from string, err error)
}

// Serve serves RPCs and lanes on l until ctx is done, then waits for all handlers to return. Handlers can get the
// authenticated peer from [Caller].
func Serve(ctx context.Context, l net.Listener, creds Credentials, h Handlers, logger *slog.Logger) error {
	mux := http.NewServeMux()
	mux.Handle(NewService(maxMessage, func(rpcs *connect.Server) { wireconnect.RegisterPeerHandler(rpcs, h.Calls) }))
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
			SendPingTimeout: 15 * time.Second,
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

// withCaller rejects unauthenticated requests, and stores the peer's identity in the context of the rest.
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

// Caller returns the authenticated peer behind a handler's context, or the zero Identity if there is none.
func Caller(ctx context.Context) credential.Identity {
	id, _ := ctx.Value(callerKey{}).(credential.Identity)
	return id
}

// CallerAddr returns the remote address of the connection behind an RPC handler's context, or "" if there is none.
func CallerAddr(ctx context.Context) string {
	if call, ok := connect.CallInfoForServerContext(ctx); ok {
		return call.PeerAddr
	}
	return ""
}

// An errorLog picks rejected TLS handshakes out of the HTTP server's error log, the only place where net/http reports
// them.
type errorLog struct {
	logger   *slog.Logger
	refusals Refuser
}

func (l errorLog) Write(p []byte) (int, error) {
	text := strings.TrimSpace(string(p))
	if rest, ok := strings.CutPrefix(text, "http: TLS handshake error from "); ok {
		// A reason without "tls: " is merely a broken connection, which may well be from a member.
		if from, reason, ok := strings.Cut(rest, ": "); ok && strings.Contains(reason, "tls: ") {
			l.refusals.Refuse("connection", from, errors.New(reason))
			return len(p), nil
		}
	}
	l.logger.Debug("peer stream", "event", text)
	return len(p), nil
}

// A Drain tracks a server's in-flight handlers so that shutdown can wait for them, which [http.Server.Close] doesn't
// do. The zero value is ready to use.
type Drain struct {
	mu       sync.Mutex
	draining bool
	running  sync.WaitGroup
}

// Wrap returns a handler that tracks each call to h. Once [Drain.Wait] has been called, it no longer calls h.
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

// Wait stops admitting requests and blocks until those in flight have finished.
func (d *Drain) Wait() {
	d.mu.Lock()
	d.draining = true
	d.mu.Unlock()
	d.running.Wait()
}
