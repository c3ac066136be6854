package tab

import (
	"sync"
	"time"

	"parking/node/lab/simnet"
	"parking/node/lab/watch"
)

const (
	// latency is the one-way delay. At 1/1000 speed, it leaves enough time to click a message.
	latency = 3 * time.Millisecond
	// retransmitTimeout is how long the simulated TCP waits before resending lost data.
	retransmitTimeout = 200 * time.Millisecond
	// maxArrived bounds carrier.arrived, whose entries are needed only until the receiver reports the change.
	maxArrived = 10_000
)

// A message is a packet or a single write to a stream. It is emitted as an event on every change of State.
type message struct {
	Kind  string       `json:"kind"`
	At    watch.Millis `json:"at"`
	ID    int          `json:"id"`
	State string       `json:"state"`          // sent, held, lost, arrived, or stopped (dropped by a fault at the sender)
	Sent  watch.Millis `json:"sent,omitempty"` // before any injected delay
	Due   watch.Millis `json:"due"`            // expected arrival, in state "sent"
	From  string       `json:"from"`
	To    string       `json:"to"`
	IsTCP bool         `json:"tcp,omitempty"`
	contents

	remaining time.Duration // travel time left, in state "held"
	timer     *time.Timer
	deliver   func()
}

// A carrier delivers messages between nodes and lets the user drop or hold them. It implements [simnet.Carrier].
//
// Traffic that teaches nothing is delivered instantly and invisibly: handshakes, HTTP/2 acknowledgements, and the RPCs
// that inject faults or collect a verdict. That keeps control commands responsive in slow motion.
//
// Injected delays elapse before a message reaches the carrier, so the page animates only the final latency.
type carrier struct {
	nodes *nodes
	emit  func(event any)

	mu       sync.Mutex
	lastID   int
	inFlight map[int]*message
	arrived  map[delivery]watch.Millis // send time of the latest copy to arrive
}

// A delivery identifies one hop of a change.
type delivery struct{ from, to, dot string }

func newCarrier(n *nodes, emit func(any)) *carrier {
	c := &carrier{
		nodes:    n,
		emit:     emit,
		inFlight: make(map[int]*message),
		arrived:  make(map[delivery]watch.Millis),
	}
	n.network.Carrier = c
	n.onDrop = c.reportStopped
	return c
}

// CarryPacket implements [simnet.Carrier].
func (c *carrier) CarryPacket(from, to string, packet []byte, deliver func()) {
	receiver := c.nodes.find(to)
	contents := readPacket(c.nodes.keys, packet, receiver.node.Replica)
	c.carry(from, to, packet, &message{contents: contents, deliver: deliver})
}

// reportStopped reports a packet that a fault dropped at the sender. The user can't act on it, so it gets no ID.
func (c *carrier) reportStopped(from, toAddress string, packet []byte) {
	if to := c.nodes.find(toAddress); to != nil {
		contents := readPacket(c.nodes.keys, packet, to.node.Replica)
		c.report(&message{Kind: "message", From: from, To: to.node.Name(), contents: contents}, "stopped")
	}
}

// OpenStream implements [simnet.Carrier].
func (c *carrier) OpenStream(from, to string) (there, back simnet.CarryWrite) {
	s := &streamSniffer{keyLog: &c.nodes.keyLog}
	direction := func(from, to string, fromServer bool) simnet.CarryWrite {
		return func(data []byte, deliver func()) {
			contents := s.read(data, fromServer)
			c.carry(from, to, data, &message{contents: contents, IsTCP: true, deliver: deliver})
		}
	}
	return direction(from, to, false), direction(to, from, true)
}

// carry puts m in flight between two addresses, or delivers it immediately if it has no description.
func (c *carrier) carry(from, to string, data []byte, m *message) {
	m.Sent = now()
	if sent, ok := c.nodes.delayed.LoadAndDelete(string(data)); ok {
		m.Sent = millis(sent.(time.Time))
	}
	if m.What == "" {
		m.deliver()
		return
	}
	m.Kind = "message"
	m.From = c.nodes.find(from).node.Name()
	m.To = c.nodes.find(to).node.Name()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastID++
	m.ID = c.lastID
	c.inFlight[m.ID] = m
	c.send(m, latency)
}

// send schedules m to arrive after d. The caller must hold c.mu.
func (c *carrier) send(m *message, d time.Duration) {
	m.Due = now() + watch.Millis(d.Seconds()*1000)
	c.report(m, "sent")
	m.timer = time.AfterFunc(d, func() {
		c.mu.Lock()
		delete(c.inFlight, m.ID)
		if len(c.arrived) > maxArrived {
			clear(c.arrived)
		}
		for _, dot := range m.Dots {
			c.arrived[delivery{m.From, m.To, dot}] = m.Sent
		}
		c.report(m, "arrived")
		c.mu.Unlock()
		m.deliver()
	})
}

func (c *carrier) report(m *message, state string) {
	m.At = now()
	m.State = state
	c.emit(m)
}

// handle applies a user's action to a message, if it is still in flight. Lost TCP data is retransmitted.
func (c *carrier) handle(action string, id int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.inFlight[id]
	if m == nil {
		return
	}
	switch action {
	case "release":
		if m.State == "held" {
			c.send(m, m.remaining)
		}
	case "hold":
		stopped := m.timer.Stop()
		if !stopped {
			return
		}
		m.remaining = time.Duration(float64(m.Due-now()) * float64(time.Millisecond))
		c.report(m, "held")
	case "lose":
		stopped := m.timer.Stop()
		if !stopped && m.State != "held" {
			return
		}
		c.report(m, "lost")
		if !m.IsTCP {
			delete(c.inFlight, id)
			return
		}
		m.timer = time.AfterFunc(retransmitTimeout, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			m.Sent = now()
			c.send(m, latency)
		})
	}
}

// addSent adds the send time, which the receiver can't know, to an event about a push. For a gossiped change, it also
// replaces the author in e.From with the last hop.
func (c *carrier) addSent(e *watch.Event) *watch.Event {
	if e.Via != "" {
		e.From = e.Via
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	isPush := e.Via != "" || e.Kind == watch.KindCopy
	if isPush && len(e.Dots) > 0 {
		e.Sent = c.arrived[delivery{e.From, e.Node, e.Dots[0]}]
	}
	return e
}
