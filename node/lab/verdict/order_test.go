package verdict

import (
	"testing"
	"time"

	"parking/lot"
	"parking/node/lab/history"
)

// Under Raft, the verdict must enforce stronger promises: operations are linearizable, and acknowledged changes survive
// as long as a quorum does.
func TestPromiseOfConsensus(t *testing.T) {
	for _, c := range []struct {
		name  string
		play  func(w *cluster, larry, gary, harry *node)
		want  map[string]Level
		check string // name of the check whose output must contain the text below
		text  string
	}{
		{"an entry and a later refusal fit", func(_ *cluster, l, g, h *node) {
			l.answerSince(time.Now(), l.spread("A", g, h), "")
			time.Sleep(time.Second)
			g.answerSince(time.Now(), nil, lot.Present)
		}, map[string]Level{"order": "", "lost": ""}, "order", "one: one order of all requests explains all 2 answers, and respects real time"},
		{"a node answers with an old copy", func(_ *cluster, l, g, h *node) {
			l.answerSince(time.Now(), l.spread("A", g, h), "")
			time.Sleep(time.Second)
			g.answerSince(time.Now(), nil, lot.Absent)
		}, map[string]Level{"order": Broken, "lost": ""}, "order", "none: the answers about A contradict each other"},
		{"a node answers a read with an old copy", func(_ *cluster, l, g, h *node) {
			old := h.stamp
			l.answerSince(time.Now(), l.spread("A", g, h), "")
			time.Sleep(time.Second)
			h.log.Add(history.AnsweredRead(time.Now(), old))
			h.log.Add(history.AnsweredRead(time.Now(), h.stamp))
		}, map[string]Level{"order": Broken}, "order", "from an old copy, which lacked an earlier change by larry: A came in"},
		{"reads begin before the answer to an entry, or have the entry", func(_ *cluster, l, g, h *node) {
			old, begin := h.stamp, time.Now()
			entry := l.spread("A", g, h)
			time.Sleep(time.Second)
			l.answerSince(begin, entry, "")
			h.log.Add(history.AnsweredRead(begin, old))
			time.Sleep(time.Second)
			h.log.Add(history.AnsweredRead(time.Now(), h.stamp))
		}, map[string]Level{"order": ""}, "", ""},
		{"two requests overlap, so both orders are possible", func(_ *cluster, l, g, h *node) {
			begin := time.Now()
			time.Sleep(time.Second)
			l.answerSince(begin, l.spread("A", g, h), "")
			g.answerSince(begin, nil, lot.Absent)
		}, map[string]Level{"order": "", "lost": ""}, "", ""},
		{"a node is slower to carry out an exit than another one the next entry", func(_ *cluster, l, g, h *node) {
			one := l.set("spaces", 1, false)
			g.receive(one)
			h.receive(one)
			l.spread("A", g, h)
			// Advance harry's clock, so that B's entry is ordered after A's exit although it is applied first.
			h.stamp = uint64(time.Now().Add(time.Minute).UnixMilli()) << 16
			entry := h.enter("B")
			time.Sleep(time.Second)
			exit := g.exit("A")
			l.receive(exit, entry)
			g.receive(entry)
			h.receive(exit)
		}, map[string]Level{"capacity": ""}, "capacity", "kept: at most 1 of 1 space taken"},
		{"a user sets fewer spaces than there are vehicles", func(_ *cluster, l, g, h *node) {
			l.spread("A", g, h)
			l.spread("B", g, h)
			one := l.set("spaces", 1, false) // same instant as the entries, but must be ordered after them
			g.receive(one)
			h.receive(one)
			time.Sleep(time.Second)
		}, map[string]Level{"capacity": Allowed}, "capacity", "over: up to 2 vehicles in 1 space for 1 s, after larry had set spaces 1"},
		{"a vehicle enters although a user has set fewer spaces than there are vehicles", func(_ *cluster, l, g, h *node) {
			l.spread("A", g, h)
			one := l.set("spaces", 1, false)
			g.receive(one)
			h.receive(one)
			l.spread("B", g, h)
			time.Sleep(time.Second)
		}, map[string]Level{"capacity": Broken}, "capacity", "over: up to 2 vehicles in 1 space for 1 s"},
		{"the group carries out an exit after the death of the node that requested it", func(_ *cluster, l, g, h *node) {
			one := l.set("spaces", 1, false)
			g.receive(one)
			h.receive(one)
			entry := g.enter("A")
			l.receive(entry)
			h.apply(entry) // unlike receive, logs nothing, as if harry died before it could
			time.Sleep(time.Second)
			exit := h.exit("A")
			h.crash()
			g.receive(exit)
			l.receive(exit)
			time.Sleep(time.Second)
			l.receive(g.enterByGate("B"))
		}, map[string]Level{"capacity": "", "refusals": ""}, "capacity", "kept: at most 1 of 1 space taken"},
		{"an acknowledged entry is lost, although a majority lives", func(w *cluster, _, g, _ *node) {
			w.e.HasMajority = true
			g.answerSince(time.Now(), g.enter("A"), "")
			g.crash()
		}, map[string]Level{"lost": Broken, "order": ""}, "lost", "a majority had the change, but no node has it now"},
		{"an acknowledged entry is lost with the majority", func(_ *cluster, _, g, _ *node) {
			g.answerSince(time.Now(), g.enter("A"), "")
			g.crash()
		}, map[string]Level{"lost": Allowed, "order": ""}, "", ""},
		{"the last of three nodes stops its gates", func(w *cluster, l, g, h *node) {
			w.e.Waited = true
			l.stopGates(1)
			g.crash()
			h.crash()
		}, map[string]Level{"gates": Allowed}, "gates", "gate 1 runs on no node, because no gate runs without a majority"},
		{"a gate runs nowhere, although a majority lives", func(w *cluster, l, _, _ *node) {
			w.e.Waited, w.e.HasMajority = true, true
			l.stopGates(1)
			time.Sleep(6 * time.Second)
		}, map[string]Level{"gates": Broken}, "gates", "gate 1 runs on no node, although no fault is active"},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *cluster) {
				w.e.Ledger = "raft"
				larry, gary, harry := w.startThree(100)
				c.play(w, larry, gary, harry)
				r := w.check(c.want)
				if c.text != "" {
					checkContains(t, r, c.check, c.text)
				}
			})
		})
	}
}

func (n *node) spread(p lot.Plate, others ...*node) *mutation {
	c := n.enter(p)
	for _, o := range others {
		o.receive(c)
	}
	return c
}

// answerSince records n's reply to a track_entry request for plate A, received at the given time. If the request
// failed, c is nil and the code says why.
func (n *node) answerSince(begin time.Time, c *mutation, code lot.Code) {
	r := history.Record{Kind: history.Answered, Text: "track_entry", Plate: "A", Gate: 1, Code: code, Received: begin, Stamp: n.stamp}
	if c != nil {
		r.Host, r.First, r.Last = c.host, c.seq, c.seq
	}
	n.log.Add(r)
}
