package clustertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node"
	"parking/node/lab/fault"
	"parking/node/lab/simnet"
	"parking/node/member"
)

// perform starts one action of the schedule. Slow actions continue in the background.
func (s *sim) perform(d action) {
	up := s.running()
	a, b := up[d.node%len(up)], up[d.other%len(up)]
	s.sum.actions[d.kind]++
	switch d.kind {
	case crash:
		if len(up) > 1 {
			s.crash(a)
		}
	case restart:
		if down := s.stopped(0, s.size); len(down) > 0 {
			s.launch(down[d.node%len(down)])
		}
	case joinNew:
		if down := s.stopped(s.size, len(s.slots)); len(down) > 0 {
			s.launch(down[d.node%len(down)])
		}
	case leave:
		if len(up) > 2 {
			s.leave(a)
		}
	case unplug:
		s.unplug(a, d.span)
	default:
		n := a.node
		s.pending.Go(func() { s.runCommand(d, n, a, b, up) })
	}
}

// runCommand runs the prompt command for the action d at node n.
func (s *sim) runCommand(d action, n *testNode, a, b *slot, up []*slot) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	gate := lot.GateID(1 + d.gate%4)
	var err error
	what := string(d.kind)
	faulting := ctx
	if d.isKept {
		faulting, what = node.WithKeep(ctx), what+" --keep"
	}
	links := make(map[fault.Link]fault.Effect)
	both := func(x, y *slot, e fault.Effect) {
		if x != y {
			links[fault.Link{From: x.name, To: y.name}] = e
			links[fault.Link{From: y.name, To: x.name}] = e
		}
	}
	switch d.kind {
	case enter, exit:
		s.sendMovement(ctx, d, n)
		return
	case setSpaces:
		v := 1 + d.value%60
		s.model.addSetting(true, v)
		what += fmt.Sprint(" ", v)
		err = n.SetSpaces(ctx, v)
	case setGates:
		v := 1 + d.value%6
		s.model.addSetting(false, v)
		what += fmt.Sprint(" ", v)
		err = n.SetGates(ctx, v)
	case crashGate:
		what += fmt.Sprint(" ", gate)
		err = n.Crash(ctx, gate)
	case moveGate:
		what += fmt.Sprint(" ", gate, " to ", b.name)
		err = n.Move(ctx, gate, b.name)
	case rebalance:
		_, err = n.Rebalance(ctx)
	case setClock:
		what += fmt.Sprint(" of ", b.name, " ", d.span)
		err = n.SetClock(ctx, b.name, d.span, what)
	case freeze:
		what += fmt.Sprint(" ", b.name, " ", d.span)
		end := s.recordFault(b.name + " is paused")
		s.mu.Lock()
		s.pauseEnds = append(s.pauseEnds, end)
		s.mu.Unlock()
		_, err = n.Pause(ctx, b.name, d.span, what)
	case healFaults:
		which := node.Selection{All: true}
		if d.bits%3 > 0 {
			which = node.Selection{Nodes: []string{b.name}}
		}
		what += fmt.Sprint(" ", which)
		_, _, err = n.Mend(ctx, which)
		_, _, _, err2 := n.Heal(ctx, which)
		err = errors.Join(err, err2)
	case partition:
		groups := make([][]string, 2+d.bits>>62%2)
		for i, x := range up {
			side := d.bits >> (2 * i) % uint64(len(groups))
			groups[side] = append(groups[side], x.name)
		}
		groups = slices.DeleteFunc(groups, func(g []string) bool { return len(g) == 0 })
		what += fmt.Sprint(" ", groups)
		_, err = n.Partition(faulting, groups, "partition")
	case oneWay:
		links[fault.Link{From: a.name, To: b.name}] = fault.Effect{Cut: true}
	case isolate:
		for _, x := range up {
			both(b, x, fault.Effect{Cut: true})
		}
	case link:
		links[fault.Link{From: a.name, To: b.name}] = d.effect
	case nodeLinks:
		for _, x := range up {
			both(b, x, d.effect)
		}
	case everyLink:
		for i, x := range up {
			for _, y := range up[:i] {
				both(x, y, d.effect)
			}
		}
	}
	delete(links, fault.Link{From: a.name, To: a.name})
	if len(links) > 0 {
		what += fmt.Sprint(" ", b.name, " ", links[fault.Link{From: a.name, To: b.name}])
		if len(links) < 8 {
			what += fmt.Sprint(links)
		}
		s.recordLoss(d.effect)
		_, err = n.Inject(faulting, what, links)
	}
	s.logf("%s at %s: %v", what, a.name, err)
	if isFault := len(links) > 0 || d.kind == freeze || d.kind == setClock; isFault && lot.CodeOf(err) == lot.Range {
		s.t.Errorf("the schedule has a fault that no node accepts: %s: %v", what, err)
	}
}

// sendMovement requests an entry or an exit at node n, and records the answer.
func (s *sim) sendMovement(ctx context.Context, d action, n *testNode) {
	x := &request{
		node: n, out: d.kind == exit, gate: lot.GateID(1 + d.gate%4), byGate: d.bits%2 == 0,
		exclusive: d.plate >= 0, plate: lot.Plate(fmt.Sprint("ONE ", d.plate)),
	}
	if d.plate < 0 {
		x.plate = lot.Plate(fmt.Sprint("ALL ", -d.plate))
	}
	if err := s.isReady(ctx, n); err != nil {
		return
	}
	if x.acks = max(0, int(d.bits>>16%16)-12); x.acks > 0 {
		ctx = node.WithAck(ctx, x.acks)
	}
	if d.bits>>8%16 > 0 { // one request in 16 may name a gate that does not exist
		x.gate = 1 + (x.gate-1)%lot.GateID(n.Gates())
	}
	pruned := s.pruneCount()
	x.begin = time.Now()
	s.model.addRequest(x)
	x.before, x.gateCounts[0], x.wasFull = n.Traces(x.plate), n.Gates(), s.anyLotFull()
	switch {
	case x.byGate && x.out:
		x.err = n.Exit(ctx, x.gate, x.plate)
	case x.byGate:
		x.err = n.Enter(ctx, x.gate, x.plate)
	case x.out:
		_, x.err = n.TrackExit(ctx, x.plate, x.gate)
	default:
		_, x.err = n.TrackEntry(ctx, x.plate, x.gate)
	}
	x.end = time.Now()
	x.after, x.gateCounts[1], x.wasFull = n.Traces(x.plate), n.Gates(), x.wasFull || s.lastFull.Load() >= x.begin.UnixNano()
	s.lab.mu.Lock()
	x.answered = !n.dead && ctx.Err() == nil
	s.lab.mu.Unlock()
	s.model.checkAnswer(x)
	if x.accepted() && s.pruneCount() == pruned {
		s.model.checkAcks(x, s.replicasWith(x))
	}
	s.logf("%v", x)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r, _ := errors.AsType[*lot.Refusal](x.err); {
	case !x.answered:
		s.sum.answers["none"]++
	case r != nil:
		s.sum.answers[string(r.Code)]++
	case x.err != nil:
		s.sum.answers[x.err.Error()]++
	default:
		s.sum.answers["ok"]++
	}
}

// replicasWith returns how many processes, including crashed ones, have the change that request x
// wrote. If concurrent requests wrote similar changes, the most widespread change counts.
func (s *sim) replicasWith(x *request) (had int) {
	s.lab.mu.Lock()
	all := slices.Clone(s.all)
	s.lab.mu.Unlock()
	by := make(map[crdt.Dot]int)
	for _, n := range all {
		v := n.Version()
		for _, d := range x.dots {
			if v.Contains(d) {
				by[d]++
				had = max(had, by[d])
			}
		}
	}
	return had
}

func (s *sim) isReady(ctx context.Context, n *testNode) error {
	select {
	case <-n.Ready():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// anyLotFull reports whether the lot is full on any node.
func (s *sim) anyLotFull() bool {
	return slices.ContainsFunc(s.living(), func(n *testNode) bool { return n.Spaces().Free() == 0 })
}

// runningExcept returns all running nodes except x and the nodes that the test has already told to end.
func (s *sim) runningExcept(x *slot) (stay []*testNode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.slots {
		if o.up && o != x {
			stay = append(stay, o.node)
		}
	}
	return stay
}

func (s *sim) crash(x *slot) {
	s.lab.mu.Lock()
	x.node.dead = true // from now on, users of this node get no answers
	s.lab.mu.Unlock()
	s.model.recordLosses(x.node, s.runningExcept(x))
	s.markStopped(x)
	_ = x.node.host.Shutdown()
	s.saveHistory(x.node)
	s.lab.crash(x.name)
	s.logf("%s crashes", x.name)
}

// leave makes a node leave the cluster. If no other node could receive its changes, the model
// records that they are lost.
func (s *sim) leave(x *slot) {
	s.markStopped(x)
	n := x.node
	s.logf("%s leaves", x.name)
	s.pending.Go(func() {
		alone := !n.hasPeers()
		s.lab.leave(x.name)
		alone = alone || !n.hasPeers() || n.warnings.count("left before another node had everything") > 0
		if alone {
			s.model.recordLosses(n, s.runningExcept(x))
		}
		s.logf("%s has left, alone: %v", x.name, alone)
	})
}

// hasPeers reports whether this node lists another node as alive.
func (n *testNode) hasPeers() bool {
	return slices.ContainsFunc(n.Members(), func(m node.Member) bool { return !m.Self && m.Status == member.Alive })
}

// unplug cuts all links of a node for a while. The nodes do not know that this is an injected
// fault.
func (s *sim) unplug(x *slot, span time.Duration) {
	s.logf("the network of %s is cut for %v", x.name, span)
	for _, o := range s.running() {
		if o != x {
			s.setLink(x.node.host, o.node.host, false)
		}
	}
	host, end := x.node.host, s.recordFault(x.name+" has no network")
	time.AfterFunc(span, func() {
		s.reconnect(host)
		end()
	})
}

func (s *sim) setLink(a, b *simnet.Host, connected bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if connected {
		s.net.Heal(a, b)
		delete(s.unplugged, [2]*simnet.Host{a, b})
	} else {
		s.net.Cut(a, b)
		s.unplugged[[2]*simnet.Host{a, b}] = true
	}
}

// reconnect restores the links of h that unplug has cut, or all such links if h is nil.
func (s *sim) reconnect(h *simnet.Host) {
	s.mu.Lock()
	pairs := slices.Collect(maps.Keys(s.unplugged))
	s.mu.Unlock()
	for _, p := range pairs {
		if h == nil || p[0] == h {
			s.setLink(p[0], p[1], true)
		}
	}
}

// resumeAll resumes all paused nodes.
func (s *sim) resumeAll() {
	for _, x := range s.running() {
		x.node.host.Freeze(false)
	}
	s.mu.Lock()
	ends := s.pauseEnds
	s.pauseEnds = nil
	s.mu.Unlock()
	for _, end := range ends {
		end()
	}
}

// recordFault writes the start of a fault into the histories of all ready nodes, because the nodes
// cannot know of such a fault themselves. The returned function records the end of the fault.
func (s *sim) recordFault(what string) (end func()) {
	s.mu.Lock()
	s.faults++
	id := s.faults
	s.mu.Unlock()
	write := func(what string, over bool) {
		for _, n := range s.living() {
			select {
			case <-n.Ready():
				n.RecordFault(id, what, over)
			default:
			}
		}
	}
	write(what, false)
	return func() { write("", true) }
}
