package audit

import (
	"encoding/binary"
	"fmt"
	"maps"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/core/replica"
	"parking/node/event"
	"parking/node/lab/fault"
	"parking/node/lab/history"
	"parking/node/lab/verdict"
)

// readReport assembles the parts of a node's report into its state and history segments.
func readReport(node string, parts ...*wire.Testimony) (verdict.NodeState, []string, error) {
	r := &nodeReport{}
	for _, t := range parts {
		if err := r.add(node, t); err != nil {
			return r.NodeState, nil, err
		}
	}
	return r.NodeState, r.segments(), nil
}

// Whatever a peer sends, decoding its report must either fail or yield valid values, and must keep no more history than
// it received.
func FuzzReport(f *testing.F) {
	join := func(parts ...*wire.Testimony) (all []byte) {
		for _, t := range parts {
			b, err := proto.Marshal(t)
			if err != nil {
				f.Fatal(err)
			}
			all = append(binary.BigEndian.AppendUint16(all, uint16(len(b))), b...)
		}
		return all
	}
	state := &wire.Testimony{State: &wire.Testimony_State{
		Incarnation: 7, Digest: make([]byte, 16), Spaces: 100, Gates: 4, Running: []uint32{1, 4}, Faults: []string{"isolate gary"},
		Version: &wire.Version{Rows: []*wire.Version_Row{{Replica: &wire.Replica{Node: "larry", Incarnation: 7}, Max: 9, Cloud: []uint64{11}}}},
		Alive:   []*wire.Replica{{Node: "gary", Incarnation: 1}},
	}}
	live := &wire.Testimony{Live: []*wire.Testimony_Live{{Row: 0, Seq: 3, Plate: "ABC 123"}}}
	past := &wire.Testimony{History: []byte{1, 2, 3}}
	f.Add(join(state, live))
	f.Add(join(live))
	f.Add(join(state, state))
	f.Add(join(past, past, &wire.Testimony{History: []byte{4}, Segment: 1}))
	f.Add(join(&wire.Testimony{History: []byte{4}, Segment: 1 << 31}))
	f.Fuzz(func(t *testing.T, data []byte) {
		var parts []*wire.Testimony
		for len(data) >= 2 {
			size := min(int(binary.BigEndian.Uint16(data)), len(data)-2)
			m := &wire.Testimony{}
			if proto.Unmarshal(data[2:2+size], m) == nil {
				parts = append(parts, m)
			}
			data = data[2+size:]
		}
		s, segments, err := readReport("larry", parts...)
		if err != nil {
			if lot.CodeOf(err) != lot.Usage {
				t.Fatal(err)
			}
			return
		}
		received, kept := 0, 0
		for _, p := range parts {
			received += len(p.GetHistory())
		}
		for _, b := range segments {
			kept += len(b)
		}
		if kept != received || kept > 2*history.SegmentSize || len(segments) > 2 {
			t.Errorf("kept %d bytes of history in %d segments, received %d", kept, len(segments), received)
		}
		if s.Gates < 0 || s.Gates > lot.MaxGates || s.Spaces < 0 {
			t.Errorf("%d gates, %d spaces", s.Gates, s.Spaces)
		}
		for host, spans := range s.Seen {
			if !lot.ValidName(host.Node) {
				t.Errorf("invalid host %q", host.Node)
			}
			for _, x := range spans {
				if x.First < 1 || x.Last < x.First || x.Last > crdt.MaxSeq {
					t.Errorf("invalid sequence numbers %v", x)
				}
			}
		}
		for _, l := range s.Entries.All() {
			if _, err := lot.ParsePlate(string(l.Plate)); err != nil || l.First < 1 || l.First > crdt.MaxSeq || !lot.ValidName(l.Host.Node) {
				t.Errorf("invalid entry %v", l)
			}
		}
	})
}

func TestInvalidReportsAreRefused(t *testing.T) {
	valid := func() *wire.Testimony {
		return &wire.Testimony{
			State: &wire.Testimony_State{
				Incarnation: 7, Digest: make([]byte, 16), Spaces: 100, Gates: 12, Running: []uint32{12},
				Version: &wire.Version{Rows: []*wire.Version_Row{{Replica: &wire.Replica{Node: "larry", Incarnation: 7}, Max: crdt.MaxSeq, Cloud: []uint64{crdt.MaxSeq}}}},
				Alive:   []*wire.Replica{{Node: "gary", Incarnation: 1}},
			},
			Live: []*wire.Testimony_Live{{Row: 0, Seq: crdt.MaxSeq, Plate: "A"}}, History: []byte("x"),
		}
	}
	for name, c := range map[string]struct {
		change  func(*wire.Testimony)
		isValid bool
	}{
		"a valid report":             {func(*wire.Testimony) {}, true},
		"a short digest":             {func(m *wire.Testimony) { m.State.Digest = make([]byte, 15) }, false},
		"a long digest":              {func(m *wire.Testimony) { m.State.Digest = make([]byte, 17) }, false},
		"no name of a live node":     {func(m *wire.Testimony) { m.State.Alive[0].Node = "" }, false},
		"no name of a replica":       {func(m *wire.Testimony) { m.State.Version.Rows[0].Replica.Node = "" }, false},
		"a replica without changes":  {func(m *wire.Testimony) { m.State.Version.Rows[0].Max = 0 }, true},
		"a high number":              {func(m *wire.Testimony) { m.State.Version.Rows[0].Max++ }, false},
		"the number 0":               {func(m *wire.Testimony) { m.State.Version.Rows[0].Cloud[0] = 0 }, false},
		"a high single number":       {func(m *wire.Testimony) { m.State.Version.Rows[0].Cloud[0]++ }, false},
		"an entry of no replica":     {func(m *wire.Testimony) { m.Live[0].Row = 1 }, false},
		"an entry without a plate":   {func(m *wire.Testimony) { m.Live[0].Plate = "" }, false},
		"an entry with the number 0": {func(m *wire.Testimony) { m.Live[0].Seq = 0 }, false},
		"an entry with a high one":   {func(m *wire.Testimony) { m.Live[0].Seq++ }, false},
		"a second segment only":      {func(m *wire.Testimony) { m.Segment = 1 }, false},
		"a third segment":            {func(m *wire.Testimony) { m.Segment = 2 }, false},
	} {
		m := valid()
		c.change(m)
		_, _, err := readReport("larry", m)
		if c.isValid && err != nil {
			t.Errorf("reading a report (%s): got %v, want nil", name, err)
		}
		if !c.isValid && err == nil {
			t.Errorf("reading a report (%s) succeeded, want an error", name)
		}
	}
	if _, _, err := readReport("larry", valid(), valid()); err == nil {
		t.Error("a report with two states is accepted")
	}
	full := &nodeReport{}
	if err := full.add("larry", &wire.Testimony{History: make([]byte, history.SegmentSize)}); err != nil {
		t.Errorf("the longest history: %v", err)
	}
	if err := full.add("larry", &wire.Testimony{History: []byte("x")}); err == nil {
		t.Error("a history that is too long is accepted")
	}
}

// A node's report must list all its vehicles, wherever they entered, even if that takes several messages.
func TestReportHasAllEntries(t *testing.T) {
	larry := lot.Host{Node: "larry", Incarnation: 1}
	bus := event.NewBus(larry)
	a := &Auditor{
		Self: larry, Ledger: replica.New(larry, crdt.DefaultLog, time.Now, bus), View: cluster.NewView(larry, bus),
		Running: func() []lot.GateID { return nil }, Faults: func() []fault.Fault { return nil },
	}
	gary := crdt.New(crdt.NewReplica("gary", 2), 1)
	want := make(map[crdt.Dot]lot.Plate)
	for i := range 5000 {
		a.Ledger.Update(func(d *crdt.Document) []crdt.Mutation {
			return []crdt.Mutation{d.Enter(time.Now(), lot.Plate(fmt.Sprint("LARRY ", i)), 1)}
		})
		entry := gary.Enter(time.Now(), lot.Plate(fmt.Sprint("GARY ", i)), 1)
		if err := a.Ledger.Merge([]crdt.Mutation{entry}, replica.Delivery{Via: event.Gossip}); err != nil {
			t.Fatal(err)
		}
		want[crdt.Dot{Replica: a.Ledger.Self(), Seq: uint64(i) + 1}] = lot.Plate(fmt.Sprint("LARRY ", i))
		want[entry.Dot] = entry.Plate
	}
	var parts []*wire.Testimony
	_ = a.Report(&wire.TestifyRequest{Live: true}, func(t *wire.Testimony) error {
		parts = append(parts, t)
		return nil
	})
	state, _, err := readReport("larry", parts...)
	if err != nil || len(parts) < 2 {
		t.Fatalf("%d parts, %v", len(parts), err)
	}
	got := make(map[crdt.Dot]lot.Plate)
	for _, e := range state.Entries.All() {
		got[crdt.Dot{Replica: crdt.ReplicaOf(e.Host), Seq: e.First}] = e.Plate
	}
	if !maps.Equal(got, want) {
		t.Errorf("the report has %d entries, want %d", len(got), len(want))
	}
}
