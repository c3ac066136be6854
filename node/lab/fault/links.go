package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/event/news"
	"parking/node/member"
)

// Sides returns the sides of a partition: each group of names, and then all other nodes as one more side. It
// leaves out dead nodes, unless a group names them.
func (c *Controller) Sides(ctx context.Context, groups [][]string) ([][]string, error) {
	named := slices.Concat(groups...)
	if err := cmp.Or(c.CheckFaults(), c.cfg.Ready(ctx), c.checkNames(named...)); err != nil {
		return nil, err
	}
	for i, name := range named {
		if slices.Contains(named[:i], name) {
			return nil, lot.Refuse(lot.Usage, "%s is named twice; a node is on one side of a partition", name)
		}
	}
	rest := slices.DeleteFunc(c.members(), func(m cluster.Member) bool { return slices.Contains(named, m.Name) })
	// A failed member may be dead, or alive behind a broken link. Only the address of a dead node refuses connections.
	failed := slices.DeleteFunc(slices.Clone(rest), func(m cluster.Member) bool { return m.Status != member.Failed })
	_, errs := faultsCall.sendTo(ctx, c, failed, &wire.FaultsRequest{})
	var last []string
	for _, m := range rest {
		if !errors.Is(errs[m.Name], syscall.ECONNREFUSED) {
			last = append(last, m.Name)
		}
	}
	if last != nil {
		groups = append(slices.Clone(groups), last)
	}
	if len(groups) < 2 {
		return nil, lot.Refuse(lot.Usage, "all nodes are on one side; name fewer, or put | between two groups")
	}
	return groups, nil
}

// Partition cuts all links between nodes on different sides; see [Controller.Sides]. command describes the
// fault to users. Partition returns the nodes that it did not reach, except dead nodes.
func (c *Controller) Partition(ctx context.Context, groups [][]string, command string) (unreached []string, err error) {
	if groups, err = c.Sides(ctx, groups); err != nil {
		return nil, err
	}
	side := make(map[string]int)
	for i, group := range groups {
		for _, name := range group {
			side[name] = i
		}
	}
	links := make(map[Link]Effect)
	for from := range side {
		for to := range side {
			if side[from] != side[to] {
				links[Link{From: from, To: to}] = Effect{Cut: true}
			}
		}
	}
	return c.Inject(ctx, command, links)
}

// Inject applies an effect to each of the links, on the nodes at both ends. command describes the fault to
// users. Inject returns the nodes that it did not reach, except dead nodes.
func (c *Controller) Inject(ctx context.Context, command string, links map[Link]Effect) ([]string, error) {
	if err := cmp.Or(c.CheckFaults(), c.cfg.Ready(ctx)); err != nil {
		return nil, err
	}
	ends := make(map[string]bool)
	for l, e := range links {
		if err := e.Check(); err != nil {
			return nil, err
		}
		if l.From == l.To {
			return nil, lot.Refuse(lot.Usage, "%s: a link has two ends", l)
		}
		if e == (Effect{}) {
			return nil, lot.Refuse(lot.Usage, "%s: that changes nothing; give drop, delay, dup or cut, or heal %s", l, l)
		}
		ends[l.From], ends[l.To] = true, true
	}
	names := slices.Sorted(maps.Keys(ends))
	if err := c.checkNames(names...); err != nil {
		return nil, err
	}
	f := Fault{ID: rand.Uint64(), What: command, By: c.cfg.Self, Since: c.cfg.Clock.Now(), Links: links}
	replies, failed := injectCall.sendTo(ctx, c, c.membersNamed(names...), &wire.InjectRequest{Fault: encodeFault(f)})
	for _, err := range failed {
		if refusal, ok := errors.AsType[*lot.Refusal](err); ok {
			c.healEverywhere(ctx, &wire.HealRequest{Id: f.ID}) // the other nodes must not keep a fault that one node refuses
			return nil, refusal
		}
	}
	for l, e := range links {
		if reply := replies[l.To]; e.DropPushes && reply != nil && !reply.GetDropsPushes() {
			c.healEverywhere(ctx, &wire.HealRequest{Id: f.ID})
			return nil, lot.Refuse(lot.Refused,
				"%s runs an older version of parking, which cannot drop pushes; restart it with this version", l.To)
		}
	}
	return unreachedNames(failed), nil
}

// answerInject adds a fault to the links of this node.
func (c *Controller) answerInject(_ lot.Host, req *wire.InjectRequest) *wire.InjectReply {
	f, err := decodeFault(req.GetFault())
	if err == nil && f.Node != "" {
		err = errMalformed
	}
	if err = cmp.Or(err, c.CheckFaults()); err == nil && !c.cfg.Table.Add(f) {
		err = lot.Refuse(lot.Refused, "%s has %d faults in force; heal some first", c.cfg.Self, MaxFaults)
	}
	if err == nil {
		c.publish(f, news.FaultChanged{Transition: news.Injected, By: f.By, Cut: f.Cut()})
	}
	return &wire.InjectReply{Verdict: peer.EncodeResult(err), DropsPushes: true}
}

// A Selection says which links to heal: all links, the links of some nodes, or single links.
type Selection struct {
	All   bool
	Nodes []string
	Links []Link
}

func (s Selection) hasNode(name string) bool { return s.All || slices.Contains(s.Nodes, name) }

// names returns the names of the selected nodes, and of the nodes at both ends of each selected link.
func (s Selection) names() []string {
	names := slices.Clone(s.Nodes)
	for _, l := range s.Links {
		names = append(names, l.From, l.To)
	}
	return names
}

// Heal removes the faults of the selected links on all nodes. Then it waits for up to three seconds until the
// nodes at both ends of each link see each other alive. It returns the healed links, and the nodes of these
// links that it did not reach. If A does not see B alive yet, apart has the healed link from A to B.
func (c *Controller) Heal(
	ctx context.Context, which Selection,
) (healed []Link, unreached []string, apart []Link, err error) {
	if err := cmp.Or(c.CheckFaults(), c.cfg.Ready(ctx), c.checkNames(which.names()...)); err != nil {
		return nil, nil, nil, err
	}
	req := &wire.HealRequest{All: which.All, Nodes: which.Nodes, Links: encodeLinks(which.Links)}
	healed, failed := c.healEverywhere(ctx, req)
	ends := Selection{Links: healed}.names()
	unreached = slices.DeleteFunc(unreachedNames(failed), func(name string) bool { return !slices.Contains(ends, name) })
	apart = c.awaitReconnected(ctx, func(l Link) bool {
		_, found := slices.BinarySearchFunc(healed, l, Link.Compare)
		return found
	})
	return healed, unreached, apart, nil
}

// healEverywhere heals links on all nodes. It returns the links that had faults, and the failed calls.
func (c *Controller) healEverywhere(
	ctx context.Context, req *wire.HealRequest,
) (healed []Link, failed map[string]error) {
	replies, failed := healCall.sendTo(ctx, c, c.members(), req)
	for _, r := range replies {
		healed = append(healed, decodeLinks(r.GetHealed())...)
	}
	c.cfg.Reconnect() // answerHeal may have tried this before the other nodes had healed their ends of the links
	slices.SortFunc(healed, Link.Compare)
	return slices.Compact(healed), failed
}

// answerHeal removes one fault, or all faults of the selected links, from this node.
func (c *Controller) answerHeal(by lot.Host, req *wire.HealRequest) *wire.HealReply {
	which := Selection{req.GetAll(), req.GetNodes(), decodeLinks(req.GetLinks())}
	healed := c.healHere(by.Node, "", func(f Fault, l Link) bool {
		return f.ID == req.GetId() || which.hasNode(l.From) || which.hasNode(l.To) || slices.Contains(which.Links, l)
	})
	c.cfg.Reconnect()
	return &wire.HealReply{Healed: encodeLinks(healed)}
}

// healHere heals selected links on this node and returns them. by is the node at which a user gave the command,
// or "" if no command has caused the change.
func (c *Controller) healHere(by, reason string, selected func(Fault, Link) bool) []Link {
	links, healings := c.cfg.Table.Remove(selected)
	for _, h := range healings {
		e := news.FaultChanged{Transition: news.Healed, By: by, Reason: reason, Cut: h.Rest.Cut()}
		switch {
		case len(h.Rest.Links) == 0:
		case len(h.Healed) == 1:
			e.Part = h.Healed[0].String()
		default:
			e.Part = fmt.Sprintf("%d links", len(h.Healed))
		}
		c.publish(h.Fault, e)
	}
	return links
}

// For each selected link from A to B, awaitReconnected waits until A sees B alive. It gives up after healTimeout, and
// returns the links from A to B for which A still does not see B alive. It ignores the links of nodes that do not
// answer, and links that a fault still stops in either direction.
func (c *Controller) awaitReconnected(ctx context.Context, selected func(Link) bool) (apart []Link) {
	for end := time.Now().Add(healTimeout); ; {
		replies, _ := faultsCall.sendTo(ctx, c, c.members(), &wire.FaultsRequest{})
		stopped := make(map[Link]bool)
		for _, r := range replies {
			for _, w := range r.GetFaults() {
				for _, l := range w.GetLinks() {
					if l.GetCut() || l.GetDrop() >= 1 {
						stopped[Link{From: l.GetFrom(), To: l.GetTo()}] = true
						stopped[Link{From: l.GetTo(), To: l.GetFrom()}] = true
					}
				}
			}
		}
		apart = nil
		for from, r := range replies {
			for to := range replies {
				l := Link{From: from, To: to}
				if from != to && selected(l) && !stopped[l] && !slices.Contains(r.GetSees(), to) {
					apart = append(apart, l)
				}
			}
		}
		if len(apart) == 0 || time.Now().After(end) || !wait.For(ctx, 20*time.Millisecond) {
			slices.SortFunc(apart, Link.Compare)
			return apart
		}
	}
}
