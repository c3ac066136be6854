package watch

import (
	"errors"
	"reflect"
	"testing"

	"parking/lot"
)

// The hub must reject an event with a missing or invalid field that the live page needs.
func TestEachNeededFieldIsChecked(t *testing.T) {
	gary := lot.Host{Node: "gary", Incarnation: 7 << 32}
	snapshot := func(change func(*Event)) *Event {
		n := NodeState{Name: "gary", Life: "gary/00000007", Digest: "d", Gates: []lot.GateID{}, Sees: []string{}}
		e := &Event{Kind: KindSnapshot, Node: "gary", Part: true, Nodes: []NodeState{n}, Lots: map[string][]LotChange{"d": {}}}
		change(e)
		return e
	}
	for _, c := range []struct {
		valid  *Event
		needed []string
	}{
		{&Event{Kind: KindLife, Turn: TurnLeaving}, []string{"Turn"}},
		{&Event{Kind: KindChange, Digest: "d", Taken: new(0)}, []string{"Digest", "Taken"}},
		{&Event{Kind: KindMerge, Digest: "d", Taken: new(0)}, []string{"Digest", "Taken"}},
		{&Event{Kind: KindLost}, nil},
		{&Event{Kind: KindGate, Gates: []lot.GateID{1, lot.MaxGates}, On: new(false)}, []string{"On"}},
		{&Event{Kind: KindMember}, nil},
		{&Event{Kind: KindFault, On: new(false)}, []string{"On"}},
		{&Event{Kind: KindRefused}, nil},
		{&Event{Kind: KindCommand, OK: new(false)}, []string{"OK"}},
		{&Event{Kind: KindVerdict}, nil},
		{&Event{Kind: KindGroup, Group: new(GroupState)}, []string{"Group"}},
		{snapshot(func(*Event) {}), []string{"Part", "Nodes", "Lots"}},
	} {
		c.valid.Node = "gary"
		if err := c.valid.check(gary); err != nil {
			t.Errorf("checking a valid %s event: got %v, want nil; event: %+v", c.valid.Kind, err, c.valid)
		}
		for _, field := range c.needed {
			e := *c.valid
			reflect.ValueOf(&e).Elem().FieldByName(field).SetZero()
			if err := e.check(gary); !errors.Is(err, errMalformed) {
				t.Errorf("%s without %s: %v", e.Kind, field, err)
			}
		}
		e := *c.valid
		if e.Node = "moe"; e.Kind != KindSnapshot && !errors.Is(e.check(gary), errMalformed) {
			t.Errorf("gary sent %s about moe: %v", e.Kind, e.check(gary))
		}
	}
	for _, turn := range []string{TurnPaused, TurnResumed} { // the only events that a node may report about another
		if err := (&Event{Kind: KindLife, Node: "moe", Turn: turn}).check(gary); err != nil {
			t.Errorf("moe %s: %v", turn, err)
		}
	}
	for _, turn := range []string{TurnStarted, TurnLeft, TurnDied, TurnSilent, TurnHeard} { // only the hub may report these, never a node
		if err := (&Event{Kind: KindLife, Node: "gary", Turn: turn}).check(gary); !errors.Is(err, errMalformed) {
			t.Errorf("gary %s: %v", turn, err)
		}
	}
	for _, g := range []lot.GateID{-1, 0, lot.MaxGates + 1} {
		if err := (&Event{Kind: KindGate, Node: "gary", Gates: []lot.GateID{1, g}, On: new(true)}).check(gary); !errors.Is(err, errMalformed) {
			t.Errorf("gate %d: %v", g, err)
		}
	}
	for _, c := range []struct {
		change func(*Event)
		want   error
	}{
		{func(e *Event) { e.Nodes[0].Life = "gary/00000008" }, errRestarted},
		{func(e *Event) { e.Nodes[0].Name = "moe" }, errMalformed},
		{func(e *Event) { e.Nodes = append(e.Nodes, e.Nodes[0]) }, errMalformed},
		{func(e *Event) { e.Nodes[0].Digest = ""; e.Lots = map[string][]LotChange{"": {}} }, errMalformed},
		{func(e *Event) { e.Nodes[0].Gates = nil }, errMalformed},
		{func(e *Event) { e.Nodes[0].Sees = nil }, errMalformed},
		{func(e *Event) { e.Lots = map[string][]LotChange{"e": {}} }, errMalformed},
	} {
		if e := snapshot(c.change); !errors.Is(e.check(gary), c.want) {
			t.Errorf("%+v: %v, want %v", e, e.check(gary), c.want)
		}
	}
}
