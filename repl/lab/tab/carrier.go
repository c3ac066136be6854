package tab

import (
	"sync"
	"time"

	"parking/node/lab/simnet"
	"parking/node/lab/watch"
)

const (
	// latency is the time that a message takes. At a thousandth of the real speed, people have the time to click it.
	latency = 3 * time.Millisecond
	// retransmitTimeout is the time after which TCP sends lost data again.
	retransmitTimeout = 200 * time.Millisecond
	// maxArrived limits the size of carrier.arrived. The carrier needs an entry only until the receiver has reported it.
	maxArrived = 10_000
)

// A message is a packet, or the data of one write to a stream. The page gets it as an event whenever its State changes.
type message struct {
	Kind  string       `json:"kind"`
	At    watch.Millis `json:"at"`
	ID    int          `json:"id"`
	State string       `json:"state"`          // sent, held, lost, arrived, or stopped by a fault before it has left
	Sent  watch.Millis `json:"sent,omitempty"` // before any injected delay
	Due   watch.Millis `json:"due"`            // when the message will arrive, if the state is "sent"
	From  string       `json:"from"`
	To    string       `json:"to"`
	IsTCP bool         `json:"tcp,omitempty"`
	contents

	remaining time.Duration // the time that a held message still needs
	timer     *time.Timer
	deliver   func()
}

// A carrier carries the messages between the nodes, and lets the user lose them or hold them back. It implements
// simnet.Carrier.
//
// It delivers at once what people learn nothing from: handshakes, the acknowledgements of HTTP/2, and the calls that
// inject faults or collect a verdict. So these commands need no time, even in slow motion.
//
// Injected delays elapse before a message reaches the carrier, so the page animates only the final latency.
type carrier struct {
	nodes *nodes
	emit  func(event any)

	mu       sync.Mutex
	lastID   int
	inFlight map[int]*message
	arrived  map[delivery]watch.Millis // when the latest message that has arrived with a change was sent
}

// A delivery is the way of a change from one node to another.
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

// CarryPacket implements simnet.Carrier.
func (c *carrier) CarryPacket(from, to string, packet []byte, deliver func()) {
	receiver := c.nodes.find(to)
	contents := readPacket(c.nodes.keys, packet, receiver.node.Replica)
	c.carry(from, to, packet, &message{contents: contents, deliver: deliver})
}

// reportStopped reports a packet that a fault has kept from the network. It gets no ID, because the user cannot act on it.
func (c *carrier) reportStopped(from, toAddress string, packet []byte) {
	if to := c.nodes.find(toAddress); to != nil {
		contents := readPacket(c.nodes.keys, packet, to.node.Replica)
		c.report(&message{Kind: "message", From: from, To: to.node.Name(), contents: contents}, "stopped")
	}
}

// OpenStream implements simnet.Carrier.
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

// carry sends a new message on its way from one address to another.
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

// send makes a message arrive after the time d. The caller must hold c.mu.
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

// handle loses a message, holds it back or releases it. It does nothing if the message has arrived.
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

// addSent completes an event about a push with the time of sending, which its receiver does not know. In a merge, the node
// that has sent the push takes the place of the author.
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
