package clustertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"parking/node"
	"parking/node/lab/fault"
)

// disturb causes random faults until the given time. Several can be in force at once.
//
// Without disks, the log is in memory. So after a death the test waits until a new voter has replaced the dead one, before another
// node may die. TestSurvivorRefuses in package lot/raft covers the other case.
func (s *raftSim) disturb(ends time.Time) {
	for {
		time.Sleep(time.Duration(s.rand.Int64N(int64(2500 * time.Millisecond))))
		if !time.Now().Before(ends) {
			return
		}
		s.noticeEnds()
		if !s.healAt.IsZero() && time.Now().After(s.healAt) {
			s.healKept()
		}
		s.isWhole = s.isWhole || s.isHealthy()
		x := s.slots[s.rand.IntN(len(s.slots))]
		span := time.Duration(s.rand.Int64N(int64(5 * time.Second)))
		switch kind := s.rand.IntN(5); {
		case !x.up:
			s.launch(x)
		case kind == 0 && s.disks != nil && s.rand.IntN(2) == 0:
			s.hang(x, 3*span)
		case kind < 2 && s.disks != nil:
			s.endSeveral()
		case kind == 0 && s.isWhole:
			s.count("kill")
			s.logf("%s dies", x.name)
			s.end(x, s.crash)
		case kind == 1 && s.isWhole:
			s.count("leave")
			s.logf("%s leaves", x.name)
			s.end(x, s.leave)
		case kind == 2:
			s.count("pause")
			s.logf("%s stops for %v", x.name, span)
			host := x.node.host
			host.Freeze(true)
			time.AfterFunc(span, func() { host.Freeze(false) })
		case kind == 3 && s.rand.IntN(2) == 0:
			s.restartInPartition(x, 2*span)
		case kind == 3:
			s.divide(1+s.rand.IntN(len(s.slots)-1), span)
		case kind == 4:
			s.hinder(x.name, span)
		}
	}
}

// hang lets the syncs of a node hang for a while. If this lasts too long, the node ends by itself.
func (s *raftSim) hang(x *slot, span time.Duration) {
	s.count("hanging disk")
	s.logf("the syncs of %s hang for %v", x.name, span)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hangsUntil[x.name] = time.Now().Add(span)
}

// noticeEnds finds the nodes that have ended by themselves. Only a hanging sync is a reason for this.
func (s *raftSim) noticeEnds() {
	for _, x := range s.slots {
		if !x.up || x.node.Err() == nil {
			continue
		}
		if !strings.Contains(x.node.Err().Error(), "the disk has not answered") {
			s.fail(fmt.Sprintf("%s has ended: %v", x.name, x.node.Err()))
		}
		s.count("end after a hanging sync")
		s.logf("%s ends: %v", x.name, x.node.Err())
		s.end(x, func(string) { _ = s.awaitEnd(x.node, 10*time.Second) })
		s.disks.byName[x.name] = s.disks.byName[x.name].AfterPowerCut(s.rand)
	}
}

// endSeveral ends some or all nodes at the same moment, and then starts most of them again.
func (s *raftSim) endSeveral() {
	what := []string{"kill", "power cut", "power cut", "leave"}[s.rand.IntN(4)]
	how := map[string]func(string){"kill": s.disks.kill, "power cut": s.disks.cutPower, "leave": s.leaveOrGiveUp}[what]
	order := s.rand.Perm(len(s.slots))
	if s.rand.IntN(2) == 0 {
		order = order[:1+s.rand.IntN(len(order))]
	}
	s.count(fmt.Sprintf("%s of %d", what, len(order)))
	for _, i := range order {
		if x := s.slots[i]; x.up {
			s.logf("%s ends: %s", x.name, what)
			if what != "leave" {
				s.saveHistory(x.node) // the goroutines of a dead node may still finish a sync, which its disk will lack
			}
			s.end(x, how)
		}
	}
	for _, i := range order {
		if s.rand.IntN(5) > 0 {
			s.launch(s.slots[i])
		}
	}
}

// leaveOrGiveUp stops a node as a user does. If a sync hangs, the node gives it up, and still ends in time.
func (s *raftSim) leaveOrGiveUp(name string) {
	n := s.get(name)
	n.stop()
	if err := s.awaitEnd(n, 10*time.Second+2*s.syncTime); err != nil && !strings.Contains(err.Error(), "the disk has not answered") {
		s.fail(fmt.Sprintf("%s left with %v", name, err))
	}
	s.disks.byName[name] = s.disks.byName[name].AfterKill() // a sync that has stayed behind must not change the disk
}

// end ends the process of a node.
func (s *raftSim) end(x *slot, how func(name string)) {
	s.mu.Lock()
	x.up = false
	s.mu.Unlock()
	s.isWhole = false
	how(x.name)
}

// divide cuts all links between some nodes and the others for a while.
func (s *raftSim) divide(size int, span time.Duration) {
	s.count("partition")
	var a, b []string
	for i, x := range s.rand.Perm(len(s.slots)) {
		if name := s.slots[x].name; s.slots[x].up && i < size {
			a = append(a, name)
		} else if s.slots[x].up {
			b = append(b, name)
		}
	}
	slices.Sort(a)
	slices.Sort(b)
	s.logf("%v | %v for %v", a, b, span)
	s.cut(a, b)
	time.AfterFunc(span, func() { s.heal(a, b) })
}

// restartInPartition injects a partition with --keep, and then kills and restarts nodes, if the group can bear that.
func (s *raftSim) restartInPartition(x *slot, span time.Duration) {
	up := s.running()
	var side []string
	for _, i := range s.rand.Perm(len(up))[:1+s.rand.IntN(max(1, len(up)-1))] {
		side = append(side, up[i].Name())
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()
	_, err := x.node.Partition(node.WithKeep(ctx), [][]string{side}, "partition --keep")
	s.logf("partition %v --keep for %v: %v", side, span, err)
	s.healAt = time.Now().Add(span)
	switch {
	case err != nil:
		return
	case s.disks != nil:
		s.endSeveral()
	case s.isWhole:
		s.logf("%s dies", x.name)
		s.end(x, s.crash)
		s.launch(x)
	default:
		return
	}
	s.count("restart in a partition")
}

// healKept types heal at each node that applies a fault of restartInPartition.
func (s *raftSim) healKept() {
	s.healAt = time.Time{}
	var heals sync.WaitGroup
	for _, n := range s.running() {
		heals.Go(func() {
			ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
			defer cancel()
			if slices.ContainsFunc(n.InForce(), func(f fault.Fault) bool { return f.Keep }) {
				s.logf("heal at %s", n.Name())
				n.Heal(ctx, node.Selection{All: true})
			}
		})
	}
	heals.Wait()
}

// hinder delays or cuts all links from a node for a while, but not the links to it. Then the node still learns what
// the group does, but its own requests arrive late, when other nodes may have taken over its gates.
func (s *raftSim) hinder(name string, span time.Duration) {
	effect := fault.Effect{Delay: time.Duration(s.rand.Int64N(4000)) * time.Millisecond}
	if s.rand.IntN(3) == 0 {
		effect = fault.Effect{Cut: true}
	}
	s.count("one-way fault")
	s.logf("all links from %s: %v for %v", name, effect, span)
	f := fault.Fault{ID: s.rand.Uint64(), What: "hinder", Links: make(map[fault.Link]fault.Effect)}
	for _, x := range s.slots {
		if x.name != name {
			f.Links[fault.Link{From: name, To: x.name}] = effect
		}
	}
	for _, n := range s.running() {
		n.Links().Add(f)
		time.AfterFunc(span, func() { n.Links().Remove(func(o fault.Fault, _ fault.Link) bool { return o.ID == f.ID }) })
	}
}

// repair ends all faults and starts all nodes.
func (s *raftSim) repair() {
	s.net.SetDelay(200 * time.Microsecond)
	time.Sleep(5 * time.Second) // all faults of the network have ended then
	for _, until := range s.hangsUntil {
		time.Sleep(time.Until(until))
	}
	s.noticeEnds()
	for _, x := range s.slots {
		if !x.up {
			s.launch(x)
		}
	}
	s.await("a cluster without faults", 30*time.Second, func() bool {
		s.healKept()
		return !slices.ContainsFunc(s.running(), func(n *testNode) bool { return !n.Life.IsReady() || len(n.InForce()) > 0 })
	})
}
