package replicate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/lot/wire/wireconnect"
	"parking/node/core/replica"
	"parking/node/event"
)

// A pullHandler serves one caller's pulls from a replicator.
type pullHandler struct {
	wireconnect.UnimplementedPeerHandler
	replicator *Replicator
	caller     string
}

func (c pullHandler) Pull(_ context.Context, req *wire.PullRequest, stream wireconnect.PeerPullServerStream) error {
	return c.replicator.Answer(c.caller, req, stream.Send)
}

// An eventLog records several replicators' events as strings, omitting times and exact sizes.
type eventLog struct {
	mu  sync.Mutex
	all []string
}

func (l *eventLog) add(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, fmt.Sprintf(format, args...))
}

func (l *eventLog) drain() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.all
	l.all = nil
	return all
}

func (l *eventLog) listen(node string, bus *event.Bus) {
	sized := func(bytes int) string {
		if bytes > 0 {
			return "some bytes"
		}
		return "no bytes"
	}
	bus.Sent.Attach(func(e event.Sent) {
		l.add("%s sent %d by %v, %d changes, %s", node, e.Deltas, e.Via, e.Changes, sized(e.Bytes))
	})
	bus.Merged.Attach(func(e event.Merged) {
		l.add("%s merged by %v: %d new, %d known, %d forged, %s", node, e.Via, e.New, e.Known, e.Forged, sized(e.Bytes))
	})
	bus.Pulled.Attach(func(e event.Pulled) { l.add("%s pulled: %v", node, e.Outcome) })
	bus.Rejected.Attach(func(e event.Rejected) { l.add("%s rejected: %v", node, e.Why) })
	bus.Applied.Attach(func(e event.Applied) { l.add("%s applied %d by %v", node, len(e.Changes), e.Via) })
}

// A replicator must report each delta that it merges, whether it arrives by gossip, push or pull, and each push that it
// rejects. A Merged event must count the new, known and forged changes.
func TestDeltasAreAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var events eventLog
		replica := func(name string, log int) *Replicator {
			bus := new(event.Bus)
			events.listen(name, bus)
			s := replica.New(lot.Host{Node: name, Incarnation: 1}, log, time.Now, bus)
			return New(Config{Self: name, Interval: time.Second, Rand: rand.New(rand.NewPCG(1, 2)), Log: slog.New(slog.DiscardHandler)}, s, bus, &fakePeers{})
		}
		larry, moe := replica("larry", 64), replica("moe", 64)
		client := newTestClient(serveInMemory(pullHandler{replicator: larry, caller: "moe"}), "larry")
		enter := func(plates ...lot.Plate) []crdt.Mutation {
			return larry.store.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
				for _, p := range plates {
					ms = append(ms, d.Enter(time.Now(), p, 1))
				}
				return ms
			})
		}
		pull := func() {
			t.Helper()
			if err := moe.PullWith(t.Context(), client, "larry"); err != nil {
				t.Fatal(err)
			}
		}
		wantEvents := func(what string, want ...string) {
			t.Helper()
			synctest.Wait()
			got := events.drain()
			slices.Sort(got) // the replicators' goroutines emit in no fixed order
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("%s:\ngot  %q\nwant %q", what, got, want)
			}
		}
		larry.Open()
		before := enter("before")
		if _, err := moe.receiveEvent(crdt.Encode(before)); err != nil {
			t.Fatal(err)
		}
		wantEvents("gossiped", "larry applied 1 by own", "moe applied 1 by gossip", "moe merged by gossip: 1 new, 0 known, 0 forged, some bytes")
		moe.Open()
		for i := range 200 { // overflow larry's log, so that moe needs a full state
			enter(lot.Plate(fmt.Sprint(i)))
		}
		events.drain()
		pull()
		wantEvents("a full state", "larry sent 1 by state, 0 changes, some bytes", "moe applied 0 by state",
			"moe merged by state: 1 new, 0 known, 0 forged, some bytes", "moe pulled: state")
		pull()
		wantEvents("nothing", "moe pulled: same")
		two := enter("one", "two")
		pull()
		wantEvents("news", "larry applied 2 by own", "larry sent 1 by pull, 2 changes, some bytes", "moe applied 2 by pull", "moe merged by pull: 2 new, 0 known, 0 forged, some bytes", "moe pulled: news")

		if _, err := moe.receiveEvent(crdt.Encode(two)); err != nil {
			t.Fatal(err)
		}
		wantEvents("gossiped, too", "moe merged by gossip: 0 new, 2 known, 0 forged, some bytes")
		three := enter("three")
		if _, err := moe.receiveEvent(crdt.Encode(two, three)); err != nil {
			t.Fatal(err)
		}
		wantEvents("gossiped, in part", "larry applied 1 by own", "moe applied 1 by gossip", "moe merged by gossip: 1 new, 2 known, 0 forged, some bytes")

		forger := crdt.New(crdt.NewReplica("moe", 1), 4)
		forged := forger.Enter(time.Now(), "FORGED", 1)
		if err := moe.Receive(t.Context(), "larry", &wire.PushRequest{Delta: crdt.Encode([]crdt.Mutation{forged})}); err == nil {
			t.Error("a forged change was taken")
		}
		wantEvents("forged", "moe merged by fanout: 0 new, 0 known, 1 forged, some bytes", "moe rejected: forged")
		if err := moe.Receive(t.Context(), "larry", &wire.PushRequest{Delta: []byte("\xff\xff")}); err == nil {
			t.Error("garbage was taken")
		}
		wantEvents("garbage", "moe rejected: malformed")
	})
}

func TestReasonsForRejections(t *testing.T) {
	for want, err := range map[event.Reason]error{
		event.Malformed: crdt.ErrMalformed, event.Forged: crdt.ErrForged, event.Newer: crdt.ErrNewer,
	} {
		if got := reasonOf("event", fmt.Errorf("from larry: %w", err)); got != want {
			t.Errorf("%v is %v, want %v", err, got, want)
		}
	}
	if got := reasonOf("connection", errors.New("tls: bad certificate")); got != event.Stranger {
		t.Errorf("a connection that was refused is %v", got)
	}
}
