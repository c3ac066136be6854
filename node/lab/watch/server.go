package watch

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/node/core/peer"
	"parking/node/lab/watch/wire"
	"parking/node/lab/watch/wire/wireconnect"
)

// A Server exposes a node's events and commands as the Watch RPC service. See node.Node.WatchService for the wiring.
type Server struct {
	Tracer *Tracer
	// Exec runs line as if it were typed at the node's prompt. On failure, code is set and answer is the error message.
	Exec func(ctx context.Context, line string) (answer string, code lot.Code)
}

// maxMessage is the largest reply that a Client accepts, in bytes.
const maxMessage = 4 << 20

// Handler returns the service's HTTP handler and the path to mount it on.
func (s Server) Handler() (path string, h http.Handler) {
	return peer.NewService(1<<16, func(rpcs *connect.Server) { wireconnect.RegisterWatchHandler(rpcs, service{s}) })
}

type service struct{ Server }

func (s service) Events(ctx context.Context, req *wire.EventsRequest, stream wireconnect.WatchEventsServerStream) error {
	return s.Tracer.Follow(ctx, !req.GetOmitDetails(), func(events []*Event, now time.Time) error {
		reply := &wire.EventsReply{NowUs: now.UnixMicro()}
		for _, e := range events {
			reply.Events = append(reply.Events, e.encode()...)
		}
		return stream.Send(reply)
	})
}

func (s service) Exec(ctx context.Context, req *wire.ExecRequest) (*wire.ExecReply, error) {
	answer, code := s.Server.Exec(ctx, req.GetLine())
	return &wire.ExecReply{Answer: answer, Code: string(code)}, nil
}

// A Client calls another process's [Server].
type Client struct{ rpc wireconnect.WatchClient }

// NewClient returns a client for the server at url.
func NewClient(c *http.Client, url string) Client {
	return Client{wireconnect.NewWatchClient(peer.NewClient(c, url, maxMessage))}
}

// Events implements [Source.Events] for a remote process.
func (c Client) Events(ctx context.Context, withDetails bool, receive func(events []*Event, now time.Time) error) error {
	stream, err := c.rpc.Events(ctx, &wire.EventsRequest{OmitDetails: !withDetails})
	if err != nil {
		return err
	}
	return peer.Consume(stream, func(reply *wire.EventsReply) error {
		events, err := decode(reply.GetEvents())
		if err != nil {
			return err
		}
		return receive(events, time.UnixMicro(reply.GetNowUs()))
	})
}

func decode(lines []byte) (events []*Event, err error) {
	for line := range bytes.Lines(lines) {
		e := new(Event)
		if err := json.Unmarshal(line, e); err != nil {
			return nil, fmt.Errorf("%w: %w", errMalformed, err)
		}
		events = append(events, e)
	}
	return events, nil
}

// Exec runs a command on the remote node. A failed command sets code; err is for a failed RPC.
func (c Client) Exec(ctx context.Context, line string) (answer string, code lot.Code, err error) {
	reply, err := c.rpc.Exec(ctx, &wire.ExecRequest{Line: line})
	if err != nil {
		return "", "", err
	}
	return reply.GetAnswer(), lot.Code(reply.GetCode()), nil
}
