package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/serf/serf"
)

const (
	maxNodes   = 16
	maxPayload = 7000 // bytes in a query or its answer, which must fit into one UDP packet
	headerRoom = 500  // room for the headers of Serf, and again for those of memberlist below it
)

// Minis listen on the ports from firstPort on, so they find each other without a directory. Tests change it.
var firstPort = 7600

// A Node is one member of the cluster. Serf tells it which members are alive, and spreads its messages by gossip: a
// user event is for all members, and a query asks one of them. Both may get lost.
type Node struct {
	// The ID, such as larry.3fa2c1, is also the node's name in Serf. It is new at each start, because a restarted node
	// numbers its changes from 1 again. So after a quick restart, two IDs with one name seem to be alive for a moment.
	id       string
	serf     *serf.Serf
	gateMu   sync.Mutex // the gates of this node decide one after the other
	queryMu  sync.Mutex // Serf would give two queries that start together the same number, and lose one
	warnOnce sync.Once  // that pulls have become too large

	mu  sync.Mutex // guards lot
	lot Lot
}

// nameOf returns the name in the ID of a node.
func nameOf(id string) string { return strings.Split(id, ".")[0] }

// start starts a node, joins the minis that have the same cookie, and copies their lot.
func start(name, cookie string) (n *Node, err error) {
	n = &Node{id: fmt.Sprintf("%s.%06x", name, rand.N(1<<24)), lot: Lot{}}
	events := make(chan serf.Event, 256)
	lastPort := firstPort + maxNodes - 1
	for port := firstPort; port <= lastPort && n.serf == nil; port++ {
		n.serf, err = serf.Create(serfConfig(n.id, cookie, port, events))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot listen on a port from %d to %d (%w); end another mini", firstPort, lastPort, err)
	}
	for port := firstPort; port <= lastPort; port++ {
		const ignoreOldEvents = true // the pull below fetches their changes
		_, err := n.serf.Join([]string{fmt.Sprint("127.0.0.1:", port)}, ignoreOldEvents)
		if err != nil && strings.Contains(err.Error(), "no installed keys") { // otherwise no mini listens there
			say("the mini on port %d has another cookie, so this one does not join it", port)
		}
	}
	go n.run(events)
	for _, other := range n.others() {
		hasAnswered := n.pull(other) == nil // an ID from before a restart does not answer
		if hasAnswered && nameOf(other) == name {
			_ = n.serf.Leave()
			return nil, fmt.Errorf("another mini is called %s; choose another --sname", name)
		}
	}
	return n, nil
}

// others returns the IDs of the other nodes that this node takes to be alive.
func (n *Node) others() (ids []string) {
	for _, m := range n.serf.Members() {
		if m.Status == serf.StatusAlive && m.Name != n.id {
			ids = append(ids, m.Name)
		}
	}
	return ids
}

// run handles everything that Serf delivers, and pulls from a random node each second.
func (n *Node) run(events <-chan serf.Event) {
	verbs := map[serf.EventType]string{serf.EventMemberJoin: "joined", serf.EventMemberLeave: "left", serf.EventMemberFailed: "failed"}
	tick := time.Tick(time.Second)
	for {
		select {
		case <-tick:
			if others := n.others(); len(others) > 0 {
				go func() { _ = n.pull(others[rand.N(len(others))]) }() // if this pull fails, a later one succeeds
			}
		case event := <-events:
			switch e := event.(type) {
			case serf.UserEvent:
				var c Change
				if json.Unmarshal(e.Payload, &c) == nil {
					n.merge(c, "gossip")
				}
			case *serf.Query:
				go n.answer(e) // here it could deadlock: a gate sends a user event, which this loop must take
			case serf.MemberEvent:
				if verb, ok := verbs[e.Type]; ok && e.Members[0].Name != n.id { // by default, Serf reports members one by one
					say("%s %s: %s", nameOf(e.Members[0].Name), verb, n.placement())
				}
			}
		}
	}
}

// vehicles returns the vehicles in this node's replica, by plate.
func (n *Node) vehicles() map[string]Change {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lot.Vehicles()
}

// track records an entry or an exit in this node's replica, and gossips it. That is fast, but may miss a node.
func (n *Node) track(c Change) error {
	if _, isInside := n.vehicles()[c.Plate]; c.IsExit && !isInside {
		return fmt.Errorf("%s is not in the lot; read lists the vehicles", c.Plate)
	}
	n.mu.Lock()
	c = n.lot.Record(n.id, c)
	n.mu.Unlock()
	_ = n.serf.UserEvent("change", encode(c), false) // if this fails, the others pull the change
	return nil
}

// merge adds a change of another node, and tells the user about the changes that begin to count.
func (n *Node) merge(c Change, way string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before := n.lot.Version()
	n.lot.Merge(c)
	for _, c := range n.lot.Since(before) {
		say("%s (from %s, by %s)", c, nameOf(c.Node), way)
	}
}

// pull fetches all changes that another node has and this one lacks. This anti-entropy repairs what gossip has missed.
func (n *Node) pull(id string) error {
	for {
		n.mu.Lock()
		version := n.lot.Version()
		n.mu.Unlock()
		var delta []Change
		if err := n.ask(id, "pull", version, &delta); err != nil || len(delta) == 0 {
			return err
		}
		for _, c := range delta {
			n.merge(c, "pull")
		}
	}
}

// ask sends a query to the node with this ID, which may be this node, and waits a second for the answer.
func (n *Node) ask(id, query string, request, answer any) error {
	n.queryMu.Lock()
	pending, err := n.serf.Query(query, encode(request), &serf.QueryParam{FilterNodes: []string{id}, Timeout: time.Second})
	n.queryMu.Unlock()
	if err != nil { // the query is too large: a version vector grows with each start of a mini that records a change
		n.warnOnce.Do(func() {
			say("pulls fail, so this node may lack vehicles: the version vector is too large for a packet; end all minis to begin anew")
		})
		return err
	}
	response, ok := <-pending.ResponseCh()
	if !ok {
		return fmt.Errorf("%s does not answer", nameOf(id))
	}
	return json.Unmarshal(response.Payload, answer)
}

// answer is the other end of ask. If the query is unknown, or the answer gets lost, ask times out.
func (n *Node) answer(q *serf.Query) {
	var version Version
	var c Change
	switch {
	case q.Name == "pull" && json.Unmarshal(q.Payload, &version) == nil:
		n.mu.Lock()
		delta := n.lot.Since(version)
		n.mu.Unlock()
		for len(encode(delta)) > maxPayload {
			delta = delta[:len(delta)/2] // the other node asks again for the rest
		}
		_ = q.Respond(encode(delta))
	case q.Name == "gate" && json.Unmarshal(q.Payload, &c) == nil:
		_ = q.Respond(encode(n.runGate(c)))
	}
}

// encode returns a message as JSON, which cannot fail for the types of this program.
func encode(message any) []byte {
	b, _ := json.Marshal(message)
	return b
}
