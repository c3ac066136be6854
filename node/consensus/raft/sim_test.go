package raft

import (
	"cmp"
	"container/heap"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"parking/node/testkit"
)

// A world simulates processes and their network in virtual time. It runs on one goroutine, so a seed fully determines a run.
type world struct {
	t        *testing.T
	rng      *rand.Rand
	now      time.Time
	events   events
	count    int
	procs    []*proc // including dead ones
	network  network
	known    map[[2]int]time.Time // when each process discovers each peer
	slow     time.Duration        // upper bound on how long a process takes to discover a peer
	history  []operation
	trace    []string
	hasDisks bool          // whether new processes get a disk
	syncTime time.Duration // each fsync takes between half and all of this time
	onStop   func(*proc)   // called when a member stops with an error; if nil, the test fails
}

type proc struct {
	*GroupMember
	number   int
	state    *testState
	disk     *testDisk // nil if diskless
	isDead   bool
	isEnding bool // the process has been asked to leave
	pauses   int  // number of overlapping pauses in effect
	pausedAt time.Time
	resumed  time.Time // when the last pause ended
	missed   []Input   // inputs queued during a pause
	wakeAt   time.Time
	peers    string // the peer list it was last given, kept as text to detect changes
}

type event struct {
	at    time.Time
	order int
	run   func()
}

type events []event

func (e events) Len() int { return len(e) }
func (e events) Less(i, j int) bool {
	return cmp.Or(e[i].at.Compare(e[j].at), e[i].order-e[j].order) < 0
}
func (e events) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *events) Push(x any)   { *e = append(*e, x.(event)) }
func (e *events) Pop() any {
	old := *e
	last := old[len(old)-1]
	*e = old[:len(old)-1]
	return last
}

func newWorld(t *testing.T, seed uint64) *world {
	if testkit.Race {
		t.Skip("a world runs on one goroutine, so the race detector can only slow it down")
	}
	cryptotest.SetGlobalRandom(t, seed) // go.etcd.io/raft draws its election timeouts from crypto/rand
	return &world{t: t, rng: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(1e9, 0), network: network{delay: time.Millisecond, cut: make(map[[2]int]int)}, known: make(map[[2]int]time.Time)}
}

func (w *world) after(d time.Duration, f func()) {
	w.count++
	heap.Push(&w.events, event{w.now.Add(d), w.count, f})
}

func (w *world) run(d time.Duration) {
	for end := w.now.Add(d); ; {
		if len(w.events) == 0 || w.events[0].at.After(end) {
			w.now = end
			return
		}
		e := heap.Pop(&w.events).(event)
		w.now = e.at
		e.run()
	}
}

// runUntil advances the simulation until f returns true, and fails the test if that takes longer than limit.
func (w *world) runUntil(limit time.Duration, what string, f func() bool) {
	w.t.Helper()
	for end := w.now.Add(limit); !f(); {
		if w.now.After(end) {
			w.fail("after %v: not %s", limit, what)
		}
		w.run(10 * time.Millisecond)
	}
}

func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	for _, p := range w.living() {
		w.trace = append(w.trace, p.String())
	}
	tail := strings.Join(w.trace[max(0, len(w.trace)-60):], "\n")
	w.t.Fatalf("%s\nend of the simulation's trace, followed by the state of each live process:\n%s", fmt.Sprintf(format, args...), tail)
}

func (w *world) logf(format string, args ...any) {
	w.trace = append(w.trace, w.now.Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

func (p *proc) String() string {
	return fmt.Sprintf("%d: %x group %x served %v leader %x term %d applied %d voters %x learners %x joint %v peers %s", p.number, p.id, p.group, p.milestones.isEstablished, p.leader, p.term, p.applied, p.conf.voters, p.conf.learners, p.conf.isJoint(), p.peers)
}

// setTime is a slog ReplaceAttr hook that stamps records with the virtual time.
func (w *world) setTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		a.Value = slog.StringValue(w.now.Format("04:05.000"))
	}
	return a
}

func (w *world) living() (all []*proc) {
	for _, p := range w.procs {
		if !p.isDead {
			all = append(all, p)
		}
	}
	return all
}

func (w *world) start() *proc {
	if w.hasDisks {
		return w.startWith(w.newDisk())
	}
	return w.startWith(nil)
}

// startWith starts a process that recovers from disk, or a diskless one if disk is nil.
func (w *world) startWith(disk *testDisk) *proc {
	state := newTestState()
	p := &proc{state: state, disk: disk, number: len(w.procs) + 1}
	level := slog.LevelError
	if os.Getenv("RAFT_DEBUG") != "" {
		level = slog.LevelDebug
	}
	p.GroupMember = New(Config{
		Machine: state, Rand: rand.New(rand.NewPCG(w.rng.Uint64(), 2)),
		Log: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level, ReplaceAttr: w.setTime})), Background: func(f func()) { w.after(time.Millisecond, f) },
	}, w.now)
	if w.rng.IntN(2) == 0 {
		p.maxEntries = 40 // so that even a small lag requires a snapshot
	}
	if disk != nil {
		p.Disk = disk
		if err := p.Recover(disk.records); err != nil {
			w.fail("%d cannot recover: %v", p.number, err)
		}
		disk.synced, disk.syncing = len(disk.records), 0
	}
	w.procs = append(w.procs, p)
	w.logf("%d starts", p.number)
	w.after(0, func() { w.watchPeers(p) })
	return p
}

func (w *world) startGroup(count int) {
	w.t.Helper()
	for range count {
		w.start()
	}
	w.runUntil(15*time.Second, "one group of all", w.isOneGroup)
}

// watchPeers stands in for gossip, keeping p informed of the peers it can see.
func (w *world) watchPeers(p *proc) {
	if p.isDead {
		return
	}
	peers := []Peer{}
	for _, o := range w.living() {
		if o != p && !w.isCut(o, p) && !w.seemsDead(o) && w.knows(p, o) {
			peers = append(peers, o.Self())
		}
	}
	if s := fmt.Sprint(peers); s != p.peers {
		p.peers = s
		w.step(p, Input{Peers: peers, RoundTrip: 2 * w.network.delay})
	}
	w.after(time.Duration(20+w.rng.IntN(20))*time.Millisecond, func() { w.watchPeers(p) })
}

// seemsDead reports whether p has been paused long enough for its peers to declare it failed.
func (w *world) seemsDead(p *proc) bool { return p.pauses > 0 && w.now.Sub(p.pausedAt) > time.Second }

// knows reports whether p has discovered o yet. The first call for a pair starts the discovery delay.
func (w *world) knows(p, o *proc) bool {
	pair := [2]int{p.number, o.number}
	if w.known[pair].IsZero() {
		w.known[pair] = w.now
		if w.slow > 0 {
			w.known[pair] = w.now.Add(time.Duration(w.rng.Int64N(int64(w.slow))))
		}
	}
	return !w.now.Before(w.known[pair])
}

// step passes an input to p, then sends the resulting messages, starts its disk writes and schedules its next wakeup.
func (w *world) step(p *proc, in Input) {
	if p.isDead {
		return
	}
	if p.pauses > 0 {
		p.missed = append(p.missed, in)
		return
	}
	applied := p.applied
	out, wake := p.Step(w.now, in)
	if p.applied != applied && p.node != nil && p.Err() == nil {
		w.checkTail(p)
	}
	for _, f := range out {
		if m := f.Summary(); m.Type == "MsgApp" && p.leader == p.id && m.Commit > p.status().Commit {
			w.fail("%d announces commit %d, but its status shows %d", p.number, m.Commit, p.status().Commit)
		}
		w.send(p, f)
	}
	w.write(p)
	if p.Err() != nil && w.onStop == nil {
		w.fail("%d has stopped: %v", p.number, p.Err())
	} else if p.Err() != nil {
		w.onStop(p)
	}
	if !wake.Equal(p.wakeAt) {
		p.wakeAt = wake
		w.after(wake.Sub(w.now), func() {
			if p.wakeAt.Equal(w.now) {
				w.step(p, Input{})
			}
		})
	}
}

// checkTail checks that the latest log entries in p's status match those in its Raft storage.
func (w *world) checkTail(p *proc) {
	tail := p.status().Tail()
	first, _ := p.storage.FirstIndex()
	last, _ := p.storage.LastIndex()
	if uint64(len(tail)) < min(tailLength, last+1-first) {
		w.fail("the log of %d has the entries %d to %d, but its tail has only %d", p.number, first, last, len(tail))
	}
	for i, b := range tail {
		if term, err := p.storage.Term(b.Index); b.Index+uint64(len(tail)-1-i) != last || err == nil && term != b.Term {
			w.fail("the tail of %d has entry %d of term %d; the log has term %d there, and ends at %d", p.number, b.Index, b.Term, term, last)
		}
	}
}

func (w *world) leader() *proc {
	return w.procs[slices.IndexFunc(w.procs, func(p *proc) bool { return !p.isDead && p.id == p.leader })]
}

// votersOf returns how many voters a group of count processes should have.
func votersOf(count int) int {
	if count >= manyVoters {
		return manyVoters
	}
	return min(count, fewVoters)
}

// isOneGroup reports whether all live processes are in one group, with a leader and the right number of voters.
func (w *world) isOneGroup() bool {
	all := w.living()
	return !slices.ContainsFunc(all, func(p *proc) bool {
		return p.group != all[0].group || p.leader == 0 || p.conf.isJoint() || len(p.conf.voters) != votersOf(len(all)) ||
			len(p.conf.voters)+len(p.conf.learners) != len(all)
	})
}

func (w *world) isConverged() bool {
	all := w.living()
	return !slices.ContainsFunc(all, func(p *proc) bool { return p.applied != all[0].applied || p.state.list() != all[0].state.list() })
}
