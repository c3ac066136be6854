package replicate

import (
	"context"
	"log/slog"
	"math/rand/v2"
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

// onlyPeer connects a replicator to a single peer in memory.
type onlyPeer struct {
	self   string
	name   string
	peer   *Replicator
	client wireconnect.PeerClient
}

func (p *onlyPeer) Names() []string { return []string{p.name} }

func (p *onlyPeer) Client(string) (wireconnect.PeerClient, bool) { return p.client, true }

func (p *onlyPeer) Lane(context.Context, string) (PushStream, error) { return p, nil }

func (p *onlyPeer) Carry(m *wire.PushRequest, _ time.Duration) error {
	return p.peer.Receive(context.Background(), p.self, m)
}

func (p *onlyPeer) Close() {}

// When Pace blocks a writer because a peer is lagging, it must tell that peer to pull over a direct connection, since
// gossip is late or lost under load. Otherwise the writer would stall until the peer's last progress report expired.
func TestPaceDoesNotDependOnGossip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		start := func(name string, p *onlyPeer) *Replicator {
			bus := new(event.Bus)
			l := replica.New(lot.Host{Node: name, Incarnation: 1}, crdt.DefaultLog, time.Now, bus)
			r := New(Config{
				Self: name, MaxEvent: 1000, Interval: time.Hour, Rand: rand.New(rand.NewPCG(1, 1)), Log: slog.New(slog.DiscardHandler),
			}, l, bus, p)
			r.Open()
			running.Go(func() { r.Run(ctx, &fakeGossip{}) })
			return r
		}
		toMoe, toLarry := &onlyPeer{self: "larry", name: "moe"}, &onlyPeer{self: "moe", name: "larry"}
		larry, moe := start("larry", toMoe), start("moe", toLarry)
		for _, p := range []*onlyPeer{toMoe, toLarry} {
			if p.peer = larry; p == toMoe {
				p.peer = moe
			}
			p.client = newTestClient(serveInMemory(pullHandler{replicator: p.peer, caller: p.self}), p.name)
		}
		synctest.Wait()
		if err := moe.PullFrom(ctx, "larry"); err != nil { // the pull reports moe's progress to larry
			t.Fatal(err)
		}
		for range 10 {
			larry.store.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
				for range paceWindow + 1 {
					ms = append(ms, d.Enter(time.Now(), "P1", 1))
				}
				return ms
			})
			begin := time.Now()
			if larry.Pace(ctx); time.Since(begin) > 0 {
				t.Errorf("the writer waited for %v", time.Since(begin))
			}
		}
	})
}
