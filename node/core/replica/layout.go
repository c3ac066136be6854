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

// Settings, claims and counters are stored in the document's multi-value registers, under these keys. There is one
// register per setting and one per gate for its claims. Counters have one per gate and replica, so that concurrent
// increments never conflict.
const (
	claimPrefix   = "claim/"
	countPrefix   = "tally/"
	settingPrefix = "set/"
	keyGates      = settingPrefix + "gates"
	keySpaces     = settingPrefix + "spaces"
)

func claimKey(g lot.GateID) string { return claimPrefix + strconv.Itoa(int(g)) }

// claimedGate is the inverse of claimKey.
func claimedGate(key string) lot.GateID {
	g, _ := strconv.Atoi(strings.TrimPrefix(key, claimPrefix)) // 0 for an unknown key from a newer release
	return lot.GateID(g)
}

// ClaimsAfter returns the sequence numbers of r's gate claims after seq. The result is empty if the mutation log no
// longer reaches back that far.
func (s *Store) ClaimsAfter(r crdt.Replica, seq uint64) (claims spans.Set) {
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
		panic(err) // unreachable: our messages always encode
	}
	return b
}

// Layout returns the lot's settings and gate claims without locking. The caller must not modify the result.
func (s *Store) Layout() lot.Layout { return *s.layout.Load() }

func readLayout(d *crdt.Document) lot.Layout {
	layout := lot.Layout{Gates: setting(d, keyGates), Spaces: setting(d, keySpaces), Claims: make(map[lot.GateID][]lot.Claim)}
	for g := lot.GateID(1); int(g) <= lot.MaxGates; g++ {
		if all := claims(d, g); len(all) > 0 {
			layout.Claims[g] = all
		}
	}
	return layout
}

// claims returns g's current claims, skipping malformed ones. There are several if nodes claimed it concurrently, as in
// a partition.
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

// decodeSetting decodes a setting's register value. isInitial means that it came from a node's configuration rather
// than from a user. ok is false if it is malformed or out of range.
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

// setting returns a setting's effective value, or 0 if it is unset.
func setting(d *crdt.Document, key string) int {
	value, _ := settingAndSource(d, key)
	return value
}

// settingAndSource resolves concurrent writes to a setting. The newest value set by a user wins. Failing that, the
// oldest initial value wins, so that a node that starts alone doesn't reconfigure the cluster that it later joins.
func settingAndSource(d *crdt.Document, key string) (value int, byUser bool) {
	for _, s := range d.Siblings(key) { // newest first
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

// countPassage increments the current author's entry or exit counter for gate g.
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

// Passed returns the total number of entries and exits at each gate, summed over all replicas' counters.
func (s *Store) Passed() map[lot.GateID]lot.Passed {
	sums := make(map[lot.GateID]lot.Passed)
	s.View(func(d *crdt.Document) {
		for _, key := range d.Keys() {
			var g lot.GateID
			if _, err := fmt.Sscanf(key, countPrefix+"%d/", &g); err != nil {
				continue // not a counter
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

// AdoptCluster drops the initial settings and gate claims that this node made while it was alone, in favour of those of
// the cluster whose state it has just merged. It reports whether there were any to drop.
//
// It does so by writing the cluster's values back unchanged: claims keep their epochs, and settings stay marked as
// initial. A concurrent change in the cluster therefore wins even if this node's clock is ahead.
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

// foreignInitialValue returns another node's initial value for a setting, if it conflicts with one of ours. ok is false
// if a user has set a value, because rewriting the register would supersede that too.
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

// Setting returns the named setting's value, or 0 if it is unset, and reports whether a user set it. A value that no
// user has set comes from the configuration of the cluster's first node.
func (s *Store) Setting(name string) (value int, byUser bool) {
	s.View(func(d *crdt.Document) { value, byUser = settingAndSource(d, settingKey(name)) })
	return value, byUser
}
