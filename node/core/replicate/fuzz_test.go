package replicate

import (
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/replica"
	"parking/node/event"
)

// FuzzEvent feeds arbitrary bytes to a replicator as a gossip event. The replica must reject mutations forged in its
// own name, and an event that is rejected as a whole must leave the replica unchanged.
func FuzzEvent(f *testing.F) {
	self, other := crdt.NewReplica("moe", 1), crdt.NewReplica("larry", 2)
	theirs := crdt.New(other, crdt.DefaultLog)
	entry := theirs.Enter(time.Unix(1, 0), "ABC 123", 1)
	exit := theirs.Exit(time.Unix(2, 0), "ABC 123", 2)
	f.Add(crdt.Encode([]crdt.Mutation{entry, exit}))
	f.Add(crdt.Encode([]crdt.Mutation{exit}))
	own := crdt.New(self, crdt.DefaultLog)
	f.Add(crdt.Encode([]crdt.Mutation{own.Enter(time.Unix(1, 0), "FORGED", 1)}))
	for _, a := range []*wire.Announcement{
		{Node: "larry", Version: crdt.EncodeVersion(theirs.Version())}, {Node: "larry"}, {Node: "moe"}, {},
	} {
		b, err := proto.Marshal(a)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(append([]byte{versionEvent}, b...))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		s := replica.New(lot.Host{Node: "moe", Incarnation: 1}, crdt.DefaultLog, time.Now, new(event.Bus))
		r := New(Config{Self: self.Node(), Interval: time.Second, Rand: rand.New(rand.NewPCG(1, 2)), Log: slog.New(slog.DiscardHandler)}, s, new(event.Bus), &fakePeers{})
		r.isGapTimerSet.Store(true) // pretend that a check for missing mutations is pending, so that no timer starts
		before := s.Digest()
		_, err := r.receiveEvent(data)
		if v := s.Version(); v.Max(self) != 0 {
			t.Fatalf("moe believes that it made %d mutations", v.Max(self))
		}
		if len(data) > 0 && data[0]&3 == versionEvent && s.Digest() != before {
			t.Fatal("an announcement changed the replica")
		}
		if _, malformed := crdt.Decode(data); err != nil && !crdt.Joinable(malformed) && s.Digest() != before {
			t.Fatalf("what was refused changed the replica: %v", err)
		}
	})
}
