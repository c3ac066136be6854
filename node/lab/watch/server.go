package watch

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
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
	return wireconnect.NewWatchHandler(service{s}, connect.WithReadMaxBytes(1<<16))
}

type service struct{ Server }

func (s service) Events(
	ctx context.Context, req *connect.Request[wire.EventsRequest], stream *connect.ServerStream[wire.EventsReply],
) error {
	return s.Tracer.Follow(ctx, !req.Msg.GetOmitDetails(), func(events []*Event, now time.Time) error {
		reply := &wire.EventsReply{NowUs: now.UnixMicro()}
		for _, e := range events {
			reply.Events = append(reply.Events, e.encode()...)
		}
		return stream.Send(reply)
	})
}

func (s service) Exec(ctx context.Context, req *connect.Request[wire.ExecRequest]) (*connect.Response[wire.ExecReply], error) {
	answer, code := s.Server.Exec(ctx, req.Msg.GetLine())
	return connect.NewResponse(&wire.ExecReply{Answer: answer, Code: string(code)}), nil
}

// A Client calls another process's [Server].
type Client struct{ rpc wireconnect.WatchClient }

// NewClient returns a client for the server at url.
func NewClient(c *http.Client, url string) Client {
	noGzip := connect.WithAcceptCompression("gzip", nil, nil)
	return Client{wireconnect.NewWatchClient(c, url, connect.WithReadMaxBytes(maxMessage), noGzip)}
}

// Events implements [Source.Events] for a remote process.
func (c Client) Events(ctx context.Context, withDetails bool, receive func(events []*Event, now time.Time) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.rpc.Events(ctx, connect.NewRequest(&wire.EventsRequest{OmitDetails: !withDetails}))
	if err != nil {
		return err
	}
	defer stream.Close()
	defer cancel() // abort the call before Close runs
	for stream.Receive() {
		events, err := decode(stream.Msg().GetEvents())
		if err != nil {
			return err
		}
		if err := receive(events, time.UnixMicro(stream.Msg().GetNowUs())); err != nil {
			return err
		}
	}
	return stream.Err()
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
	reply, err := c.rpc.Exec(ctx, connect.NewRequest(&wire.ExecRequest{Line: line}))
	if err != nil {
		return "", "", err
	}
	return reply.Msg.GetAnswer(), lot.Code(reply.Msg.GetCode()), nil
}
