package clustertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"parking/lot"
	"parking/node"
	"parking/node/lab/fault"
	"parking/node/lab/simnet"
)

// shuffled returns the running and paused nodes in random order.
func (s *sim) shuffled() []string {
	names := slices.Sorted(maps.Keys(s.faults.nodes))
	s.rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names
}

// command runs a command on the given node, and fails the test on error. If steps run concurrently, only an
// out-of-range argument (lot.Range) counts as an error.
func (s *sim) command(at, text string, run func(context.Context, *testNode) error) {
	s.logf("%s> %s", at, text)
	n := s.get(at)
	s.do(func() {
		ctx, cancel := context.WithTimeout(s.t.Context(), 15*time.Second)
		defer cancel()
		err := run(ctx, n)
		if err == nil {
			return
		}
		if s.pace != overlapping || errors.Is(err, lot.Range) {
			s.failf("command", "%s> %s: %v", at, text, err)
		} else {
			s.logf("%s> %s: %v", at, text, err)
		}
	})
}

// missedCommand is like command, but sometimes disconnects another node, which misses the command and has to catch up
// later. It returns that node's name, or "".
func (s *sim) missedCommand(at, text string, run func(context.Context, *testNode) error) (unplugged string) {
	other := pick(s.rand, s.faults.awake()...)
	mayMiss := s.pace == stepwise && other != at && !s.faults.isCatchingUp
	if mayMiss && oneIn(s.rand, 3) {
		unplugged = other
		s.faults.isCatchingUp = true
		recordEnd := s.recordFault(other + " has no network")
		defer recordEnd()
		s.cut([]string{other}, s.shuffled())
		defer s.lab.heal([]string{other}, s.shuffled())
	}
	s.command(at, text, run)
	return unplugged
}

func (s *sim) inject(at, text string, links map[fault.Link]fault.Effect) {
	if len(links) == 0 {
		return
	}
	isKept := s.has[keeps] && !oneIn(s.rand, 5)
	s.hasJustKept = isKept
	if isKept {
		text += " --keep"
	}
	unplugged := s.missedCommand(at, text, func(ctx context.Context, n *testNode) error {
		if isKept {
			ctx = fault.WithKeep(ctx)
		}
		_, err := n.Inject(ctx, text, links)
		return err
	})
	s.faults.inject(links, isKept, unplugged)
}

func linksBetween(from, to []string, e fault.Effect) map[fault.Link]fault.Effect {
	links := make(map[fault.Link]fault.Effect)
	for _, a := range from {
		for _, b := range to {
			if a != b {
				links[fault.Link{From: a, To: b}] = e
			}
		}
	}
	return links
}

// known returns, in random order, the nodes that a command on the given node can refer to; see knows.
func (s *sim) known(at string) []string {
	return filter(s.shuffled(), func(name string) bool { return s.knows(at, name) })
}

// knows reports whether the first node has heard of the second's current process, so that a command can refer to it.
// News of a restart can lag, unless all nodes share a computer and steps run one at a time.
func (s *sim) knows(at, name string) bool {
	if name == at || (s.computers == oneComputer && s.pace == stepwise) {
		return true
	}
	m, _ := s.get(at).View.Find(name)
	return m.Host() == s.get(name).Self
}

func (s *sim) partition(at string) {
	names := s.known(at)
	if len(names) < 2 {
		return
	}
	count := 1 + s.rand.IntN(len(names)-1)
	groupSize := pick(s.rand, 1, 2, 2)
	groups := slices.Collect(slices.Chunk(names[:count], groupSize))
	sides := append(slices.Clone(groups), names[count:])
	if s.pace == stepwise {
		s.checkSides(at, groups, names)
	}
	links := make(map[fault.Link]fault.Effect)
	for i, side := range sides {
		for _, other := range slices.Concat(sides[:i], sides[i+1:]) {
			maps.Copy(links, linksBetween(side, other, fault.Effect{Cut: true}))
		}
	}
	s.side = pick(s.rand, sides...)
	s.inject(at, fmt.Sprint("partition ", sides), links)
}

func (s *sim) cutLinks(at string) {
	s.link(at, pick(s.rand, fault.Effect{Cut: true}, fault.Effect{Drop: 1}))
}

func (s *sim) degradeLinks(at string) {
	e := pick(s.rand, []fault.Effect{{Dup: 1}, {Delay: 7 * time.Millisecond}, {Delay: maxDelay}, {Delay: maxDelay}}...)
	// When steps overlap, checkLinks doesn't compare links with the model, so the effects can include random loss and jitter.
	if s.pace == overlapping {
		e.Drop = pick(s.rand, 0, 0.05+s.rand.Float64()/2)
		e.Dup = pick(s.rand, 0, s.rand.Float64()/2)
		e.Delay = time.Millisecond + s.upTo(pick(s.rand, 0, maxDelay, maxDelay, 4*time.Second))
		e.Jitter = s.upTo(e.Delay)
	}
	s.link(at, e)
}

// link applies e to one link, one node's links or all links, in one direction or both.
func (s *sim) link(at string, e fault.Effect) {
	names := s.known(at)
	first, last := names[:1], names[len(names)-1:]
	from := pick(s.rand, first, first, names)
	to := pick(s.rand, last, names, names)
	arrow := ">"
	links := linksBetween(from, to, e)
	if !oneIn(s.rand, 3) {
		arrow = "<>"
		maps.Copy(links, linksBetween(to, from, e))
	}
	s.side = from
	s.recordLoss(e)
	s.inject(at, fmt.Sprint("link ", from, arrow, to, " ", e), links)
}

func (s *sim) heal(at string) {
	s.catchUp()
	which := node.Selection{All: true}
	if len(s.faults.faults) > 0 {
		f := pick(s.rand, s.faults.faults...)
		links := slices.SortedFunc(maps.Keys(f.links), fault.Link.Compare)
		l := pick(s.rand, links...)
		which = pick(s.rand,
			which,
			node.Selection{Nodes: []string{l.To}},
			node.Selection{Links: []fault.Link{l}},
			node.Selection{Nodes: s.known(at)[:1]},
		)
	}
	s.healSelected(at, which)
}

func (s *sim) healSelected(at string, which node.Selection) {
	// After a partial heal, nodes across the remaining cuts keep declaring each other dead. Under the LAN profile they
	// are slow to refute that, so the healed nodes may not have reconnected by the time "heal" returns.
	refutesSlowly := s.profile == node.LAN && s.faults.worst().Cut && !which.All
	mayStayApart := s.isSlow() || refutesSlowly
	text := fmt.Sprintf("heal %+v", which)
	run := func(ctx context.Context, n *testNode) error {
		_, err := n.HealFaults(ctx, which)
		if mayStayApart && errors.Is(err, lot.Timeout) {
			return nil
		}
		return err
	}
	if s.faults.isAnyPaused() {
		s.command(at, text, run)
	} else {
		s.missedCommand(at, text, run)
	}
	s.faults.healSelected(which)
}

// pause freezes a node, either with the "pause" command or by putting its computer to sleep.
func (s *sim) pause(at string) {
	s.catchUp()
	name := pick(s.rand, s.faults.awake()...)
	span := pick(s.rand, 0, 0, 0, 0, 2*time.Second, time.Minute, 30*time.Minute)
	n := s.faults.nodes[name]
	host := s.get(name).Host
	switch {
	case s.pace == overlapping:
		span = time.Millisecond + s.upTo(6*time.Second)
		s.trackHiddenFault(name+" is paused", span, func() { host.Freeze(false) })
		if oneIn(s.rand, 2) {
			host.Freeze(true)
			return
		}
	case name == at:
		return
	case s.computers != oneComputer:
		s.recordFault(name + " sleeps")
		n.pause = asleep
		n.pauser = nil
		n.until = time.Time{}
		host.Freeze(true)
		return
	}
	text := fmt.Sprint("pause ", name, " ", span)
	s.command(at, text, func(ctx context.Context, at *testNode) error {
		_, err := at.Pause(ctx, name, span, text)
		return err
	})
	if s.pace == stepwise {
		n.pause = text
		n.pauser = s.faults.nodes[at]
		n.until = time.Time{}
		if span > 0 {
			n.until = time.Now().Add(span)
		}
	}
}

// resume wakes one paused node, either with the "resume" command or externally, like the shell's fg.
func (s *sim) resume(at string) {
	for _, name := range s.shuffled() {
		switch n := s.faults.nodes[name]; {
		case n.pause == "":
			continue
		case n.pause != asleep && !s.isSlow() && oneIn(s.rand, 2):
			s.command(at, "resume "+name, func(ctx context.Context, at *testNode) error { return at.Resume(ctx, name) })
		default:
			s.logf("%s wakes", name)
			s.get(name).Host.Freeze(false)
			s.faults.isCatchingUp = true
		}
		s.faults.nodes[name].pause = ""
		return
	}
}

func (s *sim) setClock(at string) {
	name := s.known(at)[0]
	d := pick(s.rand, -2*time.Hour, 0, 2*time.Hour, s.upTo(20*time.Minute)-10*time.Minute)
	n := s.faults.nodes[name]
	text := fmt.Sprint("clock ", name, " ", d)
	if n.pause != "" {
		return
	}
	s.command(at, text, func(ctx context.Context, at *testNode) error { return at.SetClock(ctx, name, d, text) })
	n.clock = text
	n.offset = d
	if d == 0 {
		n.clock = ""
	}
}

// unplug partitions the underlying network for a while. Unlike an injected partition, this blocks fault commands too.
func (s *sim) unplug(string) {
	names := s.shuffled()
	count := pick(s.rand, 1, 1+s.rand.IntN(len(names)))
	var pairs [][2]*simnet.Host
	s.forEachPair(names[:count], names[count:], func(a, b *simnet.Host) {
		s.Net.Cut(a, b)
		pairs = append(pairs, [2]*simnet.Host{a, b})
	})
	s.trackHiddenFault(fmt.Sprint(names[:count], " have no network"), s.upTo(6*time.Second), func() {
		for _, p := range pairs {
			s.Net.Heal(p[0], p[1])
		}
	})
}

func (s *sim) congest(string) {
	delay := time.Millisecond + s.upTo(maxDelay)
	s.Net.SetDelay(delay)
	span := s.upTo(15 * time.Second)
	s.trackHiddenFault(fmt.Sprint("messages take ", delay), span, func() { s.Net.SetDelay(200 * time.Microsecond) })
}

// trackHiddenFault is like recordFault, but also ends the fault after span by calling end in the background.
func (s *sim) trackHiddenFault(what string, span time.Duration, end func()) {
	recordEnd := s.recordFault(fmt.Sprint(what, " for ", span))
	s.pending.Go(func() {
		time.Sleep(span)
		end()
		recordEnd()
	})
}

// recordFault writes the start of a fault into every ready node's history, and returns a function that writes its end.
// It is for faults that no command injected, which nodes can't record themselves.
func (s *sim) recordFault(what string) (end func()) {
	s.logf("%s", what)
	s.note(hiddenFault)
	id := s.rand.Uint64()
	write := func(what string, isOver bool) {
		for _, n := range s.living() {
			if n.Life.IsReady() {
				n.RecordFault(id, what, isOver)
			}
		}
	}
	write(what, false)
	return func() { write("", true) }
}
