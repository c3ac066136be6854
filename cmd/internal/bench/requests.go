package bench

import (
	"context"
	"fmt"
	"time"

	"parking/cmd/internal/bench/wire"
	"parking/repl"
)

// requests measures closed-loop writes and reads from clients inside a node, first with many clients and then with one.
// It does so on up to two nodes. Under Raft, these are the leader and a follower, which has to ask the leader.
func (t *trial) requests(ctx context.Context) error {
	leader, err := findLeader(ctx, t.members)
	if err != nil {
		return err
	}
	type place struct {
		node *instance
		name string
	}
	places := []place{{t.members[0], "at the first node"}}
	if leader != nil {
		places[0] = place{leader, "at the leader"}
	}
	if len(t.members) > 1 {
		places = append(places, place{withoutMember(t.members, places[0].node)[0], "at another node"})
	}
	stopBar := t.startTimedProgressBar(t.label, t.cfg.Duration)
	defer stopBar()
	duration := t.cfg.Duration / time.Duration(4*len(places))
	for _, count := range []int{t.cfg.Clients, 1} {
		for _, reads := range []bool{false, true} {
			for _, p := range places {
				if err := t.runClients(ctx, p.node, p.name, count, reads, duration); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// runClients makes a Clients RPC to m and records the latencies, using at to describe m. With more than one client, it
// also records throughput and CPU time per request.
func (t *trial) runClients(ctx context.Context, m *instance, at string, clients int, reads bool, duration time.Duration) error {
	unit := "change"
	if reads {
		unit = "read"
	}
	if _, _, err := t.measureUsage(ctx, t.members); err != nil {
		return err
	}
	reply, err := m.rpc.Clients(ctx, &wire.ClientsRequest{
		Clients:  uint32(clients),
		Duration: uint64(duration),
		Reads:    reads,
		Prefix:   t.prefix,
		First:    t.reservePlates(clients),
	})
	if err != nil {
		return m.callError(ctx, err)
	}
	total, _, err := t.measureUsage(ctx, t.members)
	if err != nil {
		return err
	}
	latencies := reply.GetLatencies()
	for _, l := range latencies {
		t.addLatency(fmt.Sprintf("a %s %s, %s", unit, at, repl.Count(clients, "client")), time.Duration(l))
	}
	if clients > 1 {
		count := float64(len(latencies))
		t.addValue(unit+"s "+at, unit+"s/s", count/time.Duration(reply.GetElapsed()).Seconds())
		t.addValue("CPU per "+unit+" "+at+", all nodes", "s", total.cpu/count)
	}
	return nil
}
