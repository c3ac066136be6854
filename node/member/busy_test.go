package member_test

import (
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/lab/simnet"
	"parking/node/member"
)

// A crowd is a cluster of agents that counts how many copies of each event they receive.
type crowd struct {
	t      *testing.T
	agents []*member.Agent
	sent   int

	mu     sync.Mutex
	copies map[string]int // by payload
}

func newCrowd(t *testing.T, network *simnet.Network, size int) *crowd {
	c := &crowd{t: t, copies: make(map[string]int)}
	for i := range size {
		host, err := network.Host("10.0.0.1", 7000+i)
		if err != nil {
			t.Fatal(err)
		}
		a := startAgent(t, member.Config{
			Name: fmt.Sprint("agent-", i), Key: make([]byte, 32), Transport: host, Log: slog.New(slog.DiscardHandler),
			OnCopy: func(e member.Copy) {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.copies[string(e.Payload)]++
			},
		})
		for j := range i {
			if err := a.Join(fmt.Sprint("10.0.0.1:", 7000+j)); err != nil {
				t.Fatal(err)
			}
		}
		c.agents = append(c.agents, a)
	}
	time.Sleep(5 * time.Second) // let gossip about the joins die down
	return c
}

// broadcast has the agents take turns sending count events, with the given gap before each. It returns the last payload.
func (c *crowd) broadcast(count int, gap time.Duration) (payload string) {
	for range count {
		time.Sleep(gap)
		payload = fmt.Sprintf("event %04d", c.sent)
		if err := c.agents[c.sent%len(c.agents)].Broadcast([]byte(payload)); err != nil {
			c.t.Fatal(err)
		}
		c.sent++
	}
	return payload
}

// Only in a large, busy cluster may a node send its events directly to each member instead of gossiping them. Such an
// event must reach everyone in one hop, and each member must relay it twice in gossip rounds.
func TestDirectEvents(t *testing.T) {
	for _, c := range []struct {
		name        string
		size, count int
		gap, lull   time.Duration
		isDirect    bool
		copies      int
	}{
		{"large and busy", 10, 60, 10 * time.Millisecond, 100 * time.Millisecond, true, 9 + 10*2},
		{"small", 9, 60, 10 * time.Millisecond, 100 * time.Millisecond, false, 9 * 4},
		{"people type", 10, 100, 60 * time.Millisecond, 100 * time.Millisecond, false, 10 * 8},
		{"everybody presses Enter", 10, 30, time.Millisecond, 100 * time.Millisecond, false, 10 * 8},
		{"quiet again", 10, 200, 10 * time.Millisecond, 600 * time.Millisecond, false, 10 * 8},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				crowd := newCrowd(t, simnet.New(1, hop), c.size)
				crowd.broadcast(c.count, c.gap)
				payload := crowd.broadcast(1, c.lull)
				time.Sleep(time.Second)
				reached, inOneHop := 0, 0
				for _, a := range crowd.agents {
					if route, ok := a.Route(func(p []byte) bool { return string(p) == payload }); ok {
						if reached++; route.Hops == 1 {
							inOneHop++
						}
					}
				}
				if isDirect := inOneHop == c.size-1; isDirect != c.isDirect {
					t.Errorf("the event has reached %d members in one hop", inOneHop)
				}
				crowd.mu.Lock()
				defer crowd.mu.Unlock()
				if got, want := crowd.copies[payload], c.copies*reached/c.size; got != want { // scaled, since gossip may miss a member
					t.Errorf("%d copies have arrived, want %d", got, want)
				}
			})
		})
	}
}

// A node that rarely writes must gossip its events even in a busy cluster. If it sent one directly and the packet was
// lost, no later event would reveal the gap.
func TestOccasionalWriter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		crowd := newCrowd(t, simnet.New(1, hop), 10)
		typist := crowd.agents[0]
		crowd.agents = crowd.agents[1:]
		for _, payload := range []string{"first", "later"} {
			crowd.broadcast(60, 20*time.Millisecond)
			time.Sleep(2 * member.BurstInterval)
			if err := typist.Broadcast([]byte(payload)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(3 * member.BurstInterval)
			crowd.mu.Lock()
			if got := crowd.copies[payload]; got <= 9+10*2 {
				t.Errorf("only %d copies of the %s event have arrived", got, payload)
			}
			crowd.mu.Unlock()
		}
	})
}

// In a small cluster, a node must send its own events twice, so that a lost packet rarely means waiting for a gossip round.
func TestAuthorSendsTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		crowd := newCrowd(t, simnet.New(1, hop), 2)
		payload := crowd.broadcast(1, 0)
		time.Sleep(member.BurstInterval + 2*hop)
		crowd.mu.Lock()
		defer crowd.mu.Unlock()
		if got := crowd.copies[payload]; got < 3 { // two from the sender and one relayed back
			t.Errorf("%d copies have arrived after two bursts, want 3", got)
		}
	})
}

// In a busy cluster, many events are queued for the next gossip round. A death report must not wait behind them.
func TestDeathInBusyCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		crowd := newCrowd(t, simnet.New(1, hop), 10)
		crowd.broadcast(100, 3*time.Millisecond)
		if err := crowd.agents[0].ReportDeath(member.Death{Name: "larry", Incarnation: 1}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * member.BurstInterval)
		informed := 0
		for _, a := range crowd.agents {
			informed += len(a.Deaths())
		}
		if informed < 9 { // allow for one member that gossip misses
			t.Errorf("%d of 10 members have the report", informed)
		}
	})
}

// An agent must send its own event without waiting for a gossip round, even if Serf has a higher-priority join message
// queued.
func TestEventBehindIntents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, hop)
		var agents []*member.Agent
		for i := range 2 {
			host, err := network.Host("10.0.0.1", 7000+i)
			if err != nil {
				t.Fatal(err)
			}
			agents = append(agents, startAgent(t, member.Config{
				Name: fmt.Sprint("a-rather-long-name-", i), Key: make([]byte, 32), Gossip: time.Hour, Transport: host,
				Log: slog.New(slog.DiscardHandler),
			}))
		}
		if err := agents[1].Join("10.0.0.1:7000"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * member.BurstInterval) // the join message is still queued, with three sends left
		if err := agents[1].Broadcast([]byte("news")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * member.BurstInterval)
		if got := received(agents[0]); got != "news\n" {
			t.Errorf("received %q", got)
		}
	})
}
