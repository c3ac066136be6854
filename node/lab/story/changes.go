package story

import (
	"slices"

	"parking/lot"
	"parking/node/lab/history"
)

// A changeSet is a bitset of users' changes, indexed by record.index.
type changeSet [(maxCommands + 63) / 64]uint64

func (s changeSet) has(c *record) bool { return s[c.index/64]&(1<<(c.index%64)) != 0 }

func (s *changeSet) add(c *record) { s[c.index/64] |= 1 << (c.index % 64) }

func (s *changeSet) merge(o changeSet) {
	for i := range s {
		s[i] |= o[i]
	}
}

// A knowledge bounds the changes that a replica has at some point in the script: it has the certain ones in every
// replay, and the possible ones in at least some. possible always includes certain.
type knowledge struct{ certain, possible changeSet }

// isUnsure reports whether c's effect on the replica can vary between replays.
func (k knowledge) isUnsure(c *record) bool {
	return k.possible.has(c) && (!k.certain.has(c) || c.isRacy)
}

// changes holds the changes scripted so far, and predicts a replica's state from them.
type changes struct {
	all      changeSet
	vehicles map[lot.Plate][]*record // entries and exits, in script order
	settings map[string][]*record    // by name
	initial  map[string][]int        // the values that each setting was bootstrapped with
}

func (cs *changes) add(c *record) {
	cs.all.add(c)
	if c.Kind == history.Set {
		cs.settings[c.Setting.Name] = append(cs.settings[c.Setting.Name], c)
	} else {
		cs.vehicles[c.Plate] = append(cs.vehicles[c.Plate], c)
	}
}

// presence reports whether p is parked, meaning that it has an entry that no exit has observed (add wins).
func (cs *changes) presence(k knowledge, p lot.Plate) (in, isSure bool) {
	var removed changeSet
	for _, c := range slices.Backward(cs.vehicles[p]) {
		switch {
		case k.isUnsure(c):
			return false, false
		case !k.certain.has(c):
		case c.Kind == history.Exited:
			removed.merge(c.saw)
		case !removed.has(c):
			in = true
		}
	}
	return in, true
}

// taken returns bounds on the replica's occupancy.
func (cs *changes) taken(k knowledge) (least, most int) {
	for p := range cs.vehicles {
		switch in, isSure := cs.presence(k, p); {
		case in:
			least++
			most++
		case !isSure:
			most++
		}
	}
	return least, most
}

// setting returns bounds on a setting's value. A replay is sequential, so the last write in the script wins.
func (cs *changes) setting(k knowledge, name string) (least, most int) {
	var values []int
	for _, c := range slices.Backward(cs.settings[name]) {
		if !k.possible.has(c) {
			continue
		}
		values = append(values, c.Setting.Value)
		if !k.isUnsure(c) {
			return slices.Min(values), slices.Max(values)
		}
	}
	values = append(values, cs.initial[name]...)
	if len(cs.initial[name]) == 0 {
		values = append(values, defaultSettings[name])
	}
	return slices.Min(values), slices.Max(values)
}

// predict returns the error code that the entry or exit r gets in a replay, or "" for success. isSure is false if that
// depends on timing.
func (cs *changes) predict(k knowledge, r *record) (code lot.Code, isSure bool) {
	fewestGates, mostGates := cs.setting(k, "gates")
	if int(r.Gate) > fewestGates {
		return lot.Range, int(r.Gate) > mostGates
	}
	switch in, isSure := cs.presence(k, r.Plate); {
	case r.isExit() && !in:
		return lot.Absent, isSure
	case r.isExit():
		return "", true
	case in || !isSure:
		return lot.Present, isSure
	case !r.isAtGate() && !r.by.usesRaft():
		return "", true
	}
	fewestSpaces, mostSpaces := cs.setting(k, "spaces")
	least, most := cs.taken(k)
	if most < fewestSpaces {
		return "", true
	}
	return lot.Full, least >= mostSpaces
}

// isReproducible reports whether the change r succeeds with its original effect in every replay.
func (cs *changes) isReproducible(k knowledge, r *record) bool {
	if r.Kind == history.Set { // an earlier write may have won by timestamp originally, or may land late in a replay
		mayOverride := func(c *record) bool { return c.Stamp > r.Stamp || c.isRacy }
		return !slices.ContainsFunc(cs.settings[r.Setting.Name], mayOverride)
	}
	code, isSure := cs.predict(k, r)
	return isSure && code == "" && !cs.hasMissed(k, r) && !cs.hasSeenMore(k, r)
}

// hasMissed reports whether r originally missed a change to its vehicle that it might see in a replay.
func (cs *changes) hasMissed(k knowledge, r *record) bool {
	if r.isLoaded {
		return false
	}
	return slices.ContainsFunc(cs.vehicles[r.Plate], func(c *record) bool { return k.possible.has(c) && !r.saw.has(c) })
}

// hasSeenMore reports whether r originally saw a change to its vehicle that it might miss in a replay.
func (cs *changes) hasSeenMore(k knowledge, r *record) bool {
	return slices.ContainsFunc(cs.vehicles[r.Plate], func(c *record) bool { return r.saw.has(c) && !k.certain.has(c) })
}
