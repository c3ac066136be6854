package clustertest

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parking/node"
	"parking/node/lab/simnet"
	"parking/node/member"
	"parking/node/testkit"
)

// configurePods makes nodes behave like Kubernetes pods, with the LAN profile and DNS discovery.
func configurePods(l *lab) *fakeDNS {
	b := &fakeDNS{}
	b.set(nil, addrs(7001, 9)...)
	l.configure = func(c *node.Config) {
		c.Apart, c.Seeds, c.Profile, c.Gossip = true, b, node.LAN, 0
	}
	return b
}

// vanish silently drops all traffic to and from n, and excludes it from the lab's checks. appear undoes that.
func (l *lab) vanish(n *testNode) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n.dead = true
	l.Dir.Unlist(n.Name())
	for _, o := range l.all {
		if o != n {
			l.Net.Cut(n.Host, o.Host)
		}
	}
	l.vanished = append(l.vanished, n)
}

func (l *lab) appear(n *testNode) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n.dead = false
	for _, o := range l.all {
		if o != n {
			l.Net.Heal(n.Host, o.Host)
		}
	}
	l.vanished = slices.DeleteFunc(l.vanished, func(g *testNode) bool { return g == n })
}

// cutFromVanished keeps a new host from reaching the nodes passed to vanish. The caller holds l.mu.
func (l *lab) cutFromVanished(h *simnet.Host) {
	for _, g := range l.vanished {
		l.Net.Cut(g.Host, h)
	}
}

// hasInView reports whether n lists other as alive at other's current address.
func (n *testNode) hasInView(other *testNode) bool {
	return slices.ContainsFunc(n.Members(), func(m node.Member) bool {
		return m.Name == other.Name() && m.Addr == other.Host.Addr() && m.Status == member.Alive
	})
}

// When a pod vanishes and restarts at a new address, it must become a working member without waiting for SWIM to
// declare the old process dead. When SWIM finally does, the pod may be marked as failed for at most a second.
func TestPodRestartsElsewhere(t *testing.T) {
	inLabs(t, 10, func(t *testing.T, l *lab) {
		b := configurePods(l)
		c := l.cluster("larry", "gary", "harry")
		if _, err := c[0].TrackEntry(t.Context(), "BEFORE", 1); err != nil {
			t.Fatal(err)
		}
		l.eventually(time.Second, "equal digests", l.converged)
		l.vanish(c[0])
		time.Sleep(time.Duration(l.rand.Int64N(int64(time.Second))))
		begin := time.Now()
		back := l.start("larry")
		b.set(nil, append(addrs(7002, 2), back.Host.Addr())...)
		gary, harry := l.get("gary"), l.get("harry")
		gary.clearEvents()
		took := l.eventually(3*time.Second, "both others to see the new larry", func() bool { return gary.hasInView(back) && harry.hasInView(back) })
		t.Logf("in view after %v, %v since it started", took, time.Since(begin))
		if since := time.Since(begin); since > 4*time.Second {
			t.Errorf("it is in view %v after it started", since)
		}
		if serf := gary.InSerf("larry"); serf.Addr == back.Host.Addr() || serf.Status != member.Alive {
			t.Errorf("Serf has ruled already: %+v", serf)
		}
		if !back.has("BEFORE") {
			t.Error("it lacks the state")
		}
		l.eventually(5*time.Second, "one owner of each gate", func() bool { _, ok := l.gatesPerNode(); return ok })
		if _, err := gary.Rebalance(t.Context()); err != nil {
			t.Fatal(err)
		}
		l.eventually(3*time.Second, "gates on the new larry", func() bool { got, ok := l.gatesPerNode(); return ok && got["larry"] > 0 })
		if _, err := back.TrackEntry(t.Context(), "AFTER", 1); err != nil {
			t.Fatal(err)
		}
		l.eventually(3*time.Second, "its entry everywhere", func() bool { return gary.has("AFTER") && harry.has("AFTER") })
		if serf := gary.InSerf("larry"); serf.Addr == back.Host.Addr() || serf.Status != member.Alive {
			t.Errorf("Serf has ruled already: %+v", serf)
		}
		epochs := l.gateEpochs()
		gary.clearEvents()
		took = l.eventually(30*time.Second, "Serf to admit it", func() bool {
			return gary.InSerf("larry").Addr == back.Host.Addr() && harry.InSerf("larry").Addr == back.Host.Addr()
		})
		t.Logf("admitted by Serf after %v more", took)
		time.Sleep(35 * time.Second)
		l.settled(0)
		// Tolerate a brief failure, because memberlist may hear of the old process's death after it has accepted the new one.
		got := gary.received(node.NodeFailed, node.NodeJoined, node.NodeLeft)
		if len(got) > 0 {
			switch {
			case len(got) != 2:
				t.Errorf("after Serf admitted the new larry, gary announced %+v, want either no events or two", got)
			case got[0].Kind != node.NodeFailed || got[1].Kind != node.NodeJoined:
				t.Errorf("after Serf admitted the new larry, gary announced %+v, want either nothing or a failure and then a join", got)
			case got[1].At.Sub(got[0].At) > time.Second:
				t.Errorf("after Serf admitted the new larry, gary announced a failure and a join %v apart, want at most 1s: %+v", got[1].At.Sub(got[0].At), got)
			}
		}
		if now := l.gateEpochs(); now != epochs && len(got) == 0 {
			t.Errorf("gates moved when Serf had ruled: epochs %s, then %s", epochs, now)
		}
	})
}

// If a second larry takes the name while the first is unreachable but not yet declared dead, the first must get the
// name back. The second must then exit with an explanation, and the vehicles it recorded must survive.
func TestSilentNodeRegainsName(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		configurePods(l)
		c := l.cluster("larry", "gary", "harry")
		l.vanish(c[0])
		second := l.start("larry")
		if _, err := second.TrackEntry(t.Context(), "SECOND", 1); err != nil {
			t.Fatal(err)
		}
		l.eventually(3*time.Second, "the second larry in view", func() bool { return c[1].hasInView(second) && c[2].hasInView(second) })
		l.mu.Lock()
		l.nodes["larry"] = c[0]
		l.mu.Unlock()
		l.appear(c[0])
		err := error(nil)
		select {
		case err = <-second.Result:
			second.Result <- err
		case <-time.After(10 * time.Second):
			t.Fatal("the second larry goes on")
		}
		l.mu.Lock()
		second.dead = true
		l.mu.Unlock()
		if err == nil || !strings.Contains(err.Error(), "another node called larry") || !strings.Contains(err.Error(), c[0].Host.Addr()) || strings.Contains(err.Error(), "\n") {
			t.Errorf("the second larry ended with %v", err)
		}
		l.settled(10 * time.Second)
		if !c[0].has("SECOND") {
			t.Error("what the second larry recorded is lost")
		}
		time.Sleep(30 * time.Second)
		l.settled(0)
	})
}

// A node that returns after SWIM has declared it dead may find its name taken. It must exit or report why it can't
// rejoin, without disturbing the cluster.
func TestNameLostToAnotherNode(t *testing.T) {
	inLabs(t, 5, func(t *testing.T, l *lab) {
		configurePods(l)
		c := l.cluster("larry", "gary", "harry")
		l.vanish(c[0])
		second := l.start("larry")
		l.eventually(30*time.Second, "Serf to admit the second", func() bool { return c[1].InSerf("larry").Addr == second.Host.Addr() })
		time.Sleep(20 * time.Second)
		l.settled(0)
		epochs := l.gateEpochs()
		l.appear(c[0])
		l.mu.Lock()
		c[0].dead = true // so that cluster-wide checks such as settled ignore it
		l.mu.Unlock()
		l.eventually(10*time.Second, "the first larry to report the cause", func() bool {
			return c[0].countNotices("called larry already") > 0 || len(c[0].Result) > 0
		})
		time.Sleep(30 * time.Second)
		l.settled(0)
		if now := l.gateEpochs(); now != epochs {
			t.Errorf("gates moved: epochs %s, then %s", epochs, now)
		}
		if n := c[0].countNotices("called larry already"); n > 3 {
			t.Errorf("it was reported %d times", n)
		}
		if len(c[0].Result) > 0 {
			return
		}
		if ready, why := c[0].Readiness(); ready || why != "another node has its name, at "+second.Host.Addr() {
			t.Errorf("the first is ready: %v, %q", ready, why)
		}
		l.crash("larry")
		l.mu.Lock()
		c[0].dead = false
		l.nodes["larry"] = c[0]
		l.mu.Unlock()
		l.eventually(time.Minute, "the first to be ready again", func() bool { ready, _ := c[0].Readiness(); return ready })
		l.settled(time.Minute)
	})
}

func TestSlowNodeKeepsName(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		configurePods(l)
		l.cluster("larry", "gary", "harry")
		l.Net.SetDelay(60 * time.Millisecond)
		for range 10 { // start a second larry and stop it early; it must never get the name
			x := l.launch("larry")
			time.Sleep(time.Duration(300+l.rand.IntN(400)) * time.Millisecond)
			x.Stop()
			err := <-x.Result
			x.Result <- err
			l.markDead(x)
		}
		err := l.awaitRefusal(l.launch("larry"))
		if err == nil || !strings.Contains(err.Error(), "called larry") {
			t.Errorf("the second larry was refused with %v", err)
		}
		l.Net.SetDelay(time.Millisecond)
		l.settled(5 * time.Second)
		for _, n := range l.all {
			if got := n.received(node.NodeFailed); len(got) > 0 {
				t.Errorf("%s announced %+v", n.Name(), got)
			}
		}
	})
}

// When many pods vanish together and restart at new addresses before SWIM notices, they must all become members, and
// none may exit when SWIM catches up.
func TestManyPodsRestartElsewhere(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		many := 12
		if testkit.Race || !testkit.Long { // keep the default and -race runs fast
			many = 4
		}
		b := configurePods(l)
		b.set(nil, addrs(7001, 3)...)
		c := l.cluster("larry", "gary", "harry")
		pods := names("pod", many)
		for _, name := range pods {
			l.start(name)
		}
		l.settled(30 * time.Second)
		for _, name := range pods {
			l.vanish(l.get(name))
		}
		time.Sleep(300 * time.Millisecond)
		var back []*testNode
		for _, name := range pods {
			back = append(back, l.launch(name))
		}
		for _, p := range back {
			l.await(p)
		}
		l.eventually(10*time.Second, "the others to see all of them", func() bool {
			for _, n := range c {
				if slices.ContainsFunc(back, func(p *testNode) bool { return !n.hasInView(p) }) {
					return false
				}
			}
			return true
		})
		time.Sleep(40 * time.Second)
		l.settled(20 * time.Second)
		for _, p := range back {
			if len(p.Result) > 0 {
				t.Errorf("%s has ended", p.Name())
			}
		}
		for _, n := range c {
			if got := n.warnings.count("two nodes of one name"); got > 0 {
				t.Errorf("%s has disowned %d", n.Name(), got)
			}
		}
	})
}
