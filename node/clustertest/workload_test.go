package clustertest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/node"
)

// maxInFlight caps concurrent requests, because checking linearizability is exponential in their number.
const maxInFlight = 48

// resident is a vehicle that parks before the first step and never leaves. It distinguishes the original lot from any
// created later.
const resident = "RESIDENT"

func (s *sim) parkResident() {
	s.send(&request{node: s.slots[0].node, plate: resident, gate: 1, exclusive: true})
	if !s.within(recoveryTimeout, func() bool { return every(s.running(), hasResident) }) {
		s.failf("start", "the first vehicle does not reach all nodes")
	}
}

func hasResident(n *testNode) bool { return n.has(resident) }

// sendRequests schedules requests to random nodes. It returns without waiting for them all, so that some arrive during
// the next step.
func (s *sim) sendRequests() {
	count := pick(s.rand, 5, 10, 30)
	span := pick(s.rand, 100*time.Millisecond, time.Second, 3*time.Second)
	if s.pace == calm || (s.isRaft() && s.pace == overlapping) {
		count *= 3
	}
	for range count {
		x := s.drawRequest()
		after := s.upTo(span)
		choice := s.rand.Int()
		isRead := s.isRaft() && oneIn(s.rand, 5)
		s.pending.Go(func() {
			time.Sleep(after)
			nodes := s.running()
			inFlight := s.inFlight.Add(1)
			defer s.inFlight.Add(-1)
			if inFlight > maxInFlight || len(nodes) == 0 {
				return
			}
			x.node = nodes[choice%len(nodes)]
			if isRead {
				s.read(x.node, x.plate)
			} else {
				s.send(x)
			}
		})
	}
	time.Sleep(s.upTo(span / 4))
}

// burst sends 125 requests per second for two seconds. It returns halfway, so that the next step hits a busy cluster.
func (s *sim) burst() {
	s.logf("a burst of writes begins")
	for i := range 250 {
		x := s.drawRequest()
		x.byGate = false
		x.acks = 0
		choice := s.rand.Int()
		s.pending.Go(func() {
			time.Sleep(time.Duration(i) * 8 * time.Millisecond)
			if nodes := s.running(); len(nodes) > 0 {
				x.node = nodes[choice%len(nodes)]
				s.send(x)
			}
		})
	}
	time.Sleep(time.Second)
}

func (s *sim) drawRequest() *request {
	r := s.rand
	x := &request{
		out:    r.IntN(5) < 2,
		gate:   lot.GateID(1 + r.IntN(4)),
		byGate: oneIn(r, 2),
	}
	switch {
	case s.isRaft():
		x.plate = plate(r.IntN(raftPlates))
		return x
	case oneIn(r, 4): // reuse a few plates, so that requests conflict
		x.plate = plate(r.IntN(4))
	case x.out:
		age := min(r.IntN(s.entered+1), r.IntN(s.entered+1)) // favour recent plates
		x.plate = lot.Plate(fmt.Sprint("ONE ", s.entered-age))
		x.exclusive = true
	default:
		s.entered++
		x.plate = lot.Plate(fmt.Sprint("ONE ", s.entered))
		x.exclusive = true
	}
	if s.pace != calm && oneIn(r, 5) {
		x.acks = 1 + r.IntN(3)
	} else if s.ledger == "ack" {
		x.acks = 1
	}
	return x
}

// send executes x and feeds the response to the ledger's model.
func (s *sim) send(x *request) {
	ctx, cancel := context.WithTimeout(node.WithAck(s.t.Context(), x.acks), 20*time.Second)
	defer cancel()
	n := x.node
	if err := n.Life.Await(ctx); err != nil || n.isEnding.Load() {
		return
	}
	x.begin = time.Now()
	x.before = n.Traces(x.plate)
	x.versions[0] = n.Version()
	x.gateCounts[0] = n.Gates()
	x.wasFull = slices.ContainsFunc(s.living(), func(n *testNode) bool { return n.Spaces().Free() == 0 })
	s.lot.addRequest(x)
	end := s.answers.begin(x.plate, x.out)
	var err error
	switch {
	case x.byGate && x.out:
		err = n.Exit(ctx, x.gate, x.plate)
	case x.byGate:
		err = n.Enter(ctx, x.gate, x.plate)
	default:
		_, err = n.Track(ctx, lot.Movement{Plate: x.plate, Gate: x.gate, Out: x.out})
	}
	s.lot.mu.Lock()
	defer s.lot.mu.Unlock()
	x.end = time.Now()
	x.after = n.Traces(x.plate)
	x.versions[1] = n.Version()
	x.gateCounts[1] = n.Gates()
	x.err = err
	x.wasFull = x.wasFull || s.lastFull.Load() >= x.begin.UnixNano()
	x.answered = !s.isDead(n) && ctx.Err() == nil // a crashed process's reply would never reach the user
	if s.isRaft() {
		end(x.code())
	} else {
		s.lot.checkAnswer(x)
		s.lot.checkAcks(x, s.replicasWith(x.dots))
	}
	s.logf("  %v", x)
	s.checkCalmAnswer(x)
}

// read records a linearizable read of p under Raft. Failed reads are ignored.
func (s *sim) read(n *testNode, p lot.Plate) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()
	end := s.answers.begin(p, false)
	if err := n.CatchUp(ctx); err != nil || s.isDead(n) {
		return
	}
	answer := lot.Absent
	if n.has(p) {
		answer = lot.Present
	}
	end(answer)
	s.logf("  read %s at %s: %s", p, n.Name(), answer)
}

// replicasWith returns how many processes, dead or alive, have the most widely replicated of the given dots.
func (s *sim) replicasWith(dots []crdt.Dot) (most int) {
	for _, d := range dots {
		holders := filter(s.processes(), func(n *testNode) bool { return n.Version().Contains(d) })
		most = max(most, len(holders))
	}
	return most
}

// processes returns every process ever launched.
func (s *sim) processes() []*testNode {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.all)
}

// try is like command, but logs errors instead of failing the test. It is for commands that a fault may legitimately break.
func (s *sim) try(at, text string, run func(context.Context, *testNode) error) {
	s.command(at, text, func(ctx context.Context, n *testNode) error {
		if err := run(ctx, n); err != nil {
			s.logf("%s> %s: %v", at, text, err)
		}
		return nil
	})
}

func (s *sim) changeSetting(at string) {
	name, set := "spaces", (*testNode).SetSpaces
	v := 1 + s.rand.IntN(60)
	if oneIn(s.rand, 3) {
		name, set = "gates", (*testNode).SetGates
		v = 1 + s.rand.IntN(6)
	}
	s.lot.addSetting(name == "spaces", v)
	s.try(at, fmt.Sprint("set ", name, " ", v), func(ctx context.Context, n *testNode) error { return set(n, ctx, v) })
}

func (s *sim) moveGates(at string) {
	g := lot.GateID(1 + s.rand.IntN(4))
	to := s.shuffled()[0]
	switch s.rand.IntN(4) {
	case 0:
		s.try(at, fmt.Sprint("gate ", g, " crash"), func(ctx context.Context, n *testNode) error { return n.Crash(ctx, g) })
	case 1:
		s.try(at, "rebalance", func(ctx context.Context, n *testNode) error {
			_, err := n.Rebalance(ctx)
			return err
		})
	default:
		s.try(at, fmt.Sprint("gate ", g, " move ", to), func(ctx context.Context, n *testNode) error { return n.Move(ctx, g, to) })
	}
}
