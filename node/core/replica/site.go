package replica

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"parking/lot"
	"parking/lot/crdt"
	"parking/lot/spans"
	"parking/lot/wire"
)

// The keys of the document's registers. Each gate has a register for its claims. Each setting has a
// register. Each replica has a register for each gate, in which it counts the vehicles that it lets through.
const (
	claimPrefix   = "claim/"
	countPrefix   = "tally/"
	settingPrefix = "set/"
	keyGates      = settingPrefix + "gates"
	keySpaces     = settingPrefix + "spaces"
)

func claimKey(g lot.GateID) string { return claimPrefix + strconv.Itoa(int(g)) }

// claimedGate returns the gate whose claims are in the register with this key.
func claimedGate(key string) lot.GateID {
	g, _ := strconv.Atoi(strings.TrimPrefix(key, claimPrefix)) // 0 if a newer version of parking wrote the key
	return lot.GateID(g)
}

// ClaimsAfter returns the sequence numbers above seq with which a replica has claimed gates. It returns none if the log of
// s no longer reaches back to seq.
func ClaimsAfter(s *Store, r crdt.Replica, seq uint64) (claims spans.Set) {
	s.View(func(d *crdt.Document) {
		for _, m := range d.After(r, seq) {
			if strings.HasPrefix(m.Key, claimPrefix) {
				claims.Insert(m.Dot.Seq)
			}
		}
	})
	return claims
}

func settingKey(setting string) string { return settingPrefix + setting }
func countKey(g lot.GateID, r crdt.Replica) string {
	return fmt.Sprintf("%s%d/%016x", countPrefix, g, r.Incarnation())
}

func marshal(m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		panic(err) // impossible: all messages of this package can be encoded
	}
	return b
}

// Site implements lot.Ledger.
func (s *Store) Site() lot.Site { return *s.site.Load() }

// readSite reads the settings and the gate claims from the document's registers.
func readSite(d *crdt.Document) lot.Site {
	s := lot.Site{Gates: setting(d, keyGates), Spaces: setting(d, keySpaces), Claims: make(map[lot.GateID][]lot.Claim)}
	for g := lot.GateID(1); int(g) <= lot.MaxGates; g++ {
		if all := claims(d, g); len(all) > 0 {
			s.Claims[g] = all
		}
	}
	return s
}

// claims returns the claims to a gate. After a partition, there may be several.
func claims(d *crdt.Document, g lot.GateID) (all []lot.Claim) {
	for _, s := range d.Siblings(claimKey(g)) {
		var w wire.Claim
		err := proto.Unmarshal(s.Value, &w)
		if err != nil || !lot.ValidName(w.GetNode()) {
			continue
		}
		all = append(all, lot.Claim{
			Host:   lot.Host{Node: w.GetNode(), Incarnation: w.GetIncarnation()},
			Epoch:  w.GetEpoch(),
			Reason: w.GetReason(),
		})
	}
	return all
}

func setClaim(d *crdt.Document, now time.Time, g lot.GateID, c lot.Claim) crdt.Mutation {
	return d.Set(now, claimKey(g), marshal(&wire.Claim{
		Node:        c.Host.Node,
		Incarnation: c.Host.Incarnation,
		Epoch:       c.Epoch,
		Reason:      c.Reason,
	}))
}

// decodeSetting returns the value in a setting's register, and whether the value comes from a node's configuration and
// not from a user. ok is false if the value is out of bounds.
func decodeSetting(key string, b []byte) (value int, isInitial, ok bool) {
	highest := int64(lot.MaxSpaces)
	if key == keyGates {
		highest = lot.MaxGates
	}
	var w wire.Setting
	if err := proto.Unmarshal(b, &w); err != nil {
		return 0, false, false
	}
	if w.GetValue() < 1 || w.GetValue() > highest {
		return 0, false, false
	}
	return int(w.GetValue()), w.GetFounding(), true
}

// setting returns the value of a setting, or 0 if no node has written the setting yet.
func setting(d *crdt.Document, key string) int {
	value, _ := settingAndSource(d, key)
	return value
}

// settingAndSource returns the value of a setting, and whether a user has set it. A user's value wins over a value from
// a node's configuration. If all values come from configurations, the earliest wins. So a node that starts alone
// changes nothing in the cluster that it joins later.
func settingAndSource(d *crdt.Document, key string) (value int, byUser bool) {
	for _, s := range d.Siblings(key) { // the latest value comes first, and wins among those of users
		v, isInitial, ok := decodeSetting(key, s.Value)
		if !ok {
			continue
		}
		value = v
		if !isInitial {
			return value, true
		}
	}
	return value, false
}

func setSetting(d *crdt.Document, now time.Time, key string, value int, isInitial bool) crdt.Mutation {
	return d.Set(now, key, marshal(&wire.Setting{Value: int64(value), Founding: isInitial}))
}

// countPassage counts a vehicle that passed a gate, in the counter that the document's author has for this gate.
func countPassage(d *crdt.Document, now time.Time, g lot.GateID, out bool) crdt.Mutation {
	key := countKey(g, d.Author())
	var w wire.Tally
	for _, s := range d.Siblings(key) {
		_ = proto.Unmarshal(s.Value, &w)
	}
	if out {
		w.Out++
	} else {
		w.In++
	}
	return d.Set(now, key, marshal(&w))
}

// Passed implements lot.Ledger. It adds up the counters that the replicas keep for each gate.
func (s *Store) Passed() map[lot.GateID]lot.Passed {
	sums := make(map[lot.GateID]lot.Passed)
	s.View(func(d *crdt.Document) {
		for _, key := range d.Keys() {
			var g lot.GateID
			if _, err := fmt.Sscanf(key, countPrefix+"%d/", &g); err != nil {
				continue // the register is not a counter
			}
			sum := sums[g]
			for _, s := range d.Siblings(key) {
				var w wire.Tally
				if err := proto.Unmarshal(s.Value, &w); err == nil {
					sum.In += w.GetIn()
					sum.Out += w.GetOut()
				}
			}
			sums[g] = sum
		}
	})
	return sums
}

// AdoptCluster gives this node the settings and gate claims of the cluster whose state it has just merged. The node
// needs this if it started alone, with initial settings and claims of its own. Nothing changes for the cluster: if its
// nodes change a setting or a claim at the same time, their change wins, even if this node's clock is ahead.
// AdoptCluster reports whether anything changed for this node.
func (s *Store) AdoptCluster() bool {
	adopted := s.Update(func(d *crdt.Document) (ms []crdt.Mutation) {
		for _, key := range []string{keyGates, keySpaces} {
			if value, ok := foreignInitialValue(d, key); ok {
				ms = append(ms, setSetting(d, s.now(), key, value, true))
			}
		}
		for g := lot.GateID(1); int(g) <= lot.MaxGates; g++ {
			var theirs lot.Claim
			ours := false
			for _, c := range claims(d, g) {
				if c.Host == s.self {
					ours = true
				} else if c.Compare(theirs) > 0 {
					theirs = c
				}
			}
			if ours && theirs.Epoch > 0 {
				ms = append(ms, setClaim(d, s.now(), g, theirs))
			}
		}
		return ms
	})
	return len(adopted) > 0
}

// foreignInitialValue returns the initial value that another node wrote for a setting. ok is false unless
// both this replica and another one wrote an initial value, and no user has set one, which a write would supersede.
func foreignInitialValue(d *crdt.Document, key string) (value int, ok bool) {
	var ours bool
	for _, s := range d.Siblings(key) {
		v, isInitial, ok := decodeSetting(key, s.Value)
		switch {
		case !ok:
		case !isInitial:
			return 0, false
		case s.Dot.Replica == d.Self():
			ours = true
		default:
			value = v
		}
	}
	return value, ours && value > 0
}

// Setting returns the value of a setting, and whether a user has set it. If not, the value comes from the
// configuration of the cluster's first node.
func (s *Store) Setting(name string) (value int, byUser bool) {
	s.View(func(d *crdt.Document) { value, byUser = settingAndSource(d, settingKey(name)) })
	return value, byUser
}
