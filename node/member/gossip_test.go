package member_test

import (
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"parking/node/lab/simnet"
	"parking/node/member"
)

// hop is the simulated network's one-way latency.
const hop = 200 * time.Microsecond

// A group is one gossiper and its peers, in virtual time. memberlist's own gossip and probes are disabled.
type group struct {
	member.Gossiper
	queue *memberlist.TransmitLimitedQueue
	begin time.Time

	mu       sync.Mutex
	received map[string][]message // by recipient; "self" is the gossiper
}

type message struct {
	after time.Duration // since the gossiper started
	text  string
}

// inGroup runs f with a gossiper that has the given number of peers, and may transmit each message maxTransmits times.
func inGroup(t *testing.T, others, maxTransmits int, f func(*group)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		g := &group{received: make(map[string][]message)}
		g.queue = &memberlist.TransmitLimitedQueue{NumNodes: func() int { return 1 }, RetransmitMult: maxTransmits}
		network := simnet.New(1, hop)
		var lists []*memberlist.Memberlist
		for i := range 1 + others {
			host, err := network.Host("10.0.0.1", 7000+i)
			if err != nil {
				t.Fatal(err)
			}
			conf := memberlist.DefaultLANConfig()
			conf.Name = fmt.Sprintf("other-%d", i)
			if i == 0 {
				conf.Name = "self"
			}
			conf.Transport, conf.Delegate = host, recorder{g, conf.Name}
			conf.EnableCompression = false
			conf.GossipInterval, conf.ProbeInterval, conf.PushPullInterval = 0, 0, 0
			conf.LogOutput = io.Discard
			list, err := memberlist.Create(conf)
			if err != nil {
				t.Fatal(err)
			}
			defer list.Shutdown()
			if i > 0 {
				if _, err := lists[0].Join([]string{host.Addr()}); err != nil {
					t.Fatal(err)
				}
			}
			lists = append(lists, list)
		}
		g.Gossiper = member.NewGossiper(lists[0], queueDelegate{recorder{group: g}, g.queue})
		done, ended := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(ended)
			g.Run(done)
		}()
		synctest.Wait()
		g.begin = time.Now()
		f(g)
		stopped := time.Now()
		close(done)
		<-ended
		if took := time.Since(stopped); took > 0 {
			t.Errorf("the gossiper ended %v after done was closed", took)
		}
	})
}

type recorder struct {
	*group
	name string
}

func (r recorder) NotifyMsg(b []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.received[r.name] = append(r.received[r.name], message{time.Since(r.begin), string(b)})
}

func (r recorder) NodeMeta(int) []byte             { return nil }
func (r recorder) GetBroadcasts(int, int) [][]byte { return nil }
func (r recorder) LocalState(bool) []byte          { return nil }
func (r recorder) MergeRemoteState([]byte, bool)   {}

// queueDelegate stands in for Serf as the gossiper's source of messages.
type queueDelegate struct {
	recorder
	queue *memberlist.TransmitLimitedQueue
}

func (s queueDelegate) GetBroadcasts(overhead, limit int) [][]byte {
	return s.queue.GetBroadcasts(overhead, limit)
}

// NotifyMsg imitates a slow Serf: it wakes the gossiper, yields to other goroutines, and only then queues the message.
func (s queueDelegate) NotifyMsg(m []byte) {
	s.SendSoon(m)
	for range 1000 {
		runtime.Gosched()
	}
	s.queue.QueueBroadcast(queuedMessage(m))
}

type queuedMessage string

func (q queuedMessage) Invalidates(memberlist.Broadcast) bool { return false }
func (q queuedMessage) Message() []byte                       { return []byte(q) }
func (q queuedMessage) Finished()                             {}

func (g *group) send(text string) {
	g.queue.QueueBroadcast(queuedMessage(text))
	g.SendSoon([]byte(text))
}

// await sleeps for d and returns the messages received since the last call.
func (g *group) await(d time.Duration) map[string][]message {
	synctest.Sleep(d)
	g.mu.Lock()
	defer g.mu.Unlock()
	received := g.received
	g.received = make(map[string][]message)
	return received
}

// The gossiper must send a new message once to each of up to Fanout peers, and never to itself. These sends must count
// towards the retransmit limit, leaving only the remainder for memberlist's gossip rounds.
func TestNewMessage(t *testing.T) {
	for _, c := range []struct{ others, transmits, want int }{
		{others: 0, transmits: 4, want: 0},
		{others: 1, transmits: 4, want: 1},
		{others: member.Fanout, transmits: 2 * member.Fanout, want: member.Fanout},
		{others: 3 * member.Fanout, transmits: 2 * member.Fanout, want: member.Fanout},
		{others: member.Fanout, transmits: 4, want: 4},
		{others: 3 * member.Fanout, transmits: member.Fanout, want: member.Fanout},
	} {
		t.Run(fmt.Sprintf("%d others, %d transmits", c.others, c.transmits), func(t *testing.T) {
			inGroup(t, c.others, c.transmits, func(g *group) {
				g.send("news")
				received := g.await(time.Minute)
				if len(received) != c.want {
					t.Errorf("%d members have received it, want %d: %v", len(received), c.want, received)
				}
				for name, messages := range received {
					if name == "self" || !slices.Equal(messages, []message{{hop, "news"}}) {
						t.Errorf("%s has received %v", name, messages)
					}
				}
				left := 0
				for len(g.queue.GetBroadcasts(0, 1000)) > 0 {
					left++
				}
				if want := c.transmits - c.want; left != want {
					t.Errorf("%d transmissions are left, want %d", left, want)
				}
			})
		})
	}
}

// Serf wakes the gossiper when it delivers an event locally, but only afterwards queues the event for relay. The
// gossiper must send the event as soon as it is queued, even if that takes a while.
func TestReportBeforeMessage(t *testing.T) {
	inGroup(t, 1, 1, func(g *group) {
		g.NotifyMsg([]byte("news"))
		if received := g.await(time.Second)["other-1"]; !slices.Equal(received, []message{{hop, "news"}}) {
			t.Errorf("received %v", received)
		}
	})
}

// An event from a push/pull wakes the gossiper, but Serf doesn't queue it for relay. Finding nothing to send must not
// delay the gossiper's next message.
func TestReportWithoutMessage(t *testing.T) {
	inGroup(t, 1, 1, func(g *group) {
		g.SendSoon([]byte("old"))
		synctest.Wait()
		g.send("news")
		if received := g.await(time.Second)["other-1"]; !slices.Equal(received, []message{{hop, "news"}}) {
			t.Errorf("received %v", received)
		}
	})
}

// Peers must be chosen at random for each message, so that every member gets some messages first-hand.
func TestRandomMembers(t *testing.T) {
	inGroup(t, 2*member.Fanout, member.Fanout, func(g *group) {
		received := make(map[string]bool)
		for range 20 { // about one run in 87,000 fails by chance
			g.send("news")
			for name := range g.await(time.Second) {
				received[name] = true
			}
		}
		if len(received) != 2*member.Fanout {
			t.Errorf("%d members have received some of 20 messages, want all %d", len(received), 2*member.Fanout)
		}
	})
}

// After a burst, the gossiper must wait for BurstInterval and then send everything that has accumulated in one burst.
func TestBurstInterval(t *testing.T) {
	inGroup(t, 1, 1, func(g *group) {
		g.send("one")
		time.Sleep(member.BurstInterval / 4)
		g.send("two")
		time.Sleep(member.BurstInterval / 4)
		g.send("three")
		received := g.await(time.Minute)["other-1"]
		slices.SortFunc(received, func(a, b message) int { return strings.Compare(a.text, b.text) })
		if want := []message{{hop, "one"}, {member.BurstInterval + hop, "three"}, {member.BurstInterval + hop, "two"}}; !slices.Equal(received, want) {
			t.Errorf("received %v, want %v", received, want)
		}
	})
}

// A direct event has already been sent to every member by its author. The gossiper must not relay it in a burst, nor
// delay the next message by BurstInterval.
func TestNoPauseAfterDirectEvent(t *testing.T) {
	inGroup(t, 1, 1, func(g *group) {
		g.send("\x03\x84\xa2CC\xc3 direct")
		synctest.Wait()
		g.send("plain")
		received := g.await(time.Minute)["other-1"]
		if want := []message{{hop, "plain"}}; !slices.Equal(received, want) {
			t.Errorf("received %v, want %v", received, want)
		}
	})
}

// A burst must not exceed MaxBurst bytes per peer. The excess must stay queued.
func TestMaximumBurst(t *testing.T) {
	inGroup(t, member.Fanout, 1, func(g *group) {
		const count = 100
		for i := range count {
			g.send(fmt.Sprintf("%02d%s", i, strings.Repeat("x", member.MaxEvent-2)))
		}
		received, sent := g.await(time.Minute), 0
		for name, messages := range received {
			at := make(map[time.Duration]int) // bytes received at each instant
			for _, m := range messages {
				at[m.after] += len(m.text)
			}
			for after, bytes := range at {
				if bytes > member.MaxBurst {
					t.Errorf("%s received %d bytes at once, after %v; want %d at most", name, bytes, after, member.MaxBurst)
				}
			}
			if len(at) > 2 { // the first message may go out alone, ahead of the full burst
				t.Errorf("%s received messages at %d times", name, len(at))
			}
			sent += len(messages)
		}
		if queued := g.queue.NumQueued(); len(received) != member.Fanout || queued != count-sent {
			t.Errorf("%d members have received %d messages, %d are queued", len(received), sent, queued)
		}
		g.send("later")
		for name, messages := range g.await(time.Minute) {
			if len(messages) != 1 || messages[0].text != "later" {
				t.Errorf("%s received older messages with the new one", name)
			}
		}
	})
}

// A message must be sent even though Serf's encoding makes it larger than the payload that was passed to SendSoon.
func TestOverhead(t *testing.T) {
	for _, size := range []int{0, 1, 200, member.MaxEvent} {
		inGroup(t, 1, 1, func(g *group) {
			g.queue.QueueBroadcast(queuedMessage(strings.Repeat("x", size+member.Overhead-1)))
			g.SendSoon(make([]byte, size))
			if received := g.await(time.Second); len(received) != 1 {
				t.Errorf("no member has received an event of %d bytes", size)
			}
		})
	}
}

// SendSoon must not block when the gossiper isn't running, and Run must return immediately even during the pause after
// a burst.
func TestGossiperEnds(t *testing.T) {
	inGroup(t, 1, 4, func(g *group) {
		idle := member.NewGossiper(nil, queueDelegate{})
		for range 1000 {
			idle.SendSoon([]byte("news"))
		}
		closed := make(chan struct{})
		close(closed)
		member.NewGossiper(nil, queueDelegate{}).Run(closed)
		g.send("news")
		synctest.Wait() // inGroup will stop the gossiper during its pause
	})
}

// With the next gossip round an hour away, an event must still reach every member in one hop, or in two if the member's
// link to the sender is cut.
func TestEventsDoNotWaitForGossipRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, hop)
		var agents []*member.Agent
		var hosts []*simnet.Host
		for i := range 5 { // few enough nodes for one burst to reach them all
			host, err := network.Host("10.0.0.1", 7000+i)
			if err != nil {
				t.Fatal(err)
			}
			a, err := member.New(member.Config{
				Name: fmt.Sprintf("node-%d", i), Incarnation: uint64(i + 1), Cluster: "parking", Key: make([]byte, 32),
				Gossip: time.Hour, Transport: host, Log: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			for _, other := range hosts {
				if err := a.Join(other.Addr()); err != nil {
					t.Fatal(err)
				}
			}
			agents, hosts = append(agents, a), append(hosts, host)
		}
		time.Sleep(5 * time.Second) // let membership converge
		network.Cut(hosts[0], hosts[4])
		for _, size := range []int{1, member.MaxEvent} {
			text := strings.Repeat("x", size)
			begin := time.Now()
			if err := agents[0].Broadcast([]byte(text)); err != nil {
				t.Fatal(err)
			}
			for i, hops := range []time.Duration{0, 1, 1, 1, 2} {
				select {
				case got := <-agents[i].Events():
					if took := time.Since(begin); string(got) != text || took > hops*hop {
						t.Errorf("node-%[2]d received an event of %[1]d bytes after %[3]v, with %[4]d bytes", size, i, took, len(got))
					}
				case <-time.After(time.Second):
					t.Errorf("an event of %d bytes has not reached node-%d", size, i)
				}
			}
			time.Sleep(2 * member.BurstInterval)
		}
		for _, a := range agents {
			if err := a.Close(); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(15 * time.Second) // let memberlist's last probes finish
	})
}

// A delayed leave message from a node's previous process makes Serf mark the running node as leaving. RefuteLeave must
// mark it as alive again, and it must stay alive.
func TestRefuteLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, hop)
		var agents []*member.Agent
		for i := range 2 {
			host, err := network.Host("10.0.0.1", 7000+i)
			if err != nil {
				t.Fatal(err)
			}
			a, err := member.New(member.Config{
				Name: fmt.Sprintf("a-%028d-%d", 0, i), Incarnation: 1, Cluster: "test", Key: make([]byte, 32), // the longest name allowed
				Gossip: 50 * time.Millisecond, Transport: host, Log: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer time.Sleep(15 * time.Second) // let memberlist's last probes finish
			defer a.Close()
			agents = append(agents, a)
		}
		if err := agents[1].Join("10.0.0.1:7000"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		other := agents[0].Members()[1]
		status := func() member.Status { return agents[0].Members()[1].Status }
		if other.Status != member.Alive {
			t.Fatalf("%+v at first", other)
		}
		agents[0].ReceiveLeave(other.Name)
		if status() != member.Leaving {
			t.Fatalf("%v after the leave", status())
		}
		agents[0].RefuteLeave(other.Name)
		if status() != member.Alive {
			t.Errorf("%v after RefuteLeave", status())
		}
		time.Sleep(5 * time.Second)
		if status() != member.Alive {
			t.Errorf("%v later", status())
		}
	})
}
