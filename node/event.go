package node

import (
	"parking/node/event"
	"parking/node/event/news"
)

// An Event is something that happened in the cluster, as this node saw it.
type Event = news.Event

// A Kind is the kind of an Event.
type Kind = news.Kind

// The kinds of events. Package news documents the fields that each kind uses.
const (
	NodeJoined    = news.NodeJoined
	NodeLeft      = news.NodeLeft
	NodeFailed    = news.NodeFailed
	VehicleCame   = news.VehicleCame
	VehicleLeft   = news.VehicleLeft
	GatesRun      = news.GatesRun
	GatesClosed   = news.GatesClosed
	GatesSplit    = news.GatesSplit
	GateCrashed   = news.GateCrashed
	SettingSet    = news.SettingSet
	StateJoined   = news.StateJoined
	LotOver       = news.LotOver
	Notice        = news.Notice
	FaultInjected = news.FaultInjected
	FaultHealed   = news.FaultHealed
	LeaderElected = news.LeaderElected
)

// A Subscription receives a node's events that happen after the call to Subscribe.
type Subscription = news.Follower

// Subscribe returns the events that happen from now on, except those that this node's own user causes. It may be called
// before Run.
func (n *Node) Subscribe() *Subscription { return n.Follow(false) }

// Follow returns the events that happen from now on. It omits those that this node's own user causes, unless own is
// true.
func (n *Node) Follow(own bool) *Subscription { return n.feed.Follow(own) }

// Probe returns the same bus as Events.
//
// Deprecated: use Events.
func (n *Node) Probe() *event.Bus { return n.Bus }
