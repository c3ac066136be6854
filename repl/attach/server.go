package attach

import (
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"slices"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/node"
	"parking/node/core/peer"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/attach/wire"
	"parking/repl/attach/wire/wireconnect"
	"parking/repl/lotfile"
)

const (
	maxMessage       = 1 << 20     // largest reply that a client accepts, in bytes
	maxChunkSize     = 64 << 10    // most bytes of output per reply
	replyGracePeriod = time.Second // how long an exiting node waits for clients to receive their last replies
)

// maxRequest leaves room for "load", which sends a whole file gzipped and base64-encoded. An incompressible file grows
// by a third.
const maxRequest = lotfile.MaxSize * 3 / 2

// A Server serves a node's session to attached terminals. See host.Node.Start for how it is wired up.
type Server struct {
	Session       repl.Session
	Node, Cluster string
	Die           func()                   // exits the process immediately, for "kill-node"
	WaitsFor      func() string            // optional; returns why the node isn't ready, or ""
	Members       func() map[string]string // optional; returns addresses by name, omitting members that have left
	Services      map[string]http.Handler  // extra handlers on the same socket, by URL path
}

// Serve accepts clients on l until ctx is done, then shuts down as described for [ServeHTTP].
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	mux := http.NewServeMux()
	mux.Handle(peer.NewService(maxRequest, func(rpcs *connect.Server) { wireconnect.RegisterTerminalHandler(rpcs, handler{s}) }))
	for path, h := range s.Services {
		mux.Handle(path, h)
	}
	return ServeHTTP(ctx, l, &http.Server{Handler: mux, Protocols: unencryptedHTTP2()}, replyGracePeriod)
}

// ServeHTTP runs server on l until ctx is done. It then cancels in-flight requests with cause [repl.ErrLeaving] and gives
// them up to grace to respond. It closes l and waits for every handler before returning.
func ServeHTTP(ctx context.Context, l net.Listener, server *http.Server, grace time.Duration) error {
	var running peer.Drain
	defer running.Wait()
	requests, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)
	unregister := context.AfterFunc(ctx, func() { cancel(repl.ErrLeaving) })
	defer unregister()
	server.Handler = running.Wrap(server.Handler)
	server.BaseContext = func(net.Listener) context.Context { return requests }
	server.ReadHeaderTimeout = 5 * time.Second
	server.ErrorLog = log.New(io.Discard, "", 0) // keep errors from broken clients off the node's terminal
	defer server.Close()
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(l) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	timeout, stop := context.WithTimeout(context.Background(), grace)
	defer stop()
	_ = server.Shutdown(timeout)
	return nil
}

// unencryptedHTTP2 selects h2c. With HTTP/2, closing a connection cancels all of its calls.
func unencryptedHTTP2() *http.Protocols {
	var p http.Protocols
	p.SetUnencryptedHTTP2(true)
	return &p
}

// handler implements [wireconnect.TerminalHandler].
type handler struct{ server *Server }

func (h handler) Who(context.Context, *wire.WhoRequest) (*wire.WhoReply, error) {
	reply := &wire.WhoReply{Node: h.server.Node, Cluster: h.server.Cluster}
	if h.server.WaitsFor != nil {
		reply.WaitsFor = h.server.WaitsFor()
	}
	if h.server.Members != nil {
		reply.Members = h.server.Members()
	}
	return reply, nil
}

func (h handler) Exec(ctx context.Context, req *wire.ExecRequest, stream wireconnect.TerminalExecServerStream) error {
	opt, err := decodeOptions(req.GetOptions())
	if err != nil {
		return err
	}
	out := chunkWriter(func(b []byte) error { return stream.Send(&wire.ExecReply{Out: b}) })
	remarks := chunkWriter(func(b []byte) error { return stream.Send(&wire.ExecReply{Remarks: b}) })
	if req.GetOptions().GetDocument() {
		opt.Document = chunkWriter(func(b []byte) error { return stream.Send(&wire.ExecReply{Document: b}) })
	}
	err = h.server.Session.Exec(ctx, repl.Parse(string(req.GetLine())), opt, out, remarks)
	last := &wire.ExecReply{Done: true, Dies: errors.Is(err, repl.ErrDie)}
	if err != nil && !last.Dies {
		last.Code = string(lot.CodeOf(err))
		last.Error = repl.Plain(err)
	}
	if r, ok := errors.AsType[*lot.Refusal](err); ok {
		last.UnknownNode = r.UnknownNode
		last.NodeToStart = r.NodeToStart
	}
	err = stream.Send(last)
	if last.Dies {
		wait.For(ctx, replyGracePeriod) // the client cancels ctx once it has the reply
		h.server.Die()
	}
	return err
}

func (h handler) Watch(ctx context.Context, req *wire.WatchRequest, stream wireconnect.TerminalWatchServerStream) error {
	opt, err := decodeOptions(req.GetOptions())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	send := func(reply *wire.WatchReply) {
		if stream.Send(reply) != nil {
			cancel()
		}
	}
	opt.Events = repl.EventForm(min(req.GetEvents(), wire.Events_ALL))
	forward := h.server.Session.Watch(ctx, opt)
	send(&wire.WatchReply{Events: wire.Events(opt.Events)}) // acknowledge the subscription
	err = forward(func(line string) { send(&wire.WatchReply{Line: line}) })
	if ctx.Err() != nil || errors.Is(err, repl.ErrGone) {
		return nil
	}
	return err
}

func (h handler) Complete(ctx context.Context, req *wire.CompleteRequest) (*wire.CompleteReply, error) {
	reply := &wire.CompleteReply{}
	for _, s := range h.server.Session.Complete(ctx, string(req.GetBefore())) {
		reply.Suggestions = append(reply.Suggestions, &wire.CompleteReply_Suggestion{Text: s.Text, Description: s.Description})
	}
	return reply, nil
}

func decodeOptions(o *wire.Options) (repl.Options, error) {
	f, err := repl.ParseFormat(o.GetFormat())
	if err != nil {
		return repl.Options{}, connect.NewError(connect.CodeInvalidArgument, err.Error())
	}
	opt := repl.Options{Format: f, Color: o.GetColor(), Width: int(min(o.GetWidth(), 10000))}
	if o.Ack != nil {
		opt.Ack = new(int(min(o.GetAck(), node.MaxAck)))
	}
	return opt, nil
}

// A chunkWriter adapts a send function to [io.Writer], splitting writes at maxChunkSize.
type chunkWriter func([]byte) error

func (w chunkWriter) Write(b []byte) (int, error) {
	sent := 0
	for chunk := range slices.Chunk(b, maxChunkSize) {
		if err := w(chunk); err != nil {
			return sent, err
		}
		sent += len(chunk)
	}
	return sent, nil
}
