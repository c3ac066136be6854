package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/serf/serf"
)

const (
	maxNodes   = 16
	maxPayload = 7000 // limit in bytes, since a query or its response must fit in one UDP packet
	headerRoom = 500  // bytes reserved for Serf's headers, and again for memberlist's
)

// Nodes listen on consecutive ports from firstPort, so they can find each other by trying them all. Tests override it.
var firstPort = 7600

// A Node is one member of the cluster. Serf tells it which members are alive, and gossips its messages: user events go
// to everyone, and queries ask one member for a response. Either can be lost.
type Node struct {
	// id, such as larry.3fa2c1, is the node's name in Serf. Each start gets a new one, because a restarted node numbers
	// its changes from 1 again. After a quick restart, the old and new IDs briefly both look alive.
	id       string
	serf     *serf.Serf
	gateMu   sync.Mutex // makes this node's gates decide one at a time
	queryMu  sync.Mutex // concurrent queries can get the same number from Serf, which then loses one
	warnOnce sync.Once  // for the warning that pulls have outgrown a packet

	mu  sync.Mutex // guards lot
	lot Lot
}

// nameOf turns an ID such as larry.3fa2c1 into larry.
func nameOf(id string) string { return strings.Split(id, ".")[0] }

// start creates a node, joins the others that have the same cookie, and copies their lot.
func start(name, cookie string) (n *Node, err error) {
	n = &Node{id: fmt.Sprintf("%s.%06x", name, rand.N(1<<24)), lot: Lot{}}
	events := make(chan serf.Event, 256)
	lastPort := firstPort + maxNodes - 1
	for port := firstPort; port <= lastPort && n.serf == nil; port++ {
		n.serf, err = serf.Create(serfConfig(n.id, cookie, port, events))
	}
	if err != nil {
		return nil, fmt.Errorf("cannot listen on any port from %d to %d (%w); stop another mini first", firstPort, lastPort, err)
	}
	for port := firstPort; port <= lastPort; port++ {
		const ignoreOldEvents = true // the pull below fetches their changes
		_, err := n.serf.Join([]string{fmt.Sprint("127.0.0.1:", port)}, ignoreOldEvents)
		if err != nil && strings.Contains(err.Error(), "no installed keys") { // other errors just mean that no mini is there
			say("not joining the mini on port %d: it has a different cookie", port)
		}
	}
	go n.run(events)
	for _, other := range n.others() {
		hasAnswered := n.catchUp(other)
		if hasAnswered && nameOf(other) == name {
			_ = n.serf.Leave()
			return nil, fmt.Errorf("a mini named %s is already running; choose a different --sname", name)
		}
	}
	return n, nil
}

// catchUp pulls from a peer, and reports whether it has answered. A busy peer may need several attempts. An ID left over
// from before a restart never answers, but Serf soon marks it as failed.
func (n *Node) catchUp(id string) bool {
	for attempt := 0; attempt < 10 && slices.Contains(n.others(), id); attempt++ {
		if n.pull(id) == nil {
			return true
		}
	}
	return false
}

// others returns the IDs of the peers that Serf believes are alive.
func (n *Node) others() (ids []string) {
	for _, m := range n.serf.Members() {
		if m.Status == serf.StatusAlive && m.Name != n.id {
			ids = append(ids, m.Name)
		}
	}
	return ids
}

// run handles Serf's events, and pulls from a random peer every second.
func (n *Node) run(events <-chan serf.Event) {
	verbs := map[serf.EventType]string{serf.EventMemberJoin: "joined", serf.EventMemberLeave: "left", serf.EventMemberFailed: "failed"}
	tick := time.Tick(time.Second)
	for {
		select {
		case <-tick:
			if others := n.others(); len(others) > 0 {
				go func() { _ = n.pull(others[rand.N(len(others))]) }() // the next pull makes up for a failure
			}
		case event := <-events:
			switch e := event.(type) {
			case serf.UserEvent:
				var c Change
				if json.Unmarshal(e.Payload, &c) == nil {
					n.merge(c, "gossip")
				}
			case *serf.Query:
				go n.answer(e) // answering here could deadlock: a gate sends a user event that this loop must receive
			case serf.MemberEvent:
				if verb, ok := verbs[e.Type]; ok && e.Members[0].Name != n.id { // by default, Serf reports one member per event
					say("%s %s: %s", nameOf(e.Members[0].Name), verb, n.placement())
				}
			}
		}
	}
}

func (n *Node) vehicles() map[string]Change {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lot.Vehicles()
}

// track records an entry or exit locally, and gossips it. Gossip is fast, but it can miss a node.
func (n *Node) track(c Change) error {
	if _, isInside := n.vehicles()[c.Plate]; c.IsExit && !isInside {
		return fmt.Errorf(`%s is not in the lot; type "read" to list vehicles`, c.Plate)
	}
	n.mu.Lock()
	c = n.lot.Record(n.id, c)
	n.mu.Unlock()
	_ = n.serf.UserEvent("change", encode(c), false) // if this fails, peers will pull the change
	return nil
}

// merge adds a peer's change, and prints every change that takes effect as a result.
func (n *Node) merge(c Change, way string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before := n.lot.Version()
	n.lot.Merge(c)
	for _, c := range n.lot.Since(before) {
		say("%s (from %s, by %s)", c, nameOf(c.Node), way)
	}
}

// pull fetches the changes that a peer has and this node doesn't. This is anti-entropy: it repairs what gossip missed.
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

// ask sends a query to the node with the given ID, possibly this one, and waits up to a second for its answer.
func (n *Node) ask(id, query string, request, answer any) error {
	n.queryMu.Lock()
	pending, err := n.serf.Query(query, encode(request), &serf.QueryParam{FilterNodes: []string{id}, Timeout: time.Second})
	n.queryMu.Unlock()
	if err != nil { // the query is too large: the version vector gains an entry for every ID that makes a change
		n.warnOnce.Do(func() {
			say("cannot pull, so vehicles may be missing: the version vector no longer fits in a packet; stop all minis and start over")
		})
		return err
	}
	response, ok := <-pending.ResponseCh()
	if !ok {
		return fmt.Errorf("%s did not respond", nameOf(id))
	}
	return json.Unmarshal(response.Payload, answer)
}

// answer responds to a query from ask. If the query is unknown or the response is lost, ask times out.
func (n *Node) answer(q *serf.Query) {
	var version Version
	var c Change
	switch {
	case q.Name == "pull" && json.Unmarshal(q.Payload, &version) == nil:
		n.mu.Lock()
		delta := n.lot.Since(version)
		n.mu.Unlock()
		for len(encode(delta)) > maxPayload {
			delta = delta[:len(delta)/2] // the peer will ask again for the rest
		}
		_ = q.Respond(encode(delta))
	case q.Name == "gate" && json.Unmarshal(q.Payload, &c) == nil:
		_ = q.Respond(encode(n.runGate(c)))
	}
}

// encode marshals a message as JSON, which can't fail for this program's types.
func encode(message any) []byte {
	b, _ := json.Marshal(message)
	return b
}
