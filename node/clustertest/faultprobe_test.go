package clustertest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"parking/lot/wire"
	"parking/node"
	"parking/node/core/peer"
	"parking/node/lab/fault"
	"parking/node/member"
)

// probes finds out what crosses a link, without asking package fault. A probe is a packet with the label of a foreign
// cluster, which memberlist logs when it has received it.
type probes struct {
	mu      sync.Mutex
	count   int
	arrived map[string][]time.Time // by label
}

var probeLabel = regexp.MustCompile(`probe-\d+`)

// Write receives the log of all nodes.
func (p *probes) Write(line []byte) (int, error) {
	if label := probeLabel.Find(line); label != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.arrived[string(label)] = append(p.arrived[string(label)], time.Now())
	}
	return len(line), nil
}

func (p *probes) logger() *slog.Logger { return slog.New(slog.NewTextHandler(p, nil)) }

// A crossing is what a link has done to one packet and to one call.
type crossing struct {
	copies     int
	delay      time.Duration // in whole milliseconds
	isAnswered bool
}

// measure sends a packet and a call from one node to another, as its core does. It waits for both for the given time.
func (p *probes) measure(from, to *testNode, patience time.Duration) (c crossing) {
	p.mu.Lock()
	p.count++
	label := fmt.Sprint("probe-", p.count)
	p.mu.Unlock()
	const hasLabel = 244
	packet := append([]byte{hasLabel, byte(len(label))}, label+" "...)
	sent := time.Now()
	from.Mux.WriteToAddress(packet, member.Address{Addr: to.host.Addr(), Name: to.Name()})
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	link := peer.NewLink(from.Mux, from.Credentials, to.Name(), to.host.Addr())
	defer link.Close()
	_, err := link.Digest(ctx, connect.NewRequest(&wire.DigestRequest{}))
	<-ctx.Done()
	p.mu.Lock()
	defer p.mu.Unlock()
	c = crossing{copies: len(p.arrived[label]), isAnswered: err == nil}
	if c.copies > 0 {
		c.delay = p.arrived[label][0].Sub(sent).Truncate(time.Millisecond)
	}
	return c
}

// checkLinks compares what crosses the links between the awake nodes with the model. While a node may not have learned
// everything, it checks only the cuts.
func (s *faultSim) checkLinks() {
	patience := 10 * time.Millisecond
	for _, f := range s.model.faults {
		for e := range maps.Values(f.links) {
			patience += 6 * e.Delay // a call takes several round trips
		}
	}
	var all sync.WaitGroup
	for _, from := range s.model.awake() {
		for _, to := range slices.DeleteFunc(s.model.awake(), func(to string) bool { return to == from }) {
			there, isCut := s.model.effect(fault.Link{From: from, To: to})
			back, isCutBack := s.model.effect(fault.Link{From: to, To: from})
			want := crossing{copies: 1 + int(there.Dup), delay: there.Delay, isAnswered: !there.Cut && !back.Cut}
			if there.Cut {
				want = crossing{}
			}
			all.Go(func() {
				got := s.probes.measure(s.get(from), s.get(to), patience)
				if isCut && got.copies > 0 || (isCut || isCutBack) && got.isAnswered || !s.isCatchingUp && got != want {
					s.t.Errorf("link %s>%s: %+v, want %+v", from, to, got, want)
				}
			})
		}
	}
	all.Wait()
}

// checkLots fails the test if a node has an entry that would have had to cross a cut.
func (s *faultSim) checkLots() {
	s.model.spread()
	for name, n := range s.model.nodes {
		for plate := range s.get(name).EntryDots() {
			if !n.mayHave[plate] {
				s.t.Errorf("%s has the entry %s, which has crossed a cut", name, plate)
			}
		}
	}
}

// checkProcesses compares the processes and their clocks with the model.
func (s *faultSim) checkProcesses() {
	for name, n := range s.model.nodes {
		if isFrozen := s.get(name).host.IsFrozen(); isFrozen != (n.pause != "") {
			s.t.Errorf("%s is stopped: %t, want the pause %q", name, isFrozen, n.pause)
		}
	}
}

// checkLists compares the answer to the command faults at each awake node with the model.
func (s *faultSim) checkLists() {
	for _, name := range s.model.awake() {
		all, err := s.get(name).Faults(s.t.Context())
		var got []string
		for _, f := range all {
			got = append(got, describeListed(f))
			if f.Since.Before(s.began) || f.Since.After(time.Now()) {
				s.t.Errorf("%s lists %q since %v", name, f.What, f.Since)
			}
		}
		if slices.Sort(got); err != nil || !slices.Equal(got, s.model.list()) {
			s.t.Errorf("%s lists %q (%v), want %q", name, got, err, s.model.list())
		}
	}
}

// describeListed describes a fault by its links and its nodes.
func describeListed(f node.FaultState) string {
	if f.Node != "" {
		return f.What + " on " + f.On[0]
	}
	return fmt.Sprint(f.Links, " on ", f.On)
}
