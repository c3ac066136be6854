package member

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// Status is the state of a member in this node's view.
type Status string

// The states of a member. A member leaves if it announces its end to the others. Otherwise it fails.
const (
	Alive   Status = "alive"
	Leaving Status = "leaving"
	Left    Status = "left"
	Failed  Status = "failed"
)

// A Member is a node of the cluster, as this node's agent lists it.
type Member struct {
	Name        string
	Addr        string // HOST:PORT
	Incarnation uint64 // a new random number at each start of the node
	Status      Status
}

// Members returns all members that the agent knows, including itself, sorted by name.
func (a *Agent) Members() []Member {
	all := a.serf.Members()
	out := make([]Member, 0, len(all))
	for _, m := range all {
		incarnation, err := strconv.ParseUint(m.Tags["inc"], 16, 64)
		if err != nil {
			continue // the member is not a node of this program
		}
		addr := net.JoinHostPort(m.Addr.String(), strconv.Itoa(int(m.Port)))
		out = append(out, Member{m.Name, addr, incarnation, Status(m.Status.String())})
	}
	slices.SortFunc(out, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// peers returns the other members that can receive messages.
func (a *Agent) peers() (out []memberlist.Node) {
	self := a.serf.LocalMember().Name
	for _, m := range a.serf.Members() {
		isUp := m.Status == serf.StatusAlive || m.Status == serf.StatusLeaving
		if isUp && m.Name != self {
			out = append(out, nodeOf(m))
		}
	}
	return out
}

func nodeOf(m serf.Member) memberlist.Node {
	return memberlist.Node{Name: m.Name, Addr: m.Addr, Port: m.Port, PMax: m.ProtocolMax}
}

// Join joins the cluster of the node at addr. It blocks until that node has answered, for a few seconds at
// most. Concurrent joins run one after another.
func (a *Agent) Join(addr string) error {
	// Joins wait for each other at this channel, and not at Serf's mutex. While a goroutine waits for a mutex, the
	// virtual time in tests stops.
	a.joinLock <- struct{}{}
	defer func() { <-a.joinLock }()
	if _, err := a.serf.Join([]string{addr}, true); err != nil {
		return fmt.Errorf("joining %s: %w", addr, err)
	}
	a.gossip.peersCached.Store(false) // receive may not have seen the new members yet
	a.gossip.sendSoon(maxIntentSize)  // the join message should overtake a late leave message of the former process
	return nil
}

// Serf sends these messages to tell all members that a member leaves or joins.
const (
	leaveIntent   byte = 0   // the type of a message about a leave
	joinIntent    byte = 1   // the type of a message about a join
	maxIntentSize      = 256 // limits the size of each message, in bytes
)

// encodeIntent encodes Serf's message that a member leaves or joins. at is the Lamport time of this event.
func encodeIntent(kind byte, at uint64, name string) []byte {
	b := bytes.NewBuffer([]byte{kind})
	_ = codec.NewEncoder(b, &msgpack).Encode(struct { // writes to a buffer never fail
		LTime uint64
		Node  string
	}{at, name})
	return b.Bytes()
}

// memberTime returns the Lamport time that Serf uses for joins and leaves.
func (a *Agent) memberTime() uint64 {
	t, _ := strconv.ParseUint(a.serf.Stats()["member_time"], 10, 64)
	return t
}

// RefuteLeave tells all nodes that a member is not leaving. Serf keeps only the latest join or leave message for each
// name. So a late leave message of a node's former process may replace the join message of its new process.
func (a *Agent) RefuteLeave(name string) {
	a.gossip.NotifyMsg(encodeIntent(joinIntent, a.memberTime(), name))
	a.gossip.sendSoon(maxIntentSize)
}

// Stays is the former name of RefuteLeave.
//
// Deprecated: use [Agent.RefuteLeave].
func (a *Agent) Stays(name string) { a.RefuteLeave(name) }

// leaveTimeOffset dates a leave ahead of this node's Lamport clock. Shortly after a restart, members may have later times for its
// name, because Serf raises the time of the former leave in each exchange of lists. They would ignore this leave.
const leaveTimeOffset = 64

// Leave informs the other members that this node leaves the cluster. It blocks for about a second at most.
func (a *Agent) Leave() error {
	leave := encodeIntent(leaveIntent, a.memberTime()+leaveTimeOffset, a.serf.LocalMember().Name)
	// Serf's own message would wait for a gossip round at each hop, and Serf sends none to members that are leaving, too.
	// So tell each member directly, but only after Serf has begun to leave. Until then it would refute an echo.
	time.AfterFunc(burstInterval, func() {
		for _, m := range a.peers() {
			_ = a.gossip.list.SendBestEffort(&m, leave) // after an error, gossip may succeed
		}
	})
	// Once Serf has used up the transmissions of its message, memberlist gossips that this node is dead. A member that
	// heard this first, over faster links, would list it as failed. So the direct messages get a head start.
	a.gossip.isMuted.Store(true)
	time.AfterFunc(a.headStart, func() {
		a.gossip.isMuted.Store(false)
		a.gossip.sendSoon(maxIntentSize)
	})
	if err := a.serf.Leave(); err != nil {
		return fmt.Errorf("leaving: %w", err)
	}
	a.sendLeaveByTCP(leave)
	return nil
}

// sendLeaveByTCP sends the given leave message to some members over TCP, because firewalls may drop all UDP packets.
func (a *Agent) sendLeaveByTCP(leave []byte) {
	peers := a.peers()
	peers = peers[:min(len(peers), fanout)]
	sent := make(chan struct{}, len(peers))
	for i := range peers {
		go func() {
			_ = a.gossip.list.SendReliable(&peers[i], leave)
			sent <- struct{}{}
		}()
	}
	timeout := time.After(300 * time.Millisecond)
	for range peers {
		select {
		case <-sent:
		case <-timeout:
			return
		}
	}
}

// A Death reports that the process of a member has ended.
type Death struct {
	Name        string
	Incarnation uint64
}

// encode returns a zero byte, the incarnation and the name. Nodes of older versions decode each user event as
// a change of the shared state, and ignore events that begin with a zero.
func (d Death) encode() []byte {
	return append(binary.BigEndian.AppendUint64([]byte{0}, d.Incarnation), d.Name...)
}

func decodeDeath(b []byte) (d Death, ok bool) {
	if len(b) < 10 || b[0] != 0 {
		return Death{}, false
	}
	return Death{Name: string(b[9:]), Incarnation: binary.BigEndian.Uint64(b[1:])}, true
}

// ReportDeath reports to all nodes that a process has ended. It does not change the member list.
func (a *Agent) ReportDeath(d Death) error { return a.send(deathEvent, d.encode()) }

// Deaths returns a channel with the reports that all nodes, including this one, send by ReportDeath. A report may be
// wrong.
func (a *Agent) Deaths() <-chan Death { return a.deaths }
