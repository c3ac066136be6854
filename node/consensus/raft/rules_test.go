package raft

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// While members are isolated one after another, every request must get exactly one answer, and no member may keep any
// record of it afterwards.
func TestRequestsLeaveNothing(t *testing.T) {
	play(t, 5, func(w *world) {
		w.startGroup(5)
		for round := range 10 {
			w.isolate(w.procs[round%5], time.Duration(1+round%4)*time.Second, true, round%2 == 0)
			answers := make([]int, 200)
			for i := range answers {
				p := w.procs[i%5]
				in := Input{Reads: []*Read{{Answer: func(error) { answers[i]++ }}}}
				if i%2 == 0 {
					in = Input{Writes: []*Write{{Command: fmt.Appendf(nil, "+%d", i%testSpaces), Answer: func(any, error) { answers[i]++ }}}}
				}
				w.step(p, in)
				w.run(10 * time.Millisecond)
			}
			w.run(maxRequestTimeout)
			w.runUntil(10*time.Second, "equal states", w.isConverged)
			for i, n := range answers {
				if n != 1 {
					w.fail("round %d: request %d got %d answers", round, i, n)
				}
			}
			w.runUntil(10*time.Second, "members without old requests", func() bool {
				return !slices.ContainsFunc(w.procs, func(p *proc) bool {
					return len(p.writes.inflight)+len(p.writes.waiting)+len(p.reads.inflight)+len(p.reads.waiting)+len(p.snapshotProgress)+len(p.unapplied) > 0 ||
						!p.reads.isCurrent || p.reads.isChecking || p.writes.mustResend || p.reads.mustResend
				})
			})
		}
	})
}

// Compaction must keep every member's log bounded, and logSize must track the bytes that remain.
func TestLogStaysShort(t *testing.T) {
	w := newWorld(t, 1)
	w.startGroup(3)
	for _, p := range w.procs {
		p.maxEntries = 40
	}
	longest := 0
	for i := range 500 {
		w.enter(w.procs[i%3], strconv.Itoa(i%testSpaces))
		for _, p := range w.procs {
			first, _ := p.storage.FirstIndex()
			last, _ := p.storage.LastIndex()
			entries, err := p.storage.Entries(first, last+1, math.MaxUint64)
			if err != nil {
				t.Fatal(err)
			}
			size := 0
			for _, e := range entries {
				size += len(e.GetData())
			}
			if longest = max(longest, len(entries)); i > 100 && (len(entries) > 50 || len(entries) < 10 || size != p.storage.logSize) {
				t.Fatalf("after command %d, member %d has %d entries of %d bytes, and believes that they have %d", i, p.number, len(entries), size, p.storage.logSize)
			}
		}
	}
	if longest < 40 {
		t.Errorf("the longest log had %d entries, although 40 are allowed", longest)
	}
}

// Batching must preserve the commands and their order. A batch ends at the size limit but always takes at least one
// command, however large.
func TestBatchesKeepCommands(t *testing.T) {
	var all []*Write
	for i := range 1000 {
		size := (i * i) % 3000
		if i%100 == 99 {
			size = maxBatchBytes - 1 + i/100%3
		}
		all = append(all, &Write{Command: bytes.Repeat([]byte{byte(i)}, size)})
	}
	next := 0
	for number := uint64(1); next < len(all); number++ {
		b, count := encodeBatch(7, number, all[next:])
		if count == 0 {
			t.Fatalf("batch %d took none of the %d remaining commands, want at least one", number, len(all)-next)
		}
		if size := len(b) - len(all[next+count-1].Command); count > 1 && size > maxBatchBytes {
			t.Fatalf("batch %d has %d bytes without the last of its %d commands, want at most %d", number, size, count, maxBatchBytes)
		}
		if left := len(all) - next - count; left > 0 && len(b) < maxBatchBytes/2 {
			t.Fatalf("batch %d ends after %d bytes with %d commands still waiting, want at least %d bytes", number, len(b), left, maxBatchBytes/2)
		}

		proposer, gotNumber, commands := decodeBatch(b)
		got := 0
		for i, c := range commands {
			if i != got || !bytes.Equal(c, all[next+i].Command) {
				t.Fatalf("command %d of batch %d differs", i, number)
			}
			got++
		}
		if proposer != 7 || gotNumber != number || got != count {
			t.Errorf("batch %d of member %d has %d commands, want %d", gotNumber, proposer, got, count)
		}
		next += count
	}
}

// Timeouts and the leader's tick interval must scale with the round-trip time. The request timeout is capped.
func TestTimesGrowWithRoundTrip(t *testing.T) {
	for _, c := range []struct{ roundTrip, patience, repeat, interval time.Duration }{
		{0, minRequestTimeout, electionTimeout, tick},
		{300 * time.Millisecond, minRequestTimeout, 900 * time.Millisecond, tick},
		{400 * time.Millisecond, 2400 * time.Millisecond, 1200 * time.Millisecond, tick},
		{800 * time.Millisecond, 4800 * time.Millisecond, 2400 * time.Millisecond, 100 * time.Millisecond},
		{time.Minute, maxRequestTimeout, 3 * time.Minute, 7500 * time.Millisecond},
	} {
		m := GroupMember{id: 1, roundTrip: c.roundTrip, membership: membership{leader: 1}}
		p, r, i := m.requestTimeout(), m.resendDelay(), m.tickInterval()
		if p != c.patience || r != c.repeat || i != c.interval {
			t.Errorf("with a round trip of %v, a member waits for %v, %v and %v, want %+v", c.roundTrip, p, r, i, c)
		}
		if m.leader = 2; m.tickInterval() != tick {
			t.Errorf("a follower ticks each %v", m.tickInterval())
		}
	}
}

// A request must fail immediately unless the group might soon be able to answer it. Whether it fails immediately or
// times out, the error must say why.
func TestLimitOfRequests(t *testing.T) {
	now := time.Unix(1e9, 0)
	three, lost := configuration{voters: []ID{1, 2, 3}}, now.Add(-newLeaderTimeout-1)
	alone := membership{milestones: milestones{isEstablished: true}, conf: configuration{voters: []ID{1}}}
	for name, c := range map[string]struct {
		m      GroupMember
		limit  time.Duration
		reason error
	}{
		"alone":                           {GroupMember{}, 0, ErrTooFew},
		"before bootstrap":                {GroupMember{peers: []Peer{{ID: 2}}}, minRequestTimeout, ErrTooFew},
		"a single voter":                  {GroupMember{membership: alone}, 0, ErrTooFew},
		"with a leader":                   {GroupMember{membership: membership{milestones: milestones{isEstablished: true}, conf: three, leader: 2, leaderlessSince: lost}}, minRequestTimeout, ErrNoLeader},
		"a moment without a leader":       {GroupMember{membership: membership{milestones: milestones{isEstablished: true}, conf: three, leaderlessSince: lost.Add(1)}}, minRequestTimeout, ErrNoLeader},
		"long without a leader":           {GroupMember{membership: membership{milestones: milestones{isEstablished: true}, conf: three, leaderlessSince: lost}}, 0, ErrNoLeader},
		"beside an older group":           {GroupMember{membership: membership{milestones: milestones{isEstablished: true}, conf: three, splitBrain: splitBrain{isSuperseded: true}}}, minRequestTimeout, ErrTwoLogs},
		"beside an older group, and used": {GroupMember{membership: membership{milestones: milestones{isEstablished: true, hasUserChange: true}, conf: three, splitBrain: splitBrain{isSuperseded: true}}}, 0, ErrTwoLogs},
	} {
		c.m.now = now
		if limit, reason := c.m.waitLimit(); limit != c.limit || !errors.Is(reason, c.reason) {
			t.Errorf("%s: a request may wait for %v, and then gets %v, want %v and %v", name, limit, reason, c.limit, c.reason)
		}
	}
}

// Each request must expire exactly at its deadline and be answered once. A write that was already sent must get ErrUnknown.
func TestRequestsExpireAtLimit(t *testing.T) {
	start := time.Unix(1e9, 0)
	const patience, limit = 5 * time.Second, 3 * time.Second
	reason := errors.New("reason")
	answers := make(map[string][]error)
	write := func(name string, since time.Duration) *Write {
		return &Write{since: start.Add(since), Answer: func(_ any, err error) { answers[name] = append(answers[name], err) }}
	}
	read := func(name string, since time.Duration) *Read {
		return &Read{since: start.Add(since), Answer: func(err error) { answers[name] = append(answers[name], err) }}
	}
	w := pendingWrites{
		inflight: []*batch{{seq: 1}, {seq: 2, writes: []*Write{write("sent 0", 0), write("sent 1", time.Second)}}, {seq: 3, writes: []*Write{write("sent 2", 2*time.Second)}}},
		waiting:  []*Write{write("waiting 2", 2*time.Second), write("waiting 3", 3*time.Second)},
	}
	r := pendingReads{
		inflight: []*readIndexRequest{{reads: []*Read{read("asked 0", 0), read("asked 1", time.Second)}}, {reads: []*Read{read("asked 2", 2*time.Second)}}},
		waiting:  []*Read{read("read 2", 2*time.Second), read("read 3", 3*time.Second)},
	}
	expiry := map[string]time.Duration{
		"sent 0": patience, "sent 1": patience + time.Second, "sent 2": patience + 2*time.Second, "waiting 2": limit + 2*time.Second, "waiting 3": limit + 3*time.Second,
		"asked 0": limit, "asked 1": limit + time.Second, "asked 2": limit + 2*time.Second, "read 2": limit + 2*time.Second, "read 3": limit + 3*time.Second,
	}
	for second := range 10 * time.Second / time.Second {
		for _, now := range []time.Duration{second*time.Second - 1, second * time.Second} {
			w.expire(start.Add(now), patience, limit, reason)
			r.expire(start.Add(now), limit, reason)
			for name, at := range expiry {
				want := reason
				if name[:4] == "sent" {
					want = ErrUnknown
				}
				if got := answers[name]; (len(got) == 1) != (now >= at) || len(got) > 1 || len(got) == 1 && !errors.Is(got[0], want) {
					t.Errorf("after %v, the request %q has the answers %v", now, name, got)
				}
			}
		}
	}
	if len(w.inflight) != 1 || w.inflight[0].seq != 1 || len(w.waiting)+len(r.inflight)+len(r.waiting) > 0 {
		t.Errorf("there remain %d batches, %d writes and %d reads", len(w.inflight), len(w.waiting), len(r.inflight)+len(r.waiting))
	}
}

// Only the process with the lowest ID may bootstrap, and only if it sees enough peers and no existing group. Processes
// that are leaving don't count.
func TestWhoBootstrapsGroup(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		peers  []Peer
		calm   time.Duration
		change func(m *GroupMember)
		want   bool
	}{
		"alone":                   {nil, time.Hour, nil, false},
		"three":                   {[]Peer{{ID: 6}, {ID: 7}}, 0, nil, true},
		"three, not the first":    {[]Peer{{ID: 4}, {ID: 7}}, 0, nil, false},
		"three, the last":         {[]Peer{{ID: 7}, {ID: 4}}, 0, nil, false},
		"two, at once":            {[]Peer{{ID: 6}}, pairDelay - 1, nil, false},
		"two, later":              {[]Peer{{ID: 6}}, pairDelay, nil, true},
		"a group":                 {[]Peer{{ID: 6}, {ID: 7, Group: 6}}, time.Hour, nil, false},
		"one of three leaves":     {[]Peer{{ID: 6}, {ID: 7, IsLeaving: true}}, 0, nil, false},
		"the first leaves":        {[]Peer{{ID: 4, IsLeaving: true}, {ID: 6}, {ID: 7}}, 0, nil, true},
		"this process leaves":     {[]Peer{{ID: 6}, {ID: 7}}, 0, func(m *GroupMember) { m.isLeaving = true }, false},
		"this process is a voter": {[]Peer{{ID: 6}, {ID: 7}}, 0, func(m *GroupMember) { m.group = 5 }, false},
	} {
		m := GroupMember{id: 5, now: now, peers: c.peers, lastPeerChange: now.Add(-c.calm)}
		if c.change != nil {
			c.change(&m)
		}
		if got := m.shouldBootstrap(); got != c.want {
			t.Errorf("%s: shouldBootstrap() = %v, want %v", name, got, c.want)
		}
	}
}

// Once a group has had two voters, it may hold writes, so a member must stay unless the group dissolves or too many
// voters leave. A member with an empty log must also leave if another group outranks its own.
//
// Before the group has had two voters, a member must leave if the first leader dies, or if it meets a group that is
// older or in use.
func TestWhoLeavesGroup(t *testing.T) {
	now := time.Unix(1e9, 0)
	long := now.Add(-orphanDelay - 1)
	three := configuration{voters: []ID{1, 2, 3}}
	for name, c := range map[string]struct {
		in       membership
		peers    []Peer
		isLeaver bool
	}{
		"no group":                      {membership{}, []Peer{{Group: 1}}, false},
		"a new group":                   {membership{group: 5, leaderlessSince: long.Add(1)}, []Peer{{Group: 5}, {}}, false},
		"a dead first leader":           {membership{group: 5, leaderlessSince: long}, nil, true},
		"a live first leader":           {membership{group: 5, leaderlessSince: long, leader: 5}, nil, false},
		"an older group":                {membership{group: 5, leader: 5}, []Peer{{Group: 5}, {Group: 4}}, true},
		"a younger group":               {membership{group: 5, leader: 5}, []Peer{{Group: 6}}, false},
		"a younger group with a lot":    {membership{group: 5, leader: 5}, []Peer{{Group: 6, HasServed: true}}, true},
		"a lot, and an older group":     {membership{group: 5, milestones: milestones{isEstablished: true}, conf: three}, []Peer{{Group: 4, HasServed: true}}, false},
		"a lot, and no leader":          {membership{group: 5, milestones: milestones{isEstablished: true}, conf: three, leaderlessSince: long}, nil, false},
		"a group that has ended":        {membership{group: 5, milestones: milestones{isEstablished: true}, conf: three, splitBrain: splitBrain{isDissolved: true}}, nil, true},
		"superseded, with an empty log": {membership{group: 5, milestones: milestones{isEstablished: true}, splitBrain: splitBrain{isSuperseded: true}}, nil, true},
		"superseded, with a log":        {membership{group: 5, milestones: milestones{isEstablished: true}, splitBrain: splitBrain{isSuperseded: true}, applied: 1}, nil, false},
		"superseded, with a new entry":  {membership{group: 5, milestones: milestones{isEstablished: true}, splitBrain: splitBrain{isSuperseded: true}, unapplied: []*raftpb.Entry{{}}}, nil, false},
		"one of three voters left":      {membership{group: 5, milestones: milestones{isEstablished: true}, conf: three}, []Peer{{Former: 2}, {Former: 9}}, false},
		"two of three voters left":      {membership{group: 5, milestones: milestones{isEstablished: true}, conf: three}, []Peer{{Former: 2}, {Former: 3}}, true},
		"one of two voters left":        {membership{group: 5, milestones: milestones{isEstablished: true}, conf: configuration{voters: []ID{1, 2}}}, []Peer{{Former: 2}}, true},
		"no voter left a group alone":   {membership{group: 5, milestones: milestones{isEstablished: true}, conf: configuration{voters: []ID{1}}}, []Peer{{Former: 2}}, false},
	} {
		m := GroupMember{id: 1, now: now, membership: c.in}
		m.setPeers(c.peers)
		if got := m.shouldLeaveGroup(); got != c.isLeaver {
			t.Errorf("%s: the member leaves its group: %v", name, got)
		}
	}
}

// A voter that leaves its group takes a new ID and reports the old one in Peer.Former. The remaining members must
// remember that it left, even if it changes ID again and overwrites that field.
func TestVoterLeavesTwice(t *testing.T) {
	m := GroupMember{id: 1, membership: membership{group: 5, milestones: milestones{isEstablished: true}, conf: configuration{voters: []ID{1, 2, 3}}}}
	m.setPeers([]Peer{{ID: 7, Former: 2}, {ID: 3}})
	m.setPeers([]Peer{{ID: 8, Former: 7}, {ID: 9, Former: 3}})
	if !m.shouldLeaveGroup() {
		t.Error("the member stays in a group that both other voters have left")
	}
}

// A voter that leaves its group reports its former ID so that the others can tell that it has gone. It must keep reporting
// that ID if it joins and leaves a second group without storing any entries, since it was never a voter there.
func TestFormerIDOutlivesEmptyLogs(t *testing.T) {
	m := New(Config{Rand: rand.New(rand.NewPCG(1, 2))}, time.Unix(1e9, 0))
	voter := m.id
	m.applied = 1
	m.leaveGroup()
	m.leaveGroup()
	if got := m.Self().Former; got != voter {
		t.Errorf("the process reports the former ID %x, want %x", got, voter)
	}
}

// To avoid split votes, exactly one candidate must have priority at a time, whatever order the candidates are seen in.
// The lowest ID goes first, and every other member must eventually get a turn.
func TestEachMemberGetsTurn(t *testing.T) {
	start := time.Unix(1e9, 0)
	ids := []ID{1<<60 | 5, 1<<60 | 1<<40, 1<<60 | 1<<41, 3 << 60, 1 << 61}
	first := slices.Min(ids)
	wins := make(map[ID]int)
	for turn := range 60 {
		var leader ID
		for order := range 5 {
			now := start.Add(time.Duration(turn) * electionTimeout)
			m := GroupMember{now: now, membership: membership{leaderlessSince: start}}
			for i := range ids {
				m.claimPriority(ids[(i*(order%4+1)+order)%5])
			}
			var winners []ID
			for _, id := range ids {
				if m.claimPriority(id) {
					winners = append(winners, id)
				}
			}
			if len(winners) != 1 {
				t.Fatalf("turn %d, claim order %d: members %x have priority, want exactly one", turn, order, winners)
			}
			if order > 0 && winners[0] != leader {
				t.Fatalf("turn %d, claim order %d: member %x has priority, want %x as in the previous order", turn, order, winners[0], leader)
			}
			if turn == 0 && winners[0] != first {
				t.Fatalf("turn 0, claim order %d: member %x has priority, want the lowest ID, %x", order, winners[0], first)
			}
			leader = winners[0]
		}
		wins[leader]++
	}
	if len(wins) != len(ids) {
		t.Errorf("in 60 turns, only %x go first", wins)
	}
}

// A member must encode one snapshot at a time, in the background, and reuse it until the log is compacted past it. The
// snapshot must hold the state as of the request, even if writes are applied before it is encoded.
func TestSnapshotIsEncodedOnce(t *testing.T) {
	w := newWorld(t, 1)
	w.startGroup(3)
	p := w.leader()
	p.maxEntries = 40
	var background []func()
	p.Background = func(f func()) { background = append(background, f) }
	for round := range 5 {
		for i := range 60 {
			w.enter(p, strconv.Itoa((round+i)%(testSpaces-1)))
		}
		index, state, finished := p.applied, p.state.list(), len(p.lastAppliedBatch)
		p.storage.isApplyingConfChange = true
		if s, err := p.storage.Snapshot(); s != nil || err == nil || len(background) > 0 {
			t.Errorf("round %d: during a change of the roster, the member encodes a snapshot", round)
		}
		p.storage.isApplyingConfChange = false
		for range 3 {
			if s, err := p.storage.Snapshot(); s != nil || err == nil || len(background) != 1 {
				t.Fatalf("round %d: before the encoding, there is the snapshot %v, and %d are being encoded", round, s.GetMetadata(), len(background))
			}
		}
		w.enter(p, fmt.Sprint("late ", round))
		w.step(p, Input{Writes: []*Write{{Command: fmt.Append(nil, "-late ", round), Answer: func(any, error) {}}}})
		background[0]()
		background = nil
		for range 3 {
			s, err := p.storage.Snapshot()
			if err != nil || s.GetMetadata().GetIndex() != index || len(background) > 0 {
				t.Fatalf("round %d: the member has the snapshot %v, %v, want that of entry %d", round, s.GetMetadata(), err, index)
			}
			copied := newTestState()
			other := New(Config{Machine: copied, Rand: w.rng, Log: p.Log}, w.now)
			other.joinGroup(p.group)
			if other.restore(s); copied.list() != state || other.applied != index || len(other.lastAppliedBatch) != finished || !slices.Equal(other.conf.voters, p.conf.voters) {
				t.Errorf("round %d: the snapshot has the state %q at entry %d, want %q", round, copied.list(), other.applied, state)
			}
		}
		w.run(time.Second)
	}
}

// Status.Heard must stay fresh while a follower hears the leader, go stale while it is isolated, and recover afterwards.
func TestSilence(t *testing.T) {
	w := newWorld(t, 1)
	w.startGroup(3)
	w.run(time.Second)
	for round := range 6 {
		leader := w.leader()
		p := w.procs[leader.number%3]
		for _, o := range w.procs {
			if s := w.now.Sub(o.status().Heard); o != leader && s > 2*heartbeatTicks*tick {
				t.Errorf("round %d: member %d has heard nothing for %v", round, o.number, s)
			}
		}
		w.isolate(p, 3*time.Second, true, true)
		w.run(2 * time.Second)
		if s := w.now.Sub(p.status().Heard); s < 2*time.Second-2*heartbeatTicks*tick || p.leader != 0 {
			t.Errorf("round %d: the isolated member has heard nothing for %v, and has the leader %x", round, s, p.leader)
		}
		w.runUntil(10*time.Second, "a leader of all", func() bool {
			return !slices.ContainsFunc(w.procs, func(o *proc) bool { return o.leader == 0 || o.leader != w.procs[0].leader })
		})
		w.run(time.Second)
	}
}
