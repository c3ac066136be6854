package story

import (
	"slices"

	"parking/lot"
	"parking/node/lab/history"
)

// A changeSet has a bit for each change that a user has made, by its number in the story.
type changeSet [(maxCommands + 63) / 64]uint64

func (s changeSet) has(c *record) bool { return s[c.index/64]&(1<<(c.index%64)) != 0 }

func (s *changeSet) add(c *record) { s[c.index/64] |= 1 << (c.index % 64) }

func (s *changeSet) merge(o changeSet) {
	for i := range s {
		s[i] |= o[i]
	}
}

// A knowledge bounds the changes that a replica has at one point of a play. Invariant: possible includes certain.
type knowledge struct{ certain, possible changeSet }

// isUnsure reports whether plays differ in what the replica has of a change.
func (k knowledge) isUnsure(c *record) bool {
	return k.possible.has(c) && (!k.certain.has(c) || c.isRacy)
}

// changes has the changes that the story has typed so far.
type changes struct {
	all      changeSet
	vehicles map[lot.Plate][]*record // the entries and exits of each vehicle
	settings map[string][]*record    // by name
	initial  map[string][]int        // the values with which processes have opened a lot
}

func (cs *changes) add(c *record) {
	cs.all.add(c)
	if c.Kind == history.Set {
		cs.settings[c.Setting.Name] = append(cs.settings[c.Setting.Name], c)
	} else {
		cs.vehicles[c.Plate] = append(cs.vehicles[c.Plate], c)
	}
}

// presence reports whether a vehicle is in a replica: whether the replica has an entry that none of its exits has seen.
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

// taken bounds the number of vehicles in a replica.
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

// setting bounds the value of a setting in a replica. In a play, the later line wins.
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

// predict returns the code with which a replica refuses an entry or an exit, or "". isSure is false if plays differ in that.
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

// isReproducible reports whether each play makes the change r at a replica, with the same effect as in the session.
func (cs *changes) isReproducible(k knowledge, r *record) bool {
	if r.Kind == history.Set { // in the session, clocks have ranked concurrent settings; a doubtful one may take effect late
		mayOverride := func(c *record) bool { return c.Stamp > r.Stamp || c.isRacy }
		return !slices.ContainsFunc(cs.settings[r.Setting.Name], mayOverride)
	}
	code, isSure := cs.predict(k, r)
	return isSure && code == "" && !cs.hasMissed(k, r) && !cs.hasSeenMore(k, r)
}

// hasMissed reports whether the change r was made without an earlier change of its vehicle that the replica may have.
func (cs *changes) hasMissed(k knowledge, r *record) bool {
	if r.isLoaded {
		return false
	}
	return slices.ContainsFunc(cs.vehicles[r.Plate], func(c *record) bool { return k.possible.has(c) && !r.saw.has(c) })
}

// hasSeenMore reports whether the change r was made after a change of its vehicle that the replica may lack.
func (cs *changes) hasSeenMore(k knowledge, r *record) bool {
	return slices.ContainsFunc(cs.vehicles[r.Plate], func(c *record) bool { return r.saw.has(c) && !k.certain.has(c) })
}
