package fault

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"parking/lot"
	"parking/lot/wire"
	"parking/node/core/cluster"
	"parking/node/member"
)

// A record is the replicated state of one link fault or clock skew. It is a state-based CRDT: links are only ever removed,
// so they merge by intersection, and each endpoint is a last-writer-wins register. A record without endpoints is a
// tombstone, which wins every merge. Records are immutable; methods return modified copies.
type record struct {
	Fault
	endpoints map[string]endpoint // invariant: the keys are Fault.names
	until     time.Time           // expiry by the local clock, or zero for none
	healed    healing             // most recent heal
}

// A healing records when and why a fault was fully or partly healed.
type healing struct {
	at     time.Time
	by     string // node where the command was typed, or "" if the heal was automatic
	reason string // cause of an automatic heal
}

// An endpoint binds a node name in a fault to a specific process. It carries the address so that the process stays
// reachable even after Serf has forgotten it.
type endpoint struct {
	incarnation uint64
	addr        string
	revision    uint64 // incremented by each update; the highest wins a merge
	life        wire.KnownFaults_End_Life
	isMissed    bool // it was silent during injection and isn't known to have applied the fault
}

const (
	running = wire.KnownFaults_End_RUNNING
	dead    = wire.KnownFaults_End_DEAD
	left    = wire.KnownFaults_End_LEFT
)

func endpointAt(m cluster.Member) endpoint { return endpoint{incarnation: m.Incarnation, addr: m.Addr} }

func (e endpoint) member(name string) cluster.Member {
	return cluster.Member{Member: member.Member{Name: name, Addr: e.addr, Incarnation: e.incarnation, Status: member.Failed}}
}

// compare is a total order, so that all nodes resolve concurrent updates the same way.
func (e endpoint) compare(o endpoint) int {
	return cmp.Or(
		cmp.Compare(e.revision, o.revision),
		cmp.Compare(e.life, o.life),
		cmp.Compare(e.incarnation, o.incarnation),
		cmp.Compare(e.addr, o.addr),
		cmp.Compare(boolToInt(e.isMissed), boolToInt(o.isMissed)),
	)
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

func (r record) isTombstone() bool { return len(r.endpoints) == 0 }

// isPartition reports whether r comes from a partition or isolate command and still has all its links.
func (r record) isPartition() bool {
	if r.isTombstone() || r.Healed {
		return false
	}
	return strings.HasPrefix(r.What, "partition ") || strings.HasPrefix(r.What, "isolate ")
}

func (r record) affects(h lot.Host) bool {
	e, isEndpoint := r.endpoints[h.Node]
	if !isEndpoint {
		return false
	}
	return r.Keep || e.incarnation == h.Incarnation
}

// isInForce reports whether the fault affects a running process or, with Keep, a future one.
func (r record) isInForce() bool {
	for _, e := range r.endpoints {
		if r.Keep || e.life == running {
			return true
		}
	}
	return false
}

// equal compares two versions of a record. One must be derived from the other, so that counting links is enough.
func (r record) equal(o record) bool {
	return len(r.Links) == len(o.Links) && maps.Equal(r.endpoints, o.endpoints)
}

// merge joins two replicas of the same record.
func (r record) merge(o record) record {
	if o.isTombstone() {
		return r.tombstone(o.healed)
	}
	r = r.heal(o.healed, func(l Link) bool { return o.Links[l] == Effect{} })
	for name, e := range o.endpoints {
		if own, isEndpoint := r.endpoints[name]; isEndpoint && own.compare(e) < 0 {
			r.endpoints = maps.Clone(r.endpoints)
			r.endpoints[name] = e
		}
	}
	return r
}

func (r record) tombstone(h healing) record {
	if r.isTombstone() {
		return r
	}
	return record{Fault: Fault{ID: r.ID}, healed: h}
}

// heal removes the selected links, and any endpoints left without a link. Removing the last link yields a tombstone.
func (r record) heal(h healing, selected func(Link) bool) record {
	rest := maps.Clone(r.Links)
	maps.DeleteFunc(rest, func(l Link, _ Effect) bool { return selected(l) })
	switch len(rest) {
	case len(r.Links):
		return r
	case 0:
		return r.tombstone(h)
	}
	r.Links = rest
	r.Healed = true
	r.healed = h
	r.endpoints = maps.Clone(r.endpoints)
	names := r.names()
	maps.DeleteFunc(r.endpoints, func(name string, _ endpoint) bool { return !slices.Contains(names, name) })
	return r
}

// withoutNode heals whatever part of the fault involves the named node.
func (r record) withoutNode(name string, h healing) record {
	if r.Node == name {
		return r.tombstone(h)
	}
	return r.heal(h, func(l Link) bool { return l.touches(name) })
}

func (r record) withEndpoint(name string, e endpoint) record {
	e.revision = r.endpoints[name].revision + 1
	r.endpoints = maps.Clone(r.endpoints)
	r.endpoints[name] = e
	return r
}

// afterExit returns r updated for an endpoint's crash or graceful leave. Pauses and clock skew end with the process.
// Unless Keep is set, the node's links heal too: immediately after a leave, or after a crash once
// [Controller.checkEndpoints] sees the restart.
func (r record) afterExit(name string, how wire.KnownFaults_End_Life, at time.Time) record {
	e, isEndpoint := r.endpoints[name]
	switch {
	case !isEndpoint || e.life >= how:
		return r
	case how == left && !r.Keep:
		return r.withoutNode(name, healing{at: at, reason: name + " left"})
	case r.Node == name || pausing(name)(r.Fault):
		return r.tombstone(healing{at: at, reason: name + " ended"})
	}
	e.life = how
	return r.withEndpoint(name, e)
}
