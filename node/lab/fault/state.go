package fault

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/event"
	"parking/node/event/news"
	"parking/node/member"
)

const (
	maxRecords     = 4 * MaxFaults // active faults per cluster; counting tombstones, a node stores up to twice as many
	maxAcked       = 1 << 12       // bounds state.acked
	releaseTimeout = time.Minute   // how long an entry stays in state.released
)

// A state is this node's replica of the fault records, plus how far each peer has caught up with it.
type state struct {
	records   map[uint64]record // by ID
	version   uint64            // incremented whenever a record changes; meaningful only locally
	changedAt time.Time         // time of the last increment
	learned   map[uint64]uint64 // fault ID to the version that first included it
	acked     map[uint64]uint64 // incarnation to the highest version that the process is known to have
	// released remembers when a user's heal removed each running endpoint, so that we can still deliver the heal to it.
	// Tombstones carry no addresses, and if the node restarted behind the cut, the view may only list its predecessor.
	released map[cluster.Member]time.Time
}

// all returns the records in the order this node learned of them.
func (s *state) all() []record {
	return slices.SortedStableFunc(maps.Values(s.records), func(a, b record) int {
		return cmp.Compare(s.learned[a.ID], s.learned[b.ID])
	})
}

// active is like all but omits tombstones.
func (s *state) active() []record { return slices.DeleteFunc(s.all(), record.isTombstone) }

// put stores r and reports whether anything changed. At capacity, a new record evicts the oldest tombstone, which may be r
// itself. If there is none, r is dropped.
func (s *state) put(r record) (changed bool) {
	old, isKnown := s.records[r.ID]
	if isKnown && old.equal(r) {
		return false
	}
	if !isKnown && len(s.records) >= 2*maxRecords {
		tombstones := slices.DeleteFunc(append(s.all(), r), func(r record) bool { return !r.isTombstone() })
		if len(tombstones) == 0 {
			return false
		}
		oldest := slices.MinFunc(tombstones, func(a, b record) int {
			return cmp.Or(a.healed.at.Compare(b.healed.at), cmp.Compare(a.ID, b.ID))
		})
		if oldest.ID == r.ID {
			return false
		}
		delete(s.records, oldest.ID)
		delete(s.learned, oldest.ID)
	}
	for name, e := range old.endpoints {
		_, isEndpoint := r.endpoints[name]
		isHealedByUser := !isEndpoint && r.healed.by != ""
		if isHealedByUser && e.life == running && e.addr != "" {
			s.released[e.member(name)] = time.Now()
		}
	}
	s.version++
	s.changedAt = time.Now()
	s.records[r.ID] = r
	if s.learned[r.ID] == 0 {
		s.learned[r.ID] = s.version
	}
	return true
}

// ack records that the given processes have everything up to version.
func (s *state) ack(version uint64, incarnations ...uint64) {
	if len(s.acked) > maxAcked {
		clear(s.acked) // safe, because live processes will ack again
	}
	for _, i := range incarnations[:min(len(incarnations), maxAcked)] {
		s.acked[i] = max(s.acked[i], version)
	}
}

// lags reports whether m has yet to acknowledge our current version.
func (s *state) lags(m cluster.Member) bool { return !m.Self && s.acked[m.Incarnation] < s.version }

// snapshot encodes all records and their holders, the processes known to be up to date. It also returns the version.
func (c *Controller) snapshot() (*wire.KnownFaults, uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := new(wire.KnownFaults)
	for _, r := range c.all() {
		w.Records = append(w.Records, encodeRecord(r))
	}
	for incarnation, version := range c.acked {
		if version == c.version && version > 0 {
			w.Holders = append(w.Holders, incarnation)
		}
	}
	return w, c.version
}

// merge merges a peer's records, skipping malformed ones. If the peer has everything we do, then so do the holders it
// lists, and all of them count as acked. That makes a change cost O(n) exchanges rather than O(n²).
func (c *Controller) merge(from uint64, w *wire.KnownFaults) {
	c.mu.Lock()
	defer c.mu.Unlock()
	shared := make(map[uint64]bool)
	for _, sent := range w.GetRecords() {
		theirs, err := decodeRecord(sent)
		if err != nil {
			continue
		}
		merged := theirs
		if own, isKnown := c.records[theirs.ID]; isKnown {
			merged = own.merge(theirs)
		}
		c.store(merged)
		if merged.equal(theirs) {
			shared[theirs.ID] = true
		}
	}
	senderLags := slices.ContainsFunc(c.all(), func(r record) bool { return !shared[r.ID] })
	if !senderLags {
		c.ack(c.version, append([]uint64{from}, w.GetHolders()...)...)
	}
}

// update applies change to every active record. change runs with c.mu held.
func (c *Controller) update(change func(record) record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.active() {
		c.store(change(r))
	}
}

// add merges a locally created record into the state.
func (c *Controller) add(r record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if own, isKnown := c.records[r.ID]; isKnown {
		r = own.merge(r)
	}
	c.store(r)
}

// store saves r and puts it into effect on this node. Every change to a record, local or remote, goes through here. The
// caller must hold c.mu.
func (c *Controller) store(r record) {
	old, isKnown := c.records[r.ID]
	if !c.put(r) {
		return
	}
	defer c.changed.Send()
	if !isKnown && len(r.Links) > 0 {
		event.On[Fault](c.cfg.Bus).Emit(r.Fault)
	}
	switch {
	case r.isTombstone() && c.clockFault != nil && c.clockFault.ID == r.ID:
		c.setClock(nil, 0, r.healed.by)
	case r.Node == "" && c.applies(r) && !c.applies(old):
		c.cfg.Table.add(r.Fault, math.MaxInt) // the originator has already checked MaxFaults
		c.publish(r.Fault, news.FaultChanged{Transition: news.Injected, By: r.By, Cut: r.Cut()})
		if r.endpoints[c.cfg.Self].incarnation != c.cfg.Bus.Self.Incarnation {
			c.cfg.Bus.Notice("%s starts under the fault %q; heal ends it", c.cfg.Self, r.Describe())
		}
	case !isKnown && r.isPartition() && r.endpoints[c.cfg.Self] == endpoint{}:
		c.cfg.Bus.Notice("%s belongs to no side of %q, so it reaches all sides, and can carry changes between them; "+
			"type the command again to include it", c.cfg.Self, r.Describe())
	case c.isLeaving.Load() && r.healed.reason == c.cfg.Self+" left":
		// Keep our cuts until we exit. Otherwise, whether our last changes cross them would be a race.
	case len(r.Links) < len(old.Links):
		// Links were healed. The far side may still be gossiping that the nodes on our side are dead, and Serf believes
		// that until they refute it. Keep them alive meanwhile, or their gates would fail over to a third node.
		for _, h := range cluster.LiveHosts(c.cfg.Members()) {
			c.cfg.KeepAlive(h)
		}
		c.healTable(r.healed, func(f Fault, l Link) bool { return f.ID == r.ID && r.Links[l] == Effect{} })
		c.cfg.Reconnect()
	}
	if !isKnown && !r.until.IsZero() {
		time.AfterFunc(time.Until(r.until), func() {
			if !c.isLeaving.Load() {
				c.add(r.tombstone(healing{at: r.until, by: r.By}))
			}
		})
	}
	c.rememberEndpoints(r)
	if r.Keep || old.Keep {
		c.postKeeps()
	}
}

func (c *Controller) applies(r record) bool { return !c.cfg.Disabled && r.affects(c.cfg.Bus.Self) }

// healTable removes the selected links from the Table, publishes an event per affected fault, and returns the links.
func (c *Controller) healTable(how healing, selected func(Fault, Link) bool) []Link {
	links, healings := c.cfg.Table.Remove(selected)
	for _, h := range healings {
		e := news.FaultChanged{Transition: news.Healed, By: how.by, Reason: how.reason, Cut: h.Rest.Cut()}
		switch {
		case len(h.Rest.Links) == 0:
		case len(h.Healed) == 1:
			e.Part = h.Healed[0].String()
		default:
			e.Part = fmt.Sprintf("%d links", len(h.Healed))
		}
		c.publish(h.Fault, e)
	}
	return links
}

// rememberEndpoints keeps r's running endpoints in the membership view, however long they stay unreachable.
func (c *Controller) rememberEndpoints(r record) {
	members := c.cfg.Members()
	for name, e := range r.endpoints {
		isAlive := slices.ContainsFunc(members, func(m cluster.Member) bool { return m.Name == name && m.Status == member.Alive })
		if name != c.cfg.Self && e.life == running && e.addr != "" && !isAlive {
			c.cfg.Remember(lot.Host{Node: name, Incarnation: e.incarnation}, e.addr)
		}
	}
}

// processes returns everyone we replicate to: members that haven't left, and current or recently healed endpoints. A name
// appears more than once if the view and a fault disagree on its incarnation, with the view's entry first.
func (c *Controller) processes() []cluster.Member {
	all := slices.DeleteFunc(slices.Clone(c.cfg.Members()), func(m cluster.Member) bool { return m.Status == member.Left })
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.released, func(m cluster.Member, at time.Time) bool { return !c.lags(m) || time.Since(at) > releaseTimeout })
	endpoints := slices.Collect(maps.Keys(c.released))
	for _, r := range c.active() {
		for name, e := range r.endpoints {
			endpoints = append(endpoints, e.member(name))
		}
	}
	for _, m := range endpoints {
		if m.Addr != "" && !slices.ContainsFunc(all, func(o cluster.Member) bool { return o.Host() == m.Host() }) {
			all = append(all, m)
		}
	}
	return all
}

// checkNames returns a user-facing error unless every name is a member or an endpoint.
func (c *Controller) checkNames(names ...string) error {
	processes := c.processes()
	for _, name := range names {
		if _, err := cluster.Lookup(processes, name); err != nil {
			return err
		}
	}
	return nil
}
