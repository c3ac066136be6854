package tab

import (
	"regexp"
	"testing"
	"time"
)

func (p *page) awaitMessage(from, to, what string) reported {
	p.t.Helper()
	return p.await(from+" sends "+to+" "+what, func(e reported) bool { return e.Kind == "message" && e.From == from && e.To == to && e.What == what })
}

func (p *page) arrivals(m reported) []reported {
	return p.find(func(e reported) bool { return e.ID == m.ID && e.State == "arrived" })
}

// If the user drops every packet that pushes a change to harry, harry must get the change only by pulling it.
func TestLostPacketsNeverArrive(t *testing.T) {
	inTab(t, Setup{}, func(p *page) {
		began := float64(now()) - 1
		p.want("larry> track_entry A 1", "ok")
		isMerge := func(e reported) bool { return e.Kind == "merge" && e.Node == "harry" && e.At > began }
		for len(p.find(isMerge)) == 0 {
			for _, m := range p.find(func(e reported) bool { return e.What == "the entry of A" && e.To == "harry" }) {
				p.inputs <- Input{Kind: "lose", Messages: []int{m.ID}}
			}
			time.Sleep(latency / 3)
		}
		if lane := p.find(isMerge)[0].Lane; lane != "pull" {
			t.Errorf("harry has got the change by %s", lane)
		}
		p.await("the request", func(e reported) bool {
			return e.From == "harry" && e.What == "a request for missing changes" && e.At > began
		})
	})
}

// When a change is relayed, the page must attribute the message to the relaying node, not the author.
func TestArrowBeginsAtSender(t *testing.T) {
	inTab(t, Setup{}, func(p *page) {
		p.want("larry> link larry>harry cut", "ok")
		p.want("larry> track_entry A 1", "ok")
		m := p.awaitMessage("gary", "harry", "the entry of A")
		merge := p.await("the arrival", func(e reported) bool { return e.Kind == "merge" && e.Node == "harry" && e.At >= m.At })
		if merge.From != "gary" || merge.Sent != m.At || m.Routine {
			t.Errorf("the message is %+v, and its arrival %+v", m, merge)
		}
		if echo := p.awaitMessage("gary", "larry", "the entry of A"); !echo.Routine {
			t.Errorf("the author has the change, but the message is not routine: %+v", echo)
		}
	})
}

// If a push to harry is dropped, "spread" must not count it as received, and harry must not forward it.
func TestLostPushIsNoCopy(t *testing.T) {
	inTab(t, Setup{}, func(p *page) {
		p.want("larry> link larry>harry drop pushes", "ok")
		p.want("larry> track_entry A 1", "ok")
		p.want("harry> await vehicle A", "ok")
		time.Sleep(time.Second) // let gossip die down
		if r := p.ask(Input{Kind: "command", Node: "larry", Line: "spread A"}); !regexp.MustCompile(`harry +pull +- +- +0\n`).MatchString(r.Answer) {
			t.Errorf("spread says\n%s", r.Answer)
		}
		if sent := p.find(func(e reported) bool { return e.From == "harry" && e.What == "the entry of A" }); len(sent) > 0 {
			t.Errorf("harry has passed the push on: %+v", sent)
		}
	})
}

// A gate request travels over TCP, so holding or dropping it must only delay it until it's released or retransmitted.
func TestHeldAndLostRequests(t *testing.T) {
	for _, action := range []string{"hold", "lose"} {
		t.Run(action, func(t *testing.T) {
			inTab(t, Setup{}, func(p *page) {
				p.inputs <- Input{Kind: "command", Number: 100, Node: "gary", Line: "gate 1 enter A"}
				m := p.awaitMessage("gary", "larry", "a vehicle for a gate")
				p.inputs <- Input{Kind: action, Messages: []int{m.ID}}
				time.Sleep(retransmitTimeout - latency)
				if changes := p.find(func(e reported) bool { return e.Kind == "change" && e.At >= m.At }); !m.TCP || len(changes)+len(p.arrivals(m)) > 0 {
					t.Fatalf("the message %+v has arrived: %+v", m, changes)
				}
				p.inputs <- Input{Kind: "release", Messages: []int{m.ID}} // has no effect on a lost message
				p.awaitMessage("larry", "gary", "the gate's answer")
				if r := p.await("the answer", func(e reported) bool { return e.Number == 100 }); !r.OK || len(p.arrivals(m)) != 1 {
					t.Errorf("the answer is %+v, after the arrivals %+v", r, p.arrivals(m))
				}
			})
		})
	}
}

func TestMessagesOfRaft(t *testing.T) {
	inTab(t, Setup{Ledger: "raft"}, func(p *page) {
		p.want("harry> track_entry A 1", "ok")
		p.awaitMessage("harry", "larry", "a proposed log entry")
		p.awaitMessage("larry", "gary", "log entries")
		p.awaitMessage("larry", "gary", "a heartbeat")
		p.want("harry> await converged", "ok")
		p.want("harry> kill-node larry", "ok")
		p.awaitMessage("gary", "harry", "a request for a pre-vote")
		p.awaitMessage("gary", "harry", "a request for its vote")
		p.awaitMessage("harry", "gary", "a vote")
	})
}

func TestMessagesOfFailureDetector(t *testing.T) {
	inTab(t, Setup{}, func(p *page) {
		p.awaitMessage("gary", "harry", "a probe")
		p.awaitMessage("harry", "gary", "the answer to a probe")
		p.want("gary> isolate larry", "ok")
		p.await("a lost probe", func(e reported) bool { return e.What == "a probe" && e.To == "larry" && e.State == "stopped" })
		for _, what := range []string{"a request for an indirect probe", "a suspicion"} {
			p.await(what, func(e reported) bool { return e.What == what && !e.Routine })
		}
	})
}
