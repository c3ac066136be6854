package replicate

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/testkit"
)

// Mutations made while a push is in flight must be coalesced into the next one, whether the peer is slow or fast. A slow
// peer must not hold up the others.
func TestSendersGatherMutations(t *testing.T) {
	withPeers(t, 2, func(d *testReplicator) {
		d.peers.all["peer-01"].set(100*time.Millisecond, nil)
		for range 10 {
			d.write(3)
			time.Sleep(200 * time.Microsecond)
		}
		time.Sleep(10 * time.Millisecond)

		d.wantPushes("after 12 ms", "peer-01", 3)
		total, pushes := 0, d.peers.all["peer-00"].pushed(d.t)
		for _, n := range pushes {
			total += n
		}
		if total != 30 || len(pushes) < 2 || len(pushes) > 4 {
			d.t.Errorf("while the slow peer's first push was in flight, the fast peer got %v, want all 30 mutations in 2 to 4 pushes", pushes)
		}

		time.Sleep(time.Second)

		d.wantPushes("after a second", "peer-01", 3, 27)
		if n := d.gossip.broadcast.Load(); n > 0 {
			d.t.Errorf("%d events were broadcast too", n)
		}
	})
}

// If a peer's backlog overflows or a push fails, the sender must tell the peer to pull. Otherwise the peer would get
// later mutations while missing earlier ones.
func TestSendersMakeNodesPullAfterALoss(t *testing.T) {
	withPeers(t, 1, func(d *testReplicator) {
		only := d.peers.all["peer-00"]
		only.set(time.Second, nil)
		d.write(1)
		synctest.Wait() // until the sender has taken the first batch
		for range 10 {
			d.write(batchSize)
		}
		time.Sleep(10 * time.Second)
		d.wantPushes("too many", "peer-00", 1, batchSize, batchSize, batchSize, batchSize, -1)
		only.set(time.Millisecond, errors.New("no"))
		d.write(2)
		time.Sleep(time.Second)
		only.set(time.Millisecond, nil)
		d.write(3)
		time.Sleep(time.Second)
		d.write(4)
		time.Sleep(time.Second)
		// A push that fails on a reused stream is retried once on a new one, so the push of two mutations appears twice.
		d.wantPushes("after a failure", "peer-00", 1, batchSize, batchSize, batchSize, batchSize, -1, 2, 2, -1, 4)
	})
}

// A gapFinder is a fake peer that fails the test if a push skips a sequence number. While isLossy is set, it randomly
// loses pushes and acknowledgements.
type gapFinder struct {
	t       *testing.T
	random  *rand.Rand
	isLossy bool
	has     uint64 // highest sequence number that it has received or been told to pull
	pulls   int    // number of pushes that told it to pull
}

func (g *gapFinder) handle(m *wire.PushRequest) error {
	isLost := g.isLossy && g.random.IntN(3) == 0
	if isLost && g.random.IntN(2) == 0 {
		return errors.New("the message was lost")
	}
	ms, err := crdt.Decode(m.GetDelta())
	if err != nil {
		g.t.Error(err)
	}
	for _, m := range ms {
		if m.Dot.Seq > g.has+1 {
			g.t.Errorf("a node has %d mutations, and gets number %d", g.has, m.Dot.Seq)
		}
		g.has = max(g.has, m.Dot.Seq)
	}
	if rows := m.GetVersion().GetRows(); len(rows) > 0 {
		g.has = rows[0].GetMax()
		g.pulls++
	}
	if isLost {
		return errors.New("the answer was lost")
	}
	return nil
}

// Even if pushes or acknowledgements are lost or writes are very large, the sender must not push a mutation until the
// peer has received the earlier ones or been told to pull them. No mutation may be left out in the end. To reproduce a
// run, set PARKING_TEST_SEED to the printed seed.
func TestPushesLeaveNoGap(t *testing.T) {
	seed := testkit.Seed(t)
	withPeers(t, 2, func(d *testReplicator) {
		var nodes []*gapFinder
		for i, name := range d.peers.Names() {
			g := &gapFinder{t: d.t, random: rand.New(rand.NewPCG(seed, uint64(i))), isLossy: true}
			nodes, d.peers.all[name].handle = append(nodes, g), g.handle
		}
		random := rand.New(rand.NewPCG(seed, 2))
		for step := range 200 {
			size := 1 + random.IntN(3)
			if step%40 == 0 {
				size = batchSize - 1 + random.IntN(3)
			}
			d.write(size)
			time.Sleep(time.Duration(random.IntN(60)) * time.Millisecond)
		}
		synctest.Sleep(time.Second)
		for _, g := range nodes {
			g.isLossy = false
		}
		d.write(1)
		synctest.Sleep(time.Second)
		for i, g := range nodes {
			if made := d.store.OwnChanges(); g.has != made || g.pulls == 0 {
				d.t.Errorf("node %d has %d of %d mutations after %d pulls", i, g.has, made, g.pulls)
			}
		}
	})
}

func TestLargeClustersGossip(t *testing.T) {
	for _, others := range []int{maxFanout, maxFanout + 1} {
		withPeers(t, others, func(d *testReplicator) {
			d.write(1)
			time.Sleep(time.Second)
			events := d.gossip.broadcast.Load()
			if direct := events == 0; direct != (others <= maxFanout) || direct != (len(d.peers.all["peer-07"].pushed(d.t)) == 1) {
				d.t.Errorf("%d others: %d events", others, events)
			}
		})
	}
}

// Confirm must wait until the requested number of peers have acknowledged the write. An acknowledgement of an earlier
// push doesn't count.
func TestConfirm(t *testing.T) {
	withPeers(t, 3, func(d *testReplicator) {
		d.peers.all["peer-00"].set(10*time.Millisecond, nil)
		d.peers.all["peer-01"].set(50*time.Millisecond, nil)
		d.peers.all["peer-02"].set(time.Hour, nil)
		for _, c := range []struct {
			n, have     int
			least, most time.Duration // bounds on how long Confirm takes
		}{
			{1, 1, 10 * time.Millisecond, 20 * time.Millisecond}, {2, 2, 50 * time.Millisecond, 100 * time.Millisecond},
			{3, 2, 500 * time.Millisecond, 500 * time.Millisecond}, {9, 2, 500 * time.Millisecond, 500 * time.Millisecond},
		} {
			ctx, cancel := context.WithTimeout(d.t.Context(), 500*time.Millisecond)
			begin := time.Now()
			have := (pusher{d.Replicator}).Confirm(ctx, d.write(1), c.n)
			if took := time.Since(begin); have != c.have || took < c.least || took > c.most {
				d.t.Errorf("of %d nodes %d had it after %v, want %d after %v to %v", c.n, have, took, c.have, c.least, c.most)
			}
			cancel()
		}
		d.peers.all["peer-01"].set(time.Millisecond, errors.New("no"))
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(d.t.Context(), 100*time.Millisecond)
		defer cancel()
		if have := (pusher{d.Replicator}).Confirm(ctx, d.write(1), 2); have != 1 {
			d.t.Errorf("%d nodes had it, one of which said no", have)
		}
	})
}

// When the replicas are equal, anti-entropy must exchange only digests.
func TestPullsOfEqualReplicas(t *testing.T) {
	withPeers(t, 1, func(d *testReplicator) {
		only := d.peers.all["peer-00"]
		only.mu.Lock()
		only.digest = d.store.Digest()
		only.mu.Unlock()
		time.Sleep(time.Hour)
		only.mu.Lock()
		defer only.mu.Unlock()
		if only.digests < 50 || only.digests > 90 || only.pulls > 0 {
			d.t.Errorf("in an hour %d digests and %d pulls were requested", only.digests, only.pulls)
		}
	})
}

// A peer that confirms a write has caught up, so Pace must not block the writer on its account, even in a cluster that
// replicates by gossip.
func TestConfirmReportsThePosition(t *testing.T) {
	withPeers(t, 1, func(d *testReplicator) {
		d.cfg.Direct = false
		d.senders.recordProgress("peer-00", 0)
		if have := (pusher{d.Replicator}).Confirm(d.t.Context(), d.write(paceWindow+10), 1); have != 1 {
			d.t.Fatalf("%d nodes have it", have)
		}
		begin := time.Now()
		if d.Pace(d.t.Context()); time.Since(begin) > 0 {
			d.t.Errorf("paced for %v", time.Since(begin))
		}
	})
}

// Pace must block a writer while a lagging peer keeps reporting its progress, but stop waiting for a peer that has gone
// quiet or left.
func TestPace(t *testing.T) {
	withPeers(t, 2, func(d *testReplicator) {
		d.cfg.Direct = false
		for _, m := range d.peers.all {
			m.set(time.Hour, nil) // delay the acknowledgements, which would count as progress reports
		}
		paced := func() time.Duration {
			begin := time.Now()
			d.Pace(d.t.Context())
			return time.Since(begin)
		}
		if took := paced(); took != 0 {
			d.t.Errorf("before anything: %v", took)
		}
		d.write(paceWindow + 10)
		time.Sleep(5 * time.Second)
		d.senders.recordProgress("peer-00", 10)
		if took := paced(); took != 0 {
			d.t.Errorf("within the window: %v", took)
		}
		d.senders.recordProgress("peer-01", 9)
		time.AfterFunc(100*time.Millisecond, func() { d.senders.recordProgress("peer-01", 9) })
		time.AfterFunc(200*time.Millisecond, func() { d.senders.recordProgress("peer-01", 10) })
		if took := paced(); took != 200*time.Millisecond {
			d.t.Errorf("beyond it: %v", took)
		}
		d.write(1)
		d.senders.recordProgress("peer-01", 10)
		if took := paced(); took < maxReportAge || took > 2*maxReportAge {
			d.t.Errorf("for a node that says nothing any more: %v", took)
		}
		d.senders.recordProgress("peer-01", 10)
		ctx, cancel := context.WithTimeout(d.t.Context(), time.Millisecond)
		defer cancel()
		begin := time.Now()
		if d.Pace(ctx); time.Since(begin) != time.Millisecond {
			d.t.Errorf("of a command that is cancelled: %v", time.Since(begin))
		}
		d.peers.gone.Store("peer-01")
		if took := paced(); took != 0 {
			d.t.Errorf("for a node that is gone: %v", took)
		}
	})
}

// Until Open is called, a replicator must ignore gossiped changes. It must not pull either, whether periodically, on
// request or after a peer announces its version.
func TestNoPullsBeforeOpen(t *testing.T) {
	withPeers(t, 3, func(d *testReplicator) {
		d.opened.Store(false)
		theirs := crdt.New(crdt.NewReplica("peer-00", 1), crdt.DefaultLog)
		gossiped := crdt.Pack(1000, []crdt.Mutation{theirs.Enter(time.Now(), "P1", 1)})[0]
		pulls := func() (digests, pulls int) {
			for name, m := range d.peers.all {
				e, err := proto.Marshal(&wire.Announcement{Node: name})
				if err != nil {
					d.t.Fatal(err)
				}
				d.gossip.events <- append([]byte{versionEvent}, e...)
				d.RequestPull(name)
				defer func() {
					m.mu.Lock()
					defer m.mu.Unlock()
					digests, pulls = digests+m.digests, pulls+m.pulls
				}()
			}
			d.gossip.events <- gossiped
			time.Sleep(10 * time.Minute)
			return digests, pulls
		}
		if digests, pulls := pulls(); digests+pulls > 0 || d.store.Covers(theirs.Version()) {
			d.t.Errorf("%d digests and %d pulls were requested, heard: %v", digests, pulls, d.store.Covers(theirs.Version()))
		}
		d.Open()
		if digests, pulls := pulls(); digests < 5 || pulls < 3 || !d.store.Covers(theirs.Version()) {
			d.t.Errorf("with a state: %d digests and %d pulls were requested, heard: %v", digests, pulls, d.store.Covers(theirs.Version()))
		}
	})
}

// A sender must back off after a failed push, even if new mutations keep arriving.
func TestSendersPauseAfterAFailure(t *testing.T) {
	withPeers(t, 1, func(d *testReplicator) {
		only := d.peers.all["peer-00"]
		only.set(time.Microsecond, errors.New("no"))
		const lasts = 5 * time.Second
		for begin := time.Now(); time.Since(begin) < lasts; time.Sleep(time.Millisecond) {
			d.write(1)
		}
		tries, most := len(only.pushed(t)), int(lasts/pushBackoff)+1
		if tries < most/2 || tries > most {
			t.Errorf("%d tries in %v, want one for each %v", tries, lasts, pushBackoff)
		}
	})
}

// At most maxPulls on-demand pulls may run at once, and further requests must queue rather than be dropped. Queued
// requests for the same peer must coalesce into one pull, which fetches everything if any of them asked for that.
func TestPullsWaitForEachOther(t *testing.T) {
	withPeers(t, 12, func(d *testReplicator) {
		var mu sync.Mutex
		running, most, pulls := 0, 0, make(map[string][]bool) // for each peer, whether each pull was ownOnly
		for name, m := range d.peers.all {
			m.onPull = func(r *wire.PullRequest) {
				mu.Lock()
				pulls[name] = append(pulls[name], r.GetOwn())
				running++
				most = max(most, running)
				mu.Unlock()
				time.Sleep(time.Second)
				mu.Lock()
				running--
				mu.Unlock()
			}
		}
		for round := range 3 {
			for _, what := range []scope{ownOnly, everything, ownOnly} {
				for _, name := range d.peers.Names() {
					d.requestPull(name, what)
					synctest.Wait()
				}
			}
			time.Sleep(10 * time.Second)
			mu.Lock()
			if most != maxPulls || running != 0 || len(pulls) != 12 {
				d.t.Errorf("round %d: the replicator pulls from %d peers, %d at once at most, and %d pulls still run", round, len(pulls), most, running)
			}
			for name, own := range pulls {
				isFirst := name < "peer-04" // the first maxPulls requests start immediately, so those peers get a second pull
				if isFirst && !slices.Equal(own, []bool{true, false}) || !isFirst && !slices.Equal(own, []bool{false}) {
					d.t.Errorf("round %d: the pulls from %s ask only for its own mutations: %v", round, name, own)
				}
			}
			most = 0
			clear(pulls)
			mu.Unlock()
		}
	})
}

// Run must not return while a pull or push is still in flight.
func TestRunWaitsForItsWork(t *testing.T) {
	withPeers(t, 4, func(d *testReplicator) {
		var running atomic.Int32
		work := func() {
			running.Add(1)
			time.Sleep(time.Second)
			running.Add(-1)
		}
		for name, m := range d.peers.all {
			m.onPull = func(*wire.PullRequest) { work() }
			m.handle = func(*wire.PushRequest) error { work(); return nil }
			d.RequestPull(name)
		}
		d.write(1)
		time.Sleep(10 * time.Millisecond)
		if n := running.Load(); n != 8 {
			d.t.Errorf("%d pulls and pushes run, want 8", n)
		}
		d.stop()
		if n := running.Load(); n != 0 {
			d.t.Errorf("%d pulls and pushes still run after the end", n)
		}
		if d.write(1); running.Load() != 0 {
			d.t.Error("a push begins after the end")
		}
	})
}

// A failed pull must be retried at the next interval, not immediately.
func TestPullsPauseAfterAFailure(t *testing.T) {
	withPeers(t, 1, func(d *testReplicator) {
		only := d.peers.all["peer-00"]
		only.mu.Lock()
		// Make the digests differ, so that the replicator pulls. Pulls from a fakePeer always fail.
		only.digest[0]++
		only.mu.Unlock()
		time.Sleep(time.Hour)
		only.mu.Lock()
		defer only.mu.Unlock()
		if only.digests < 50 || only.digests > 90 || only.pulls != only.digests {
			t.Errorf("in an hour %d digests and %d pulls were requested, want one of each a minute", only.digests, only.pulls)
		}
	})
}
