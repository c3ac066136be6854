package verdict

import (
	"math/rand/v2"
	"testing"
	"time"

	"parking/lot"
	"parking/lot/spans"
	"parking/node/lab/history"
)

// Judge must return promptly for any history that history.Read accepts.
func FuzzJudge(f *testing.F) {
	for _, seed := range []uint64{1, 2, 3} {
		segments := make([]string, 2)
		w := &cluster{t: f, e: Evidence{Ledger: "crdt"}}
		w.runRandomSession(rand.New(rand.NewPCG(seed, 0)))
		for i := range segments {
			segments[i] = w.nodes[i].log.Segments()[0]
		}
		f.Add([]byte(segments[0]), []byte(segments[1]))
	}
	far := lot.Host{Node: "far", Incarnation: 9}
	l, _ := history.NewLog(new(history.Memory), lot.Host{Node: "near", Incarnation: 1}, "crdt")
	for _, r := range []history.Record{
		{Kind: history.Saw, Host: far, First: 0, Last: 1 << 60},
		{Kind: history.Saw, Host: far, First: 1 << 63, Last: 1<<64 - 2},
		{Kind: history.Entered, First: 1 << 62, Stamp: 1 << 63},
		{Kind: history.Answered, Text: gateEnter, Host: far, First: 1<<64 - 3, Last: 1<<64 - 2},
		{Kind: history.GateStarted, Gate: 1 << 40}, {Kind: history.GateStarted, Gate: 3, Real: time.UnixMicro(-1 << 62)},
		{Kind: history.GateStopped, Gate: 3, Real: time.UnixMicro(1 << 62)},
		{Kind: history.Set, First: 1<<62 + 1, Setting: lot.Setting{Name: "gates", Value: -1 << 62}, Real: time.UnixMicro(1 << 61)},
		{Kind: history.Exited, First: 1<<62 + 2, Real: time.UnixMicro(-1 << 61)},
		{Kind: history.FaultBegan, First: 1<<64 - 1, Text: "x"}, {Kind: history.Refused, Code: "full"},
		{Kind: history.Ended, Real: time.UnixMicro(-1 << 60)},
	} {
		l.Add(r)
	}
	f.Add([]byte(l.Segments()[0]), []byte(l.Segments()[0]))
	f.Fuzz(func(t *testing.T, a, b []byte) {
		e := Evidence{Ledger: "crdt", Now: time.UnixMilli(1700000000000), Requested: time.UnixMilli(1699999999999), Waited: len(a)%2 == 0}
		for i, segment := range [][]byte{a, b} {
			h, ok := history.Read([]string{string(segment)})
			if !ok {
				continue
			}
			e.Histories = append(e.Histories, h)
			if i == 1 {
				continue
			}
			s := NodeState{Host: h.Host, Seen: map[lot.Host]spans.Set{h.Host: {{First: 1, Last: 1 << 47}}}, Spaces: 5, Gates: 3}
			for _, r := range h.Records.All() {
				if r.Kind == history.Saw && r.Last < 1<<48 {
					s.Seen[r.Host] = spans.Set{{First: 1, Last: r.Last}}
				}
				if r.Kind == history.Entered {
					s.AddEntries(entry(h.Host, r.First, r.Plate))
				}
			}
			e.States = append(e.States, s)
		}
		begin := time.Now()
		r := Judge(e)
		if len(r.Checks) != 6 || time.Since(begin) > 20*time.Second {
			t.Errorf("%d checks after %v", len(r.Checks), time.Since(begin))
		}
	})
}
