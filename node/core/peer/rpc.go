package peer

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
)

// NewClient returns an RPC client for the services at url. It accepts replies of up to maxReply bytes, or of any size
// if that is 0. Our messages are already compact, so it doesn't advertise gzip.
func NewClient(c *http.Client, url string, maxReply int) *connect.Client {
	return connect.NewClient(connecthttp.NewTransport(c, url, connecthttp.WithReadMaxBytes(maxReply), connecthttp.WithCompressors()))
}

// A ReplyStream is the client's end of a server-streaming RPC.
type ReplyStream[Reply any] interface {
	Receive() (*Reply, error)
	Close() error
}

// Consume calls handle for each reply until the stream ends or handle fails, and then closes the stream. It returns nil
// if the server ended the stream without an error.
func Consume[Reply any](stream ReplyStream[Reply], handle func(*Reply) error) error {
	defer stream.Close()
	for {
		reply, err := stream.Receive()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := handle(reply); err != nil {
			return err
		}
	}
}

// NewService returns the path prefix and HTTP handler of the one RPC service that register adds to its argument. The handler
// accepts requests of up to maxRequest bytes.
func NewService(maxRequest int, register func(*connect.Server)) (prefix string, h http.Handler) {
	server := connect.NewServer(sendErrorText, skipAbandoned)
	register(server)
	mux := http.NewServeMux()
	connecthttp.Mount(mux, server, connecthttp.WithReadMaxBytes(maxRequest))
	for spec := range server.Specs() {
		prefix, _ = path.Split(spec.Procedure)
	}
	return prefix, mux
}

// sendErrorText makes every handler error reach the caller with its text. Connect withholds the text of errors that the
// handler didn't create with [connect.NewError], but our callers are trusted, and show it to the user.
func sendErrorText(next connect.ServerFunc) connect.ServerFunc {
	return func(ctx context.Context, spec connect.Spec, stream connect.ServerStream) error {
		err := next(ctx, spec, stream)
		if err == nil {
			return nil
		}
		if coded, ok := errors.AsType[*connect.Error](err); ok {
			return connect.NewError(coded.Code(), coded.Message())
		}
		code := connect.CodeUnknown
		switch {
		case errors.Is(err, context.Canceled):
			code = connect.CodeCanceled
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
			code = connect.CodeDeadlineExceeded
		}
		return connect.NewError(code, err.Error())
	}
}

// skipAbandoned doesn't start a unary handler whose context is done by the time its request has been read. A node that
// resumes after a pause finds such requests, and their callers have long since given up.
func skipAbandoned(next connect.ServerFunc) connect.ServerFunc {
	return func(ctx context.Context, spec connect.Spec, stream connect.ServerStream) error {
		if spec.StreamType == connect.StreamTypeUnary {
			stream = abandonableStream{stream, ctx}
		}
		return next(ctx, spec, stream)
	}
}

type abandonableStream struct {
	connect.ServerStream
	ctx context.Context
}

func (s abandonableStream) Receive(request any) error {
	if err := s.ServerStream.Receive(request); err != nil {
		return err
	}
	return s.ctx.Err()
}
