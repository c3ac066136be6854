package clustertest

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/peer"
	"parking/node/lab/fault"
	"parking/node/member"
)

const (
	// maxDelay is the longest link delay that the manual promises to tolerate.
	maxDelay = 400 * time.Millisecond
	// catchUpTime is long enough for a node to learn of faults that it missed.
	catchUpTime = 3 * time.Second
	// stepTime is an upper bound on a step and its checks.
	stepTime = 40 * time.Second
)

// isSlow reports whether link delays could make a command time out before nodes reconnect.
func (s *sim) isSlow() bool { return s.faults.worst().Delay >= maxDelay }

// sleep sleeps for d, or longer if a timed pause could otherwise expire during the next step. After sleeping for
// catchUpTime or more, it checks the faults against the model, provided that steps run one at a time.
func (s *sim) sleep(d time.Duration) {
	wake := time.Now().Add(d)
	for range s.faults.nodes {
		for _, n := range s.faults.nodes {
			isTimedPause := n.pause != "" && !n.until.IsZero()
			if isTimedPause && n.until.Before(wake.Add(stepTime)) {
				n.pause = ""
				if caughtUp := n.until.Add(catchUpTime); caughtUp.After(wake) {
					wake = caughtUp
				}
			}
		}
	}
	d = time.Until(wake)
	time.Sleep(d)
	if d < catchUpTime || s.pace != stepwise {
		return
	}
	s.faults.propagate()
	s.faults.isCatchingUp = false
	for _, f := range s.faults.faults {
		maps.DeleteFunc(f.missedBy, func(n *modelNode, _ bool) bool { return n.pause == "" })
	}
	s.checkStep() // check this first, because checkLists makes the nodes sync their faults
	s.checkLists()
}

// catchUp waits for news of the faults to reach every unpaused node. Otherwise the next step might stop the only node
// that knows about a fault.
func (s *sim) catchUp() {
	if s.faults.isCatchingUp && s.pace == stepwise {
		s.sleep(catchUpTime)
	}
}

// probes measures links without relying on package fault. A probe is a packet labelled for another cluster, so
// memberlist logs its arrival.
type probes struct {
	mu      sync.Mutex
	count   int
	arrived map[string][]time.Time // arrival times by probe label
}

var probeLabel = regexp.MustCompile(`probe-\d+`)

// Write scans the nodes' logs for probes.
func (p *probes) Write(line []byte) (int, error) {
	if label := probeLabel.Find(line); label != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.arrived[string(label)] = append(p.arrived[string(label)], time.Now())
	}
	return len(line), nil
}

// A probeResult describes what happened to one probe packet and one RPC.
type probeResult struct {
	copies     int
	delay      time.Duration // one-way delay, truncated to a millisecond
	isAnswered bool
}

// measure sends a probe and an RPC through the sender's own transport. To catch duplicates, it always waits out the
// full timeout (patience).
func (p *probes) measure(from, to *testNode, patience time.Duration) (c probeResult) {
	p.mu.Lock()
	p.count++
	label := fmt.Sprint("probe-", p.count)
	p.mu.Unlock()
	const hasLabel = 244
	packet := append([]byte{hasLabel, byte(len(label))}, label+" "...)
	sent := time.Now()
	from.Mux.WriteToAddress(packet, member.Address{Addr: to.Host.Addr(), Name: to.Name()})
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	link := peer.NewLink(from.Mux, from.Credentials, to.Name(), to.Host.Addr())
	defer link.Close()
	_, err := link.Digest(ctx, &wire.DigestRequest{})
	<-ctx.Done()
	p.mu.Lock()
	defer p.mu.Unlock()
	c = probeResult{copies: len(p.arrived[label]), isAnswered: err == nil}
	if c.copies > 0 {
		c.delay = p.arrived[label][0].Sub(sent).Truncate(time.Millisecond)
	}
	return c
}

// checkLinks probes links between unpaused nodes and compares them with the model. If a node may have missed a fault
// command, it checks only the cuts that at least one end knows about.
func (s *sim) checkLinks() {
	var all sync.WaitGroup
	for _, from := range s.someAwake() {
		for _, to := range s.faults.awake() {
			if to == from {
				continue
			}
			there, isCut := s.faults.effect(fault.Link{From: from, To: to})
			back, isCutBack := s.faults.effect(fault.Link{From: to, To: from})
			latency := s.Net.Latency(s.get(from).Addr(), s.get(to).Addr())
			roundTrip := there.Delay + back.Delay + 2*latency
			want := probeResult{
				copies:     1 + int(there.Dup),
				delay:      there.Delay + latency,
				isAnswered: !there.Cut && !back.Cut,
			}
			if there.Cut {
				want = probeResult{}
			}
			all.Go(func() {
				got := s.probes.measure(s.get(from), s.get(to), 10*time.Millisecond+3*roundTrip)
				if roundTrip >= 2*maxDelay && want.isAnswered { // the RPC may time out; checkJoin covers such slow links
					got.isAnswered = true
				}
				packetLeaked := isCut && got.copies > 0
				callLeaked := (isCut || isCutBack) && got.isAnswered
				differs := !s.faults.isCatchingUp && got != want
				if packetLeaked || callLeaked || differs {
					s.failf("faults", "link %s>%s: %+v, want %+v", from, to, got, want)
				}
			})
		}
	}
	all.Wait()
}

// someAwake returns at most three random unpaused nodes. Checking every node would cost a TLS handshake per pair.
func (s *sim) someAwake() []string {
	names := filter(s.shuffled(), func(name string) bool { return s.faults.nodes[name].pause == "" })
	return names[:min(len(names), 3)]
}

// checkMarkers checks that no marker (a vehicle that an earlier call parked) has crossed a cut. Under the CRDT, it then
// parks a new marker at each unpaused node and uses its timestamp to check the node's clock.
func (s *sim) checkMarkers() {
	s.faults.propagate()
	defer s.faults.propagate()
	for _, n := range s.running() {
		model := s.faults.nodes[n.Name()]
		for p := range n.EntryDots() {
			if strings.HasPrefix(string(p), "MARK") && !model.mayHave[p] {
				s.failf("faults", "%s has the entry %s, which has crossed a cut", n.Name(), p)
			}
		}
	}
	if s.isRaft() {
		return
	}
	for _, name := range s.faults.awake() {
		s.entered++
		x := &request{node: s.get(name), plate: lot.Plate(fmt.Sprint("MARK ", s.entered)), gate: 1}
		model := s.faults.nodes[name]
		model.mayHave[x.plate] = true
		s.send(x)
		v, _ := x.node.Vehicle(x.plate)
		offset := time.Until(v.Since)
		isClockWrong := (offset-model.offset).Abs() > 5*time.Second && !s.faults.isCatchingUp
		if x.err != nil || isClockWrong {
			s.failf("faults", "the clock of %s is off by %v (%v), want %v", name, offset, x.err, model.offset)
		}
	}
}

// checkSides checks that "partition" assigns a side to every named node, and to no dead node.
func (s *sim) checkSides(at string, groups [][]string, names []string) {
	sides, err := s.get(at).Sides(s.t.Context(), groups)
	got := slices.Concat(sides...)
	hasSide := func(name string) bool { return slices.Contains(got, name) }
	isUp := func(name string) bool { return s.faults.nodes[name] != nil }
	if !every(names, hasSide) || !every(got, isUp) {
		s.failf("sides", "%s makes the sides %v of %v: %v", at, sides, groups, err)
	}
}

// checkProcesses checks that a node is frozen if and only if the model says it is paused.
func (s *sim) checkProcesses() {
	for name, n := range s.faults.nodes {
		isFrozen := s.get(name).Host.IsFrozen()
		wantFrozen := n.pause != ""
		if isFrozen != wantFrozen {
			s.failf("faults", "%s is stopped: %t, want the pause %q", name, isFrozen, n.pause)
		}
	}
}

// checkLists compares the output of "faults" with the model, on a sample of nodes.
func (s *sim) checkLists() {
	for _, name := range s.someAwake() {
		all, err := s.get(name).Faults(s.t.Context())
		var got []string
		for _, f := range all {
			got = append(got, describeListed(f))
			if f.Since.Before(s.began) || f.Since.After(time.Now()) {
				s.failf("faults", "%s lists %q since %v", name, f.What, f.Since)
			}
		}
		slices.Sort(got)
		if err != nil || !slices.Equal(got, s.faults.list()) {
			s.failf("faults", "%s lists %q (%v), want %q", name, got, err, s.faults.list())
		}
	}
}

func describeListed(f fault.ActiveFault) string {
	if f.Node != "" {
		return f.What + " on " + f.On[0]
	}
	return fmt.Sprint(f.Links, " on ", f.On)
}
