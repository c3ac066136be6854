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

	"connectrpc.com/connect"

	"parking/lot"
	"parking/node"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/repl"
	"parking/repl/attach/wire"
	"parking/repl/attach/wire/wireconnect"
)

const (
	maxMessage       = 1 << 20     // maximum size of a message that the node sends, in bytes
	maxChunkSize     = 64 << 10    // maximum number of bytes of an answer in one message
	replyGracePeriod = time.Second // how long an ending node waits for its terminals to receive the last answers
)

// maxRequest is the maximum size of a request. The command load sends a whole file, which base64 makes a third larger if
// it cannot be compressed.
const maxRequest = repl.MaxSavedLotSize * 3 / 2

// A Server serves the terminals of one node.
type Server struct {
	Session       repl.Session
	Node, Cluster string
	Die           func()                   // ends the process at once
	WaitsFor      func() string            // returns what delays the execution of commands, or "" if the node is ready
	Members       func() map[string]string // returns the addresses of the members that have not left, by name; may be nil
	Services      map[string]http.Handler  // additional services at the same socket, by path
}

// Serve serves terminals at l until ctx is cancelled, which also cancels their commands. It closes l, and returns
// when all its goroutines have ended.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	mux := http.NewServeMux()
	mux.Handle(wireconnect.NewTerminalHandler(handler{s}, connect.WithReadMaxBytes(maxRequest)))
	for path, h := range s.Services {
		mux.Handle(path, h)
	}
	return ServeHTTP(ctx, l, &http.Server{Handler: mux, Protocols: unencryptedHTTP2()}, replyGracePeriod)
}

// ServeHTTP answers requests at l until ctx ends. Then it cancels the requests that still run, and waits for their
// answers, but not longer than grace. It closes l, and returns when all handlers have returned.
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
	server.ErrorLog = log.New(io.Discard, "", 0) // by default, the node's terminal would show the errors of broken clients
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

// unencryptedHTTP2 returns the setting for HTTP/2 without TLS. With HTTP/2, closing a connection cancels all its calls.
func unencryptedHTTP2() *http.Protocols {
	var p http.Protocols
	p.SetUnencryptedHTTP2(true)
	return &p
}

// handler implements the service Terminal.
type handler struct{ server *Server }

func (h handler) Who(context.Context, *connect.Request[wire.WhoRequest]) (*connect.Response[wire.WhoReply], error) {
	reply := &wire.WhoReply{Node: h.server.Node, Cluster: h.server.Cluster}
	if h.server.WaitsFor != nil {
		reply.WaitsFor = h.server.WaitsFor()
	}
	if h.server.Members != nil {
		reply.Members = h.server.Members()
	}
	return connect.NewResponse(reply), nil
}

func (h handler) Exec(ctx context.Context, req *connect.Request[wire.ExecRequest], stream *connect.ServerStream[wire.ExecReply]) error {
	opt, err := decodeOptions(req.Msg.GetOptions())
	if err != nil {
		return err
	}
	out := chunkWriter(func(b []byte) error { return stream.Send(&wire.ExecReply{Out: b}) })
	remarks := chunkWriter(func(b []byte) error { return stream.Send(&wire.ExecReply{Remarks: b}) })
	if req.Msg.GetOptions().GetDocument() {
		opt.Document = chunkWriter(func(b []byte) error { return stream.Send(&wire.ExecReply{Document: b}) })
	}
	err = h.server.Session.Exec(ctx, repl.Parse(string(req.Msg.GetLine())), opt, out, remarks)
	last := &wire.ExecReply{Done: true, Dies: errors.Is(err, repl.ErrDie)}
	if err != nil && !last.Dies {
		last.Code = string(lot.CodeOf(err))
		last.Error = repl.Plain(err)
	}
	err = stream.Send(last)
	if last.Dies {
		wait.For(ctx, replyGracePeriod) // give the client time to receive the answer and end the call
		h.server.Die()
	}
	return err
}

func (h handler) Watch(ctx context.Context, req *connect.Request[wire.WatchRequest], stream *connect.ServerStream[wire.WatchReply]) error {
	opt, err := decodeOptions(req.Msg.GetOptions())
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
	opt.Events = repl.EventForm(min(req.Msg.GetEvents(), wire.Events_ALL))
	forward := h.server.Session.Watch(ctx, opt)
	send(&wire.WatchReply{Events: wire.Events(opt.Events)}) // tells the client that the subscription exists
	err = forward(func(line string) { send(&wire.WatchReply{Line: line}) })
	if ctx.Err() != nil || errors.Is(err, repl.ErrGone) {
		return nil
	}
	return err
}

func (h handler) Complete(ctx context.Context, req *connect.Request[wire.CompleteRequest]) (*connect.Response[wire.CompleteReply], error) {
	reply := &wire.CompleteReply{}
	for _, s := range h.server.Session.Complete(ctx, string(req.Msg.GetBefore())) {
		reply.Suggestions = append(reply.Suggestions, &wire.CompleteReply_Suggestion{Text: s.Text, Description: s.Description})
	}
	return connect.NewResponse(reply), nil
}

func decodeOptions(o *wire.Options) (repl.Options, error) {
	f, err := repl.ParseFormat(o.GetFormat())
	if err != nil {
		return repl.Options{}, connect.NewError(connect.CodeInvalidArgument, err)
	}
	opt := repl.Options{Format: f, Color: o.GetColor(), Width: int(min(o.GetWidth(), 10000))}
	if o.Ack != nil {
		ack := int(min(o.GetAck(), node.MaxAck))
		opt.Ack = &ack
	}
	return opt, nil
}

// A chunkWriter is a function that implements io.Writer. Write calls it with chunks of at most maxChunkSize bytes.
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
