package main

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// A model is the definition of an add-wins set. It maps each change that a replica has to all changes that its maker had.
type model map[Dot]modelChange

type modelChange struct {
	Change
	hadSeen model
}

// plates returns the plates with an entry that no other change of the plate has seen.
func (m model) plates() (plates []string) {
	for dot, entry := range m {
		isInside := !entry.IsExit
		for _, other := range m {
			if _, hasSeen := other.hadSeen[dot]; hasSeen && other.Plate == entry.Plate {
				isInside = false
			}
		}
		if isInside {
			plates = append(plates, entry.Plate)
		}
	}
	slices.Sort(plates)
	return slices.Compact(plates)
}

// withoutGaps returns the changes that count: those of which m also has all earlier changes of the same node.
func (m model) withoutGaps() model {
	counted := maps.Clone(m)
	for dot := range m {
		for seq := 1; seq < dot.Seq; seq++ {
			if _, ok := m[Dot{dot.Node, seq}]; !ok {
				delete(counted, dot)
			}
		}
	}
	return counted
}

// hasAllCauses reports whether m has everything that its changes have seen. Until then, a Lot may show an entry too long.
func (m model) hasAllCauses() bool {
	for _, c := range m {
		for dot := range c.hadSeen {
			if _, ok := m[dot]; !ok {
				return false
			}
		}
	}
	return true
}

// Three replicas record changes. Pushes get lost, repeated and reordered, and pulls break off.
func TestLotAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"larry", "gary", "harry"}
		lots, models := map[string]Lot{}, map[string]model{}
		for _, name := range names {
			lots[name], models[name] = Lot{}, model{}
		}
		made, pushed, anyNode := model{}, []Change{}, rapid.SampledFrom(names)
		deliver := func(to string, changes ...Change) {
			for _, c := range changes {
				lots[to].Merge(c)
				models[to][c.Dot] = made[c.Dot]
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"record": func(t *rapid.T) {
				at := anyNode.Draw(t, "at")
				c := Change{Plate: rapid.SampledFrom([]string{"A", "B"}).Draw(t, "plate"), IsExit: rapid.Bool().Draw(t, "exit")}
				c = lots[at].Record(at, c)
				made[c.Dot], pushed = modelChange{c, models[at].withoutGaps()}, append(pushed, c)
				models[at][c.Dot] = made[c.Dot]
			},
			"push": func(t *rapid.T) {
				if len(pushed) > 0 {
					deliver(anyNode.Draw(t, "to"), rapid.SampledFrom(pushed).Draw(t, "change"))
				}
			},
			"pull": func(t *rapid.T) {
				to := anyNode.Draw(t, "to")
				delta := lots[anyNode.Draw(t, "from")].Since(lots[to].Version())
				deliver(to, delta[:len(delta)-rapid.IntRange(0, len(delta)).Draw(t, "cut off")]...)
			},
			"": func(t *rapid.T) {
				for _, name := range names {
					m := models[name].withoutGaps()
					if got := slices.Sorted(maps.Keys(lots[name].Vehicles())); m.hasAllCauses() && !slices.Equal(got, m.plates()) {
						t.Fatalf("%s has %q, want %q", name, got, m.plates())
					}
				}
			},
		})

		for _, to := range names {
			for _, from := range names {
				deliver(to, lots[from].Since(lots[to].Version())...)
			}
			got := lots[to].Vehicles()
			if !slices.Equal(slices.Sorted(maps.Keys(got)), made.plates()) || string(encode(got)) != string(encode(lots["larry"].Vehicles())) {
				t.Fatalf("in the end %s has %v and larry %v, want %q", to, got, lots["larry"].Vehicles(), made.plates())
			}
		}
	})
}
