package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"connectrpc.com/connect/v2"
	"github.com/tidwall/gjson"

	"parking/cmd/internal/bench/wire"
	"parking/cmd/internal/bench/wire/wireconnect"
	"parking/cmd/internal/process"
	"parking/lot"
	"parking/node/core/peer"
	"parking/repl"
	"parking/repl/attach"
)

// An instance is the driver's connection to one node under test.
type instance struct {
	name   string
	pid    int
	proc   *process.Node // nil unless bench started the node
	client *attach.Client
	rpc    wireconnect.BenchClient
}

func newInstance(client *attach.Client, pid int, proc *process.Node) *instance {
	return &instance{
		name:   client.Node,
		pid:    pid,
		proc:   proc,
		client: client,
		rpc:    wireconnect.NewBenchClient(peer.NewClient(client.HTTP, attach.BaseURL, 0)),
	}
}

// callError turns an RPC error into one for the user, preferring a root cause such as cancellation or the node's exit.
func (m *instance) callError(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case m.proc != nil && m.proc.Exited():
		return m.proc.ExitError("exited unexpectedly")
	case connect.CodeOf(err) == connect.CodeUnimplemented:
		return fmt.Errorf("%s is running a version of parking that can't be benchmarked; restart it with this version", m.name)
	}
	if c, ok := errors.AsType[*connect.Error](err); ok {
		err = errors.New(c.Message()) // drop the status code prefix
	}
	return fmt.Errorf("%s: %w", m.name, err)
}

// recordMovements records entries for count consecutive plates, or exits if out is set. Exits of absent vehicles are
// skipped and don't count toward moved.
func (m *instance) recordMovements(ctx context.Context, prefix string, first uint64, count int, out bool) (moved int, err error) {
	reply, err := m.rpc.Load(ctx, &wire.LoadRequest{Prefix: prefix, First: first, Count: uint32(count), Out: out})
	if err != nil {
		return 0, m.callError(ctx, err)
	}
	return int(reply.GetMoved()), nil
}

func (m *instance) fetchStats(ctx context.Context) (*wire.StatsReply, error) {
	reply, err := m.rpc.Stats(ctx, &wire.StatsRequest{})
	if err != nil {
		return nil, m.callError(ctx, err)
	}
	return reply, nil
}

// receiveEntries makes an Entries RPC and calls handle for each streamed reply.
func (m *instance) receiveEntries(ctx context.Context, req *wire.EntriesRequest, handle func(*wire.EntriesReply)) error {
	stream, err := m.rpc.Entries(ctx, req)
	if err != nil {
		return m.callError(ctx, err)
	}
	err = peer.Consume(stream, func(reply *wire.EntriesReply) error {
		handle(reply)
		return nil
	})
	return m.callError(ctx, err)
}

// query runs a prompt command on the node and parses its JSON output, even if the command fails.
func (m *instance) query(ctx context.Context, line string) (answer gjson.Result, err error) {
	var out bytes.Buffer
	err = m.client.Exec(ctx, repl.Parse(line), repl.Options{Format: repl.JSON}, &out, io.Discard)
	return gjson.ParseBytes(out.Bytes()), err
}

func (m *instance) exec(ctx context.Context, line string) error {
	_, err := m.query(ctx, line)
	return m.callError(ctx, err)
}

// noteVerdict runs "verdict" and adds the outcome and any problems to r's notes. A broken promise is also an error.
func (m *instance) noteVerdict(ctx context.Context, r *Result) error {
	verdict, broken := m.query(ctx, "verdict")
	if broken != nil && !errors.Is(broken, lot.Broken) {
		return m.callError(ctx, broken)
	}
	r.addNote("verdict: %s", verdict.Get("outcome"))
	for _, check := range verdict.Get("checks").Array() {
		for _, finding := range check.Get("findings").Array() {
			if level := finding.Get("level").String(); level == "broken" || level == "inconclusive" {
				r.addNote("verdict: %s: %s", check.Get("name"), finding.Get("text"))
			}
		}
	}
	if broken != nil {
		return fmt.Errorf("%s: %w", m.name, broken)
	}
	return nil
}
