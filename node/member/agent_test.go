package member_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/lab/simnet"
	"parking/node/member"
)

// Events must keep flowing in both directions after every step of repeated key rotations. An agent that misses a
// rotation must be cut off.
func TestKeysChangeAgainAndAgain(t *testing.T) {
	key := func(n int) []byte { return bytes.Repeat([]byte{byte(n)}, 32) }
	inPair(t, key(0), func(agents []*member.Agent) {
		check := func(what string, want bool) {
			t.Helper()
			for i, from := range agents {
				text := fmt.Sprint(what, " ", i)
				if err := from.Broadcast([]byte(text)); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
				if got := strings.Contains(received(agents[1-i]), text); got != want {
					t.Errorf("%s: the event of agent %d has arrived: %v", what, i, got)
				}
			}
		}
		set := func(a *member.Agent, primary, secondary []byte) {
			t.Helper()
			if err := a.SetKeys(primary, secondary); err != nil {
				t.Fatal(err)
			}
		}
		for n := range 4 {
			for step, keys := range [][2][]byte{{key(n), key(n + 1)}, {key(n + 1), key(n)}, {key(n + 1), nil}} {
				for i, a := range agents {
					set(a, keys[0], keys[1])
					check(fmt.Sprintf("rotation %d, step %d, agent %d", n, step, i), true)
				}
			}
		}
		set(agents[0], key(9), nil)
		check("only one agent has the new key", false)
		if err := agents[0].SetKeys([]byte("short"), nil); err == nil {
			t.Error("a malformed key is accepted")
		}
	})
}

// An event of MaxEvent bytes must arrive intact, and a larger one must be refused. Death reports must arrive on Deaths
// rather than Events, even at the sender.
func TestLargestEvent(t *testing.T) {
	inPair(t, make([]byte, 32), func(agents []*member.Agent) {
		largest := bytes.Repeat([]byte("x"), member.MaxEvent)
		if err := agents[0].Broadcast(largest); err != nil {
			t.Error(err)
		}
		if err := agents[0].Broadcast(append(largest, 'x')); err == nil {
			t.Error("an event of MaxEvent+1 bytes is accepted")
		}
		deaths := []member.Death{{Name: "larry", Incarnation: 1<<63 | 7}, {Name: strings.Repeat("n", 32), Incarnation: 1}, {Name: "x"}}
		for _, d := range deaths {
			if err := agents[0].ReportDeath(d); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(5 * time.Second)
		for i, a := range agents {
			if got := received(a); got != string(largest)+"\n" {
				t.Errorf("agent %d has received %d bytes", i, len(got))
			}
			arrived := make(map[member.Death]int)
			for len(a.Deaths()) > 0 {
				arrived[<-a.Deaths()]++
			}
			for _, d := range deaths {
				if arrived[d] != 1 {
					t.Errorf("agent %d has received the death of %s %d times", i, d.Name, arrived[d])
				}
			}
		}
	})
}

// An agent that misses all gossip about a new member must still learn of it soon, by comparing member lists.
func TestMissedMemberIsListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, hop)
		var agents []*member.Agent
		for i := range 3 {
			agents = append(agents, newAgent(t, network, i, make([]byte, 32)))
		}
		if err := agents[1].Join("10.0.0.1:7000"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		network.SetLoss(1) // drops every packet, but streams still work
		if err := agents[2].Join("10.0.0.1:7000"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		if got := len(agents[1].Members()); got != 2 {
			t.Errorf("without gossip, agent 1 lists %d members", got)
		}
		network.SetLoss(0)
		time.Sleep(2 * member.ExchangeDelay)
		if got := len(agents[1].Members()); got != 3 {
			t.Errorf("agent 1 lists %d members", got)
		}
	})
}

// A push/pull with an unresponsive node must not hold up memberlist's probes.
func TestStalledExchange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, hop)
		a := newAgent(t, network, 0, make([]byte, 32))
		silent, err := network.Host("10.0.0.1", 7001)
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Shutdown()
		a.ReceiveOtherHash(7001)
		time.Sleep(member.ExchangeDelay)
		begin := time.Now()
		a.ReceiveOtherHash(7001)
		if took := time.Since(begin); took > 0 {
			t.Errorf("the probes have waited for %v", took)
		}
		select {
		case exchange := <-silent.StreamCh():
			exchange.Close()
		case <-time.After(time.Second):
			t.Error("the agent has not begun an exchange")
		}
	})
}

// received drains a's pending events and returns them one per line.
func received(a *member.Agent) string {
	var all strings.Builder
	for len(a.Events()) > 0 {
		all.Write(append(<-a.Events(), '\n'))
	}
	return all.String()
}

func inPair(t *testing.T, key []byte, f func([]*member.Agent)) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, hop)
		var agents []*member.Agent
		for i := range 2 {
			agents = append(agents, newAgent(t, network, i, key))
		}
		if err := agents[1].Join("10.0.0.1:7000"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		f(agents)
	})
}

// newAgent starts the ith agent, on port 7000+i, and closes it when the test ends.
func newAgent(t *testing.T, network *simnet.Network, i int, key []byte) *member.Agent {
	host, err := network.Host("10.0.0.1", 7000+i)
	if err != nil {
		t.Fatal(err)
	}
	return startAgent(t, member.Config{Name: fmt.Sprint("agent-", i), Key: key, Transport: host, Log: slog.New(slog.DiscardHandler)})
}

// startAgent is like newAgent, but takes a Config. It fills in the cluster and incarnation.
func startAgent(t *testing.T, cfg member.Config) *member.Agent {
	cfg.Incarnation, cfg.Cluster = 1, "test"
	a, err := member.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = a.Close()
		time.Sleep(15 * time.Second) // let memberlist's last probes finish
	})
	return a
}

// A joining node receives recent events in a push/pull. For such an event, Route must report the push/pull's sender and
// zero hops.
func TestRouteOfEventInState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, hop)
		first, second := newAgent(t, network, 0, make([]byte, 32)), newAgent(t, network, 1, make([]byte, 32))
		if err := first.Broadcast([]byte("news")); err != nil {
			t.Fatal(err)
		}
		if err := second.Join("10.0.0.1:7000"); err != nil {
			t.Fatal(err)
		}
		route, _ := second.Route(func(payload []byte) bool { return string(payload) == "news" })
		if route.From != "agent-0" || route.Hops != 0 {
			t.Errorf("the route is %+v, want that of agent-0's state", route)
		}
	})
}
