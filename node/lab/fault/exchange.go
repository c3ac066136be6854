package fault

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/peer"
	"parking/node/member"
)

// maxRounds limits the rounds of one sync. Two suffice, unless the answers contain news.
const maxRounds = 5

// errStopped stands for the call to a process that is stopped, which could only time out.
var errStopped = errors.New("the process is stopped")

// An answer is the result of one exchange with a process.
type answer struct {
	cluster.Member                   // if a process has answered, with its incarnation
	reply          *wire.FaultsReply // nil after an error
	err            error
	refusal        error // the process has answered, but accepts no fault, or not the one that it has missed
}

func (a answer) isSilent() bool { return a.err != nil && !peer.IsGone(a.err) }

// isOld reports whether the process runs a version that knows only the faults that it applies.
func (a answer) isOld() bool { return a.reply != nil && a.reply.GetKnown() == nil }

// lists reports whether the process applies a fault.
func (a answer) lists(id uint64) bool {
	return slices.ContainsFunc(a.reply.GetFaults(), func(f *wire.Fault) bool { return f.GetId() == id })
}

// A round has the answers of several nodes, by name.
type round map[string]answer

// answering returns the processes that have answered.
func (r round) answering() (all []cluster.Member) {
	for _, name := range slices.Sorted(maps.Keys(r)) {
		if r[name].err == nil {
			all = append(all, r[name].Member)
		}
	}
	return all
}

// silent returns those of the names whose processes may run, but have not answered, sorted.
func (r round) silent(names []string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool { return !r[name].isSilent() })
}

func everyNode(string) bool { return true }

func named(names ...string) func(string) bool {
	return func(name string) bool { return slices.Contains(names, name) }
}

// sync exchanges the state with the selected nodes, until all that answer have it and know that the others have it. It
// returns their latest answers, and waits only once for a node that is silent.
func (c *Controller) sync(ctx context.Context, selected func(name string) bool) round {
	answers := c.stoppedNeighbours()
	maps.DeleteFunc(answers, func(name string, _ answer) bool { return !selected(name) })
	for range maxRounds {
		latest, wasNews := c.exchangeWith(ctx, slices.DeleteFunc(c.processes(), func(m cluster.Member) bool {
			return !selected(m.Name) || answers[m.Name].isSilent()
		}))
		if maps.Copy(answers, latest); !wasNews {
			break
		}
	}
	return answers
}

// exchangeWith exchanges the state once with some processes, and checks the endpoints of the faults by their answers. wasNews
// reports whether another exchange would tell them more: what this node has learned, or who else has the state now.
func (c *Controller) exchangeWith(ctx context.Context, to []cluster.Member) (answers round, wasNews bool) {
	c.mu.Lock()
	before, version := maps.Clone(c.records), c.version
	lagging := slices.DeleteFunc(slices.Clone(to), func(m cluster.Member) bool { return !c.lags(m) })
	c.mu.Unlock()
	all := make([]answer, len(to))
	known, sent := c.known()
	var calls sync.WaitGroup
	for i, m := range to {
		calls.Go(func() { all[i] = c.exchange(ctx, m, known, sent) })
	}
	calls.Wait()
	c.update(func(r record) record { return c.checkEndpoints(r, before[r.ID], all) })
	answers = make(round)
	for _, a := range all {
		if best, ok := answers[a.Name]; !ok || peer.IsGone(best.err) || best.err != nil && a.err == nil {
			answers[a.Name] = a
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	others := slices.DeleteFunc(answers.answering(), func(m cluster.Member) bool { return m.Self })
	hasTold := slices.ContainsFunc(lagging, func(m cluster.Member) bool { return answers[m.Name].err == nil })
	return answers, c.version != version || hasTold && len(others) > 1
}

// exchange sends the state of the given version to a process, and merges the state of that process.
func (c *Controller) exchange(ctx context.Context, m cluster.Member, known *wire.KnownFaults, version uint64) (a answer) {
	if m.Self {
		return answer{Member: m, reply: c.report(new(wire.KnownFaults)), refusal: c.CheckFaults()}
	}
	a.reply, a.Member, a.err = faultsCall.send(ctx, c, m, &wire.FaultsRequest{Known: known, HasLeft: c.hasLeft.Load()})
	c.strangers.Record(m.Addr, a.err)
	switch {
	case a.isOld():
		a = c.updateOld(ctx, a)
	case a.err == nil:
		c.merge(a.Incarnation, a.reply.GetKnown())
		a.refusal = peer.DecodeResult(a.reply.GetConsent())
	}
	if !a.isSilent() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.confirm(version, m.Incarnation, a.Incarnation)
	}
	return a
}

// answerFaults merges the state of the caller, and then reports this node's.
func (c *Controller) answerFaults(by lot.Host, req *wire.FaultsRequest) *wire.FaultsReply {
	c.merge(by.Incarnation, req.GetKnown())
	if req.GetHasLeft() {
		c.cfg.MarkLeft(by)
	}
	known, _ := c.known()
	return c.report(known)
}

// report returns the faults that this node applies, the pauses on its computer, and the other nodes that it sees alive.
func (c *Controller) report(known *wire.KnownFaults) *wire.FaultsReply {
	reply := &wire.FaultsReply{Known: known, Consent: peer.EncodeResult(c.CheckFaults())}
	for _, m := range c.cfg.Members() {
		if m.Status == member.Alive && !m.Self {
			reply.Sees = append(reply.Sees, m.Name)
		}
	}
	faults := c.applied()
	for _, p := range c.checkPauses() {
		faults = append(faults, p.fault())
	}
	for _, f := range faults {
		f.What = f.Describe()
		reply.Faults = append(reply.Faults, encodeFault(f))
	}
	return reply
}

// updateOld tells a node of an old version of the faults and the heals that it has missed, by the calls that it knows.
func (c *Controller) updateOld(ctx context.Context, a answer) answer {
	c.mu.Lock()
	records := maps.Clone(c.records)
	c.mu.Unlock()
	isChanged := false
	for id, r := range records {
		var err error
		switch e := r.endpoints[a.Name]; {
		case r.isOver() && a.lists(id):
			_, _, err = healCall.send(ctx, c, a.Member, &wire.HealRequest{Id: id})
		case e.isMissed && e.incarnation == a.Incarnation && !a.lists(id):
			_, _, err = injectCall.send(ctx, c, a.Member, &wire.InjectRequest{Fault: encodeFault(r.Fault)})
		default:
			continue
		}
		if isChanged = true; isRefusal(err) {
			a.refusal = err
		} else if err != nil {
			return answer{Member: a.Member, err: err}
		}
	}
	if isChanged {
		a.reply, _, a.err = faultsCall.send(ctx, c, a.Member, &wire.FaultsRequest{})
	}
	return a
}

// checkEndpoints returns a record after the answers have shown what has become of its endpoints. sent is the record before the
// calls; the answers say nothing about an endpoint that has changed since.
func (c *Controller) checkEndpoints(r, sent record, answers []answer) record {
	now := time.Now()
	for name, e := range sent.endpoints {
		if latest, isEndpoint := r.endpoints[name]; !isEndpoint || latest != e {
			continue
		}
		atAddr := slices.IndexFunc(answers, func(a answer) bool { return a.Name == name && a.Addr == e.addr })
		same := slices.IndexFunc(answers, func(a answer) bool { return a.Name == name && a.err == nil && a.Incarnation == e.incarnation })
		other := slices.IndexFunc(answers, func(a answer) bool { return a.Name == name && a.err == nil && a.Incarnation != e.incarnation })
		switch {
		case atAddr < 0 && e.addr != "": // the process has not been called, so it may still have the name
		case same >= 0 && answers[same].lists(r.ID) && e.isMissed:
			r = r.with(name, endpointAt(answers[same].Member))
		case same >= 0 && e.isMissed && answers[same].refusal != nil:
			r = r.over(healing{at: now, reason: answers[same].refusal.Error()})
		case same >= 0 && name == c.cfg.Self && e.incarnation != c.cfg.Bus.Self.Incarnation:
			c.cfg.Bus.NoticeOnce("namesake", "another %s runs at %s, and the fault %q hits both; quit, and give this node another --sname",
				name, e.addr, r.Describe())
		case same >= 0:
		case other >= 0 && answers[other].lists(r.ID):
			r = r.with(name, endpointAt(answers[other].Member))
		case other >= 0:
			r = r.without(name, healing{at: now, reason: name + restarted})
		case atAddr >= 0 && peer.IsGone(answers[atAddr].err):
			r = r.ended(name, dead, now)
		}
	}
	return r
}
