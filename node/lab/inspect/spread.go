package inspect

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/cluster"
	"parking/node/event"
	"parking/node/member"
)

// spreadTimeout limits the time that Spread waits for the answers of other nodes.
const spreadTimeout = time.Second

// A Route says how a change reached a replica.
type Route struct {
	Way    event.Way // NoWay if the replica does not have the change
	Hops   int       // how often the change went from node to node; 0 if unknown, or if the replica's node made it
	From   string    // the node that sent the first copy; "" if unknown
	Copies int       // the number of messages with this change that have arrived
}

// An Arrival says how a change reached a node.
type Arrival struct {
	Node string
	Route
	Err error // set if the node has not answered; then Route is empty
}

// Spread returns the latest entry or exit of plate p, as far as this replica knows, and how this change reached each
// node. The nodes are sorted by name.
func (i *Inspector) Spread(ctx context.Context, p lot.Plate) (latest TracedChange, all []Arrival, err error) {
	if i.cfg.IsRaft {
		return latest, nil, lot.Refuse(lot.Usage,
			`"spread" needs nodes with --ledger crdt; with raft, the leader sends each change to every other node`)
	}
	a, err := i.Why(ctx, p)
	if err != nil {
		return latest, nil, err
	}
	for _, s := range a.Stories {
		if s.Told && s.Stamp >= latest.Stamp {
			latest = s
		}
	}
	if !latest.Told {
		return latest, nil, lot.Refuse(lot.Absent, "nothing is known of how %s came here", p)
	}
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	from := latest.Dot.Replica
	request := &wire.RouteRequest{
		Replica: &wire.Replica{Node: from.Node(), Incarnation: from.Incarnation()},
		Seq:     latest.Dot.Seq,
	}
	members := slices.DeleteFunc(slices.Clone(i.cfg.Members()), func(m cluster.Member) bool { return m.Status == member.Left })
	all = make([]Arrival, len(members))
	var calls sync.WaitGroup
	for n, m := range members {
		all[n].Node = m.Name
		if m.Self {
			all[n].Route = i.route(latest.Dot)
			continue
		}
		calls.Go(func() {
			link := i.cfg.Direct.Link(m)
			defer link.Close()
			reply, err := link.Route(ctx, connect.NewRequest(request))
			if err != nil {
				all[n].Err = err
				return
			}
			r := reply.Msg
			all[n].Route = Route{
				Way:    cmp.Or(event.Way(r.GetWay()), NoWay),
				Hops:   int(r.GetHops()),
				From:   r.GetFrom(),
				Copies: int(r.GetCopies()),
			}
		})
	}
	calls.Wait()
	return latest, all, nil
}

// Relays returns a function that names the sender of a change to the replica of i, as Spread does. It is no method,
// because a node embeds its Inspector, and programs do not need it.
func Relays(i *Inspector) func(crdt.Dot) string {
	return func(dot crdt.Dot) string { return i.route(dot).From }
}

// route returns the route of a change to this replica.
func (i *Inspector) route(dot crdt.Dot) (route Route) {
	i.cfg.Replica.View(func(d *crdt.Document) { route.Way, _ = i.wayOf(dot, d.Has(dot)) })
	found, copies, _ := i.arrived.find(lot.ChangeID{Host: dot.Replica.Host(), Seq: dot.Seq})
	gossip, _ := i.cfg.GossipRoute(func(payload []byte) bool {
		ms, _ := crdt.Decode(payload) // fails for events without changes
		return slices.ContainsFunc(ms, func(m crdt.Mutation) bool { return m.Dot == dot })
	})
	route.Copies = copies + gossip.Copies
	switch found.way {
	case event.Gossip:
		route.Hops = gossip.Hops
		route.From = gossip.From
	case event.Fanout:
		route.Hops = 1
		route.From = found.from
	}
	return route
}

// A Server answers the calls of the Inspectors of other nodes.
type Server struct {
	wireconnect.PeerHandler // answers all other calls
	Inspector               *Inspector
}

// Route answers the Inspector of another node: it returns how a change reached this replica.
func (s Server) Route(_ context.Context, req *connect.Request[wire.RouteRequest]) (*connect.Response[wire.RouteReply], error) {
	from := req.Msg.GetReplica()
	dot := crdt.Dot{Replica: crdt.NewReplica(from.GetNode(), from.GetIncarnation()), Seq: req.Msg.GetSeq()}
	route := s.Inspector.route(dot)
	reply := &wire.RouteReply{Hops: uint32(route.Hops), From: route.From, Copies: uint32(route.Copies)}
	if route.Way != NoWay {
		reply.Way = string(route.Way)
	}
	return connect.NewResponse(reply), nil
}
