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
	"parking/node/event/news"
	"parking/node/member"
)

const (
	maxRecords     = 4 * MaxFaults // limits the faults of a cluster; a node keeps twice as many records, with tombstones
	maxAcked       = 1 << 12       // limits the processes of which a node remembers what they know
	releaseTimeout = time.Minute   // how long a node tries to tell a process of a heal, if the view does not list it
)

// A state is what this node knows about the faults of its cluster, and about who else knows it.
type state struct {
	records   map[uint64]record // by ID
	version   uint64            // counts the changes of records; it means nothing to other nodes
	changedAt time.Time         // when version was last raised
	learned   map[uint64]uint64 // for each ID in records, the version that added it
	acked     map[uint64]uint64 // by incarnation, the highest version of which that process is known to have everything
	// released has the running endpoints of the faults that users have healed, with the time. A tombstone has no endpoints, and the
	// view may still list the former process of a node that has restarted behind a cut.
	released map[cluster.Member]time.Time
}

// all returns the records in the order in which this node has learned of them.
func (s *state) all() []record {
	return slices.SortedStableFunc(maps.Values(s.records), func(a, b record) int {
		return cmp.Compare(s.learned[a.ID], s.learned[b.ID])
	})
}

// active returns the records of the faults that are not over, in the same order.
func (s *state) active() []record { return slices.DeleteFunc(s.all(), record.isTombstone) }

// put stores a record, and reports whether it is news. If there are too many tombstones, it drops the oldest.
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

// ack notes that some processes have everything up to a version.
func (s *state) ack(version uint64, incarnations ...uint64) {
	if len(s.acked) > maxAcked {
		clear(s.acked) // the next exchanges confirm the running processes again
	}
	for _, i := range incarnations[:min(len(incarnations), maxAcked)] {
		s.acked[i] = max(s.acked[i], version)
	}
}

// lags reports whether a process may lack something that this node knows.
func (s *state) lags(m cluster.Member) bool { return !m.Self && s.acked[m.Incarnation] < s.version }

// snapshot returns the state as a message, and its version.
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

// merge adds what another process knows. If that is all that this node knows, the sender and the holders that it names
// need no call from this node. So a change costs a few calls for each node, and not one for each pair.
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

// update replaces the record of each fault that is not over by the result of change.
func (c *Controller) update(change func(record) record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.active() {
		c.store(change(r))
	}
}

// add stores the record of a new fault.
func (c *Controller) add(r record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if own, isKnown := c.records[r.ID]; isKnown {
		r = own.merge(r)
	}
	c.store(r)
}

// store stores a record, and makes this node do what the record says. The caller must hold c.mu.
func (c *Controller) store(r record) {
	old, isKnown := c.records[r.ID]
	if !c.put(r) {
		return
	}
	defer c.changed.Send()
	switch {
	case r.isTombstone() && c.clockFault != nil && c.clockFault.ID == r.ID:
		c.setClock(nil, 0, r.healed.by)
	case r.Node == "" && c.applies(r) && !c.applies(old):
		c.cfg.Table.add(r.Fault, math.MaxInt) // the node that has injected the fault has checked the limit
		c.publish(r.Fault, news.FaultChanged{Transition: news.Injected, By: r.By, Cut: r.Cut()})
		if r.endpoints[c.cfg.Self].incarnation != c.cfg.Bus.Self.Incarnation {
			c.cfg.Bus.Notice("%s starts under the fault %q; heal ends it", c.cfg.Self, r.Describe())
		}
	case !isKnown && r.isPartition() && r.endpoints[c.cfg.Self] == endpoint{}:
		c.cfg.Bus.Notice("%s belongs to no side of %q, so it reaches all sides, and can carry changes between them; "+
			"type the command again to include it", c.cfg.Self, r.Describe())
	case c.isLeaving.Load() && r.healed.reason == c.cfg.Self+" left":
		// A node that leaves keeps its cuts to the end. Otherwise chance would decide whether its changes cross them.
	case len(r.Links) < len(old.Links):
		// The other side of a cut may still be gossiping that the nodes on this side are dead. Serf would believe that
		// until they refute it, and their gates would run on a third node meanwhile.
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

// applies reports whether this process must apply a fault.
func (c *Controller) applies(r record) bool { return !c.cfg.Disabled && r.affects(c.cfg.Bus.Self) }

// healTable removes the selected links from the table of this node, and returns them.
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

// rememberEndpoints keeps the running endpoints of a fault among the members, however long they are out of reach.
func (c *Controller) rememberEndpoints(r record) {
	members := c.cfg.Members()
	for name, e := range r.endpoints {
		isAlive := slices.ContainsFunc(members, func(m cluster.Member) bool { return m.Name == name && m.Status == member.Alive })
		if name != c.cfg.Self && e.life == running && e.addr != "" && !isAlive {
			c.cfg.Remember(lot.Host{Node: name, Incarnation: e.incarnation}, e.addr)
		}
	}
}

// processes returns the members that have not left, and the endpoints of all faults. A name has several processes while the
// view and a fault disagree; the one from the view comes first.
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

// checkNames returns an error if one of the names belongs neither to a member, nor to a node that a fault affects.
func (c *Controller) checkNames(names ...string) error {
	processes := c.processes()
	for _, name := range names {
		if _, err := cluster.Lookup(processes, name); err != nil {
			return err
		}
	}
	return nil
}
