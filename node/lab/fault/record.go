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

// A record is what nodes know about one fault of links, or one wrong clock. It is a state-based CRDT: a fault only
// loses links, so two records merge by intersection. A record without links is a tombstone, which keeps a healed fault
// from returning. Records are immutable.
type record struct {
	Fault
	endpoints map[string]endpoint // Invariant: the keys are Fault.names
	until     time.Time           // when the fault ends by itself, by this node's clock; zero if it does not
	healed    healing             // the latest one
}

// A healing says who has ended a fault or a part of it.
type healing struct {
	at     time.Time
	by     string // the node at which a user gave the command; "" if no user did
	reason string // why the fault has ended without a command
}

// An endpoint is the process to which a fault applies for one name. With its address, nodes reach it across the fault,
// whatever Serf knows.
type endpoint struct {
	incarnation uint64
	addr        string
	revision    uint64 // whoever changes an endpoint raises it, so that the change wins each merge
	life        wire.KnownFaults_End_Life
	isMissed    bool // the process did not answer when the fault was injected, and has not applied it yet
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

// compare orders all descriptions of an endpoint, so that each node chooses the same of two.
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

// isPartition reports whether the fault has divided all nodes of its time into sides, and still does.
func (r record) isPartition() bool {
	if r.isTombstone() || r.Healed {
		return false
	}
	return strings.HasPrefix(r.What, "partition ") || strings.HasPrefix(r.What, "isolate ")
}

// affects reports whether the process h must apply the fault.
func (r record) affects(h lot.Host) bool {
	e, isEndpoint := r.endpoints[h.Node]
	if !isEndpoint {
		return false
	}
	return r.Keep || e.incarnation == h.Incarnation
}

// isInForce reports whether the fault affects a process that runs, or one that may start later.
func (r record) isInForce() bool {
	for _, e := range r.endpoints {
		if r.Keep || e.life == running {
			return true
		}
	}
	return false
}

// equal reports whether two records say the same, if one of them is the result of merging the other.
func (r record) equal(o record) bool {
	return len(r.Links) == len(o.Links) && maps.Equal(r.endpoints, o.endpoints)
}

// merge returns what two records of the same fault say together.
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

// tombstone returns the tombstone of the fault.
func (r record) tombstone(h healing) record {
	if r.isTombstone() {
		return r
	}
	return record{Fault: Fault{ID: r.ID}, healed: h}
}

// heal returns the record without the selected links.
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

// withoutNode returns the record without the links of a node, or its tombstone if it is about that node's clock.
func (r record) withoutNode(name string, h healing) record {
	if r.Node == name {
		return r.tombstone(h)
	}
	return r.heal(h, func(l Link) bool { return l.touches(name) })
}

// withEndpoint returns the record with a new description of one endpoint.
func (r record) withEndpoint(name string, e endpoint) record {
	e.revision = r.endpoints[name].revision + 1
	r.endpoints = maps.Clone(r.endpoints)
	r.endpoints[name] = e
	return r
}

// afterExit returns the record after the process at one endpoint has died or left. A pause and a wrong clock end with their
// process. Faults of links outlast a death, and end with the restart: see [Controller.checkEndpoints].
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
