package consensus

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"parking/lot"
	"parking/lot/raft"
	"parking/lot/wire"
	"parking/node/core/peer"
	"parking/node/core/wait"
	"parking/node/disk"
	"parking/node/member"
)

const (
	// maxQueueLength limits the messages that wait for one node. Further messages get lost, and the Raft algorithm repeats
	// them.
	maxQueueLength = 4096
	// fullMessageSize is the size in bytes at which a message to another node is full. Further frames go into the next
	// message.
	fullMessageSize = 1 << 20
	// describeInterval is how often a node describes itself to the others, even if nothing has changed.
	describeInterval = 300 * time.Millisecond
	// learnersPerInterval limits the nodes without a vote that get such a repetition. Otherwise the repetitions of 30 idle
	// nodes would be 3,000 messages per second.
	learnersPerInterval = 5
	// retryDelay is the pause after a failed attempt to send a message.
	retryDelay = 20 * time.Millisecond
)

// network sends the messages of the group over the encrypted connections between the nodes (see peer.Lane). So injected
// faults affect these messages, and only nodes with the cookie can send them.
type network struct {
	Config
	addInput func(raft.Input)
	ctx      context.Context
	running  sync.WaitGroup

	mu           sync.Mutex
	self         raft.Peer
	nodes        map[string]*peerNode // the other live nodes, by name
	unseenPeers  map[string]raft.Peer // the descriptions of nodes that this node does not see as alive
	silentNodes  map[string]bool      // the nodes that this node has lost without a sign that their processes have ended
	memberNames  map[raft.ID]string   // the names of all present and former members
	endedMembers map[raft.ID]bool     // the members that have certainly ended, and have lost their log
	hasDisk      map[raft.ID]bool     // whether a member stores its log; no entry until it has described itself
	unsavedNames []disk.Record        // the entries of memberNames that the journal lacks

	acceptsParts map[raft.ID]bool // the members that can put a snapshot together from its parts
	incoming     assembler
}

// A peerNode is what the network knows about another live node.
type peerNode struct {
	name         string
	peer         raft.Peer // the latest description that the node has sent; zero before the first
	queue        []raft.Frame
	roundTrip    time.Duration // the latest time between a message to the node and its answer
	answeredAt   time.Time     // when the latest answer arrived
	repeatedAt   time.Time     // when scheduleDescriptions last chose the node
	mustDescribe bool          // this node must describe itself to the other node, even if queue is empty
	isSending    bool
	lane         *groupLane // nil before the first message; only sendQueue uses it
	ctx          context.Context
	stop         context.CancelFunc // ends ctx, which also closes the lane

	snapshot          *raft.Frame // the next snapshot to send, or nil
	isSendingSnapshot bool
	outdated          raft.ID // the latest process for which this node has logged that its version is too old
}

func newNetwork(c Config) *network {
	return &network{
		Config: c, nodes: make(map[string]*peerNode), unseenPeers: make(map[string]raft.Peer),
		silentNodes: make(map[string]bool), memberNames: make(map[raft.ID]string),
		endedMembers: make(map[raft.ID]bool), hasDisk: make(map[raft.ID]bool), acceptsParts: make(map[raft.ID]bool),
	}
}

// start begins to watch which nodes are alive. Until ctx ends, it calls add to pass each change on to the Raft
// algorithm. While nothing changes, this node repeats its description after each describeInterval.
func (n *network) start(ctx context.Context, add func(raft.Input), status func() raft.Status) {
	n.mu.Lock()
	n.ctx, n.addInput = ctx, add
	n.mu.Unlock()
	n.running.Go(func() {
		for {
			changed := n.View.Changed()
			n.updateNodes(n.View.Others())
			select {
			case <-ctx.Done():
				return
			case <-changed:
			case <-time.After(describeInterval):
				n.scheduleDescriptions(status().Voters)
			}
		}
	})
}

// updateNodes stores the names of the live nodes, and informs the Raft algorithm which nodes have come or gone.
func (n *network) updateNodes(names []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx == nil || n.ctx.Err() != nil {
		return // Run has not begun yet, or has ended
	}
	var lost, ended []raft.ID
	for name, o := range n.nodes {
		if !slices.Contains(names, name) {
			o.stop()
			delete(n.nodes, name)
			lost = append(lost, o.peer.ID)
			m, _ := n.View.Find(name)
			n.silentNodes[name] = m.Status == member.Failed && m.Reason == ""
			if (m.Status == member.Left || m.Reason != "") && !o.peer.HasDisk {
				n.endedMembers[o.peer.ID] = true
				ended = append(ended, o.peer.ID)
			} else { // the member may come back, because it has a disk, or because only the network has failed
				n.unseenPeers[name] = o.peer
			}
		}
	}
	for _, m := range n.View.All() {
		if _, wasLost := n.silentNodes[m.Name]; !wasLost && m.Status == member.Failed && m.Reason == "" {
			n.silentNodes[m.Name] = true // it has been behind a cut since this node started
		}
	}
	hasStranger := false
	for _, name := range names {
		if n.nodes[name] == nil {
			o := &peerNode{name: name, peer: n.unseenPeers[name], mustDescribe: true}
			hasStranger = hasStranger || o.peer.ID == 0
			delete(n.unseenPeers, name)
			o.ctx, o.stop = context.WithCancel(n.ctx)
			n.nodes[name] = o
			n.startSending(o)
		}
	}
	n.addInput(raft.Input{Peers: n.peers(), Lost: lost, Ended: ended, HasStranger: hasStranger})
}

// scheduleDescriptions makes this node describe itself again, because the others may not have received the last
// description. All voters get it, because their answers show whether a majority is in reach. The learners take turns.
func (n *network) scheduleDescriptions(voters []raft.ID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	learners := 0
	for _, o := range slices.SortedFunc(maps.Values(n.nodes), func(a, b *peerNode) int { return a.repeatedAt.Compare(b.repeatedAt) }) {
		if !slices.Contains(voters, o.peer.ID) {
			if learners++; learners > learnersPerInterval {
				continue
			}
		}
		o.mustDescribe, o.repeatedAt = true, time.Now()
		n.startSending(o)
	}
}

// peers returns the nodes that have described themselves. The caller must hold n.mu.
func (n *network) peers() []raft.Peer {
	all := []raft.Peer{}
	for _, o := range n.nodes {
		if o.peer.ID != 0 {
			all = append(all, o.peer)
		}
	}
	slices.SortFunc(all, func(a, b raft.Peer) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// setRoundTrip stores the time between a message to a node and its answer.
func (n *network) setRoundTrip(o *peerNode, d time.Duration) {
	n.mu.Lock()
	o.roundTrip, o.answeredAt = d, time.Now()
	n.mu.Unlock()
	_, slowest := n.slowestLink()
	n.addInput(raft.Input{RoundTrip: slowest})
}

// slowestLink returns the live node whose answers take longest, and how long they take.
func (n *network) slowestLink() (name string, roundTrip time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, o := range n.nodes {
		if o.roundTrip > roundTrip {
			name, roundTrip = o.name, o.roundTrip
		}
	}
	return name, roundTrip
}

// slowestDisk returns the live node whose syncs take longest, and how long they take. This may be this node.
func (n *network) slowestDisk() (name string, syncTime time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	name, syncTime = n.Self.Node, n.self.SyncTime
	for _, o := range n.nodes {
		if o.peer.SyncTime > syncTime {
			name, syncTime = o.name, o.peer.SyncTime
		}
	}
	return name, syncTime
}

// syncedTrip returns how long a message, a sync and the answer take on the slowest link and the slowest disk.
func (n *network) syncedTrip() time.Duration {
	_, roundTrip := n.slowestLink()
	_, syncTime := n.slowestDisk()
	return roundTrip + syncTime
}

// areOthersLeaving reports whether all other live nodes are about to end.
func (n *network) areOthersLeaving() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, o := range n.nodes {
		if !o.peer.IsLeaving {
			return false
		}
	}
	return true
}

// send puts messages of this node into the queues of their receivers. It does not block.
func (n *network) send(self raft.Peer, frames []raft.Frame) {
	n.mu.Lock()
	defer n.mu.Unlock()
	isNew := self != n.self
	n.setName(self.ID, n.Self.Node)
	n.self = self
	for _, o := range n.nodes {
		o.mustDescribe = o.mustDescribe || isNew
		for _, f := range frames {
			switch {
			case f.To != o.peer.ID:
			case f.IsSnapshot():
				o.snapshot = &f
			case len(o.queue) < maxQueueLength:
				o.queue = append(o.queue, f)
			}
		}
		n.startSending(o)
	}
}

// startSending starts the goroutines that send the queued messages and the snapshot to a node, if there is something to
// send and they are not running yet. The caller must hold n.mu.
func (n *network) startSending(o *peerNode) {
	if !o.isSending && (o.mustDescribe || len(o.queue) > 0) && n.self.ID != 0 {
		o.isSending = true
		n.running.Go(func() { n.sendQueue(o) })
	}
	if !o.isSendingSnapshot && o.snapshot != nil {
		o.isSendingSnapshot = true
		n.running.Go(func() { n.sendSnapshots(o) })
	}
}

// sendQueue sends the queued messages to a node, and describes this node if o.mustDescribe is set. It returns when
// nothing is left to send, or when the other node has gone.
func (n *network) sendQueue(o *peerNode) {
	for {
		n.mu.Lock()
		frames, self, isDescription := o.queue, n.self, o.mustDescribe
		if len(frames) == 0 && !o.mustDescribe || o.ctx.Err() != nil {
			o.isSending = false
			n.mu.Unlock()
			return
		}
		o.queue, o.mustDescribe = nil, false
		n.mu.Unlock()
		err := n.sendFrames(o, self, isDescription, frames)
		if err == nil {
			continue
		}
		n.Log.Debug("the group's messages did not arrive", "peer", o.name, "err", err)
		n.mu.Lock()
		o.mustDescribe = true // the node may lack the latest description
		n.mu.Unlock()
		wait.For(o.ctx, retryDelay)
	}
}

// Receive handles a message from another node.
func (l *Ledger) Receive(ctx context.Context, m *wire.PushRequest) error {
	caller, w := peer.Caller(ctx), m.GetGroup()
	l.View.KeepAlive(lot.Host{Node: caller.Name, Incarnation: caller.Incarnation})
	in := raft.Input{}
	for _, f := range w.GetFrames() {
		message, err := l.network.incoming.add(f)
		if err != nil {
			return err
		}
		if message == nil {
			continue // the other parts of the snapshot will follow
		}
		frame := raft.Frame{To: f.GetTo(), Group: raft.GroupID(f.GetGroup()), HasServed: f.GetHasServed()}
		if err := frame.Decode(message); err != nil {
			return err
		}
		in.Frames = append(in.Frames, frame)
	}
	if s := w.GetSender(); s != nil {
		in.Peers, in.Ended = l.network.storeDescription(caller.Name, s)
		if in.Peers != nil && l.Journal != nil && !s.GetHasDisk() {
			l.Bus.NoticeOnce("no disk "+caller.Name,
				"%s runs without --data, so it loses its log and its vote when it ends; give --data to all nodes", caller.Name)
		}
	}
	l.loop.Add(in)
	return nil
}

// storeDescription stores how another node describes itself. If this description is new, changed has the descriptions
// of all peers, and otherwise it is nil. If the node has a new ID, the member with the old ID does not exist any more,
// and ended has this old ID.
func (n *network) storeDescription(from string, s *wire.GroupMember) (changed []raft.Peer, ended []raft.ID) {
	peer := raft.Peer{
		ID: s.GetId(), Group: raft.GroupID(s.GetGroup()), HasServed: s.GetHasServed(), IsLeaving: s.GetIsLeaving(),
		Former: s.GetFormerId(), Voters: s.GetVoters(), HasDisk: s.GetHasDisk(), IsRecovering: s.GetIsRecovering(),
		IsUnchanged: s.GetIsUnchanged(), SyncTime: time.Duration(s.GetSyncMs()) * time.Millisecond,
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.setName(peer.ID, from)
	n.hasDisk[peer.ID] = peer.HasDisk
	n.acceptsParts[peer.ID] = s.GetAcceptsParts()
	o, before := n.nodes[from], n.unseenPeers[from]
	if o != nil {
		before = o.peer
	}
	if before == peer {
		return nil, nil
	}
	if peer.HasDisk { // an old ID comes back if the node has run without its disk in between
		delete(n.endedMembers, peer.ID)
	}
	for id, name := range n.memberNames {
		if name == from && id != peer.ID && !n.endedMembers[id] {
			n.endedMembers[id] = true
			ended = append(ended, id)
		}
	}
	if o == nil {
		n.unseenPeers[from] = peer
	} else {
		o.peer = peer
	}
	return n.peers(), ended
}

// encodeMessage returns a message that describes this node and has the first frames. It also returns the frames that
// did not fit.
func encodeMessage(self raft.Peer, frames []raft.Frame) (m *wire.PushRequest, rest []raft.Frame) {
	w := &wire.GroupMessage{Sender: &wire.GroupMember{
		Id: self.ID, Group: uint64(self.Group), HasServed: self.HasServed, IsLeaving: self.IsLeaving,
		FormerId: self.Former, Voters: self.Voters, AcceptsParts: true, HasDisk: self.HasDisk, IsRecovering: self.IsRecovering,
		IsUnchanged: self.IsUnchanged, SyncMs: uint32(self.SyncTime.Milliseconds()),
	}}
	for size := 0; len(frames) > 0 && size < fullMessageSize; frames = frames[1:] {
		f := frames[0]
		w.Frames = append(w.Frames, &wire.GroupFrame{To: f.To, Group: uint64(f.Group), HasServed: f.HasServed, Message: f.Encode()})
		size += len(w.Frames[len(w.Frames)-1].Message)
	}
	return &wire.PushRequest{Group: w}, frames
}

// memberName returns the name of a member, or "" if this node does not know the ID.
func (n *network) memberName(id raft.ID) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.memberNames[id]
}

// names returns the names of members, sorted.
func (n *network) names(ids []raft.ID) []string {
	names := []string{} // not nil, which JSON would encode as null and not as a list
	for _, id := range ids {
		names = append(names, cmp.Or(n.memberName(id), "?"))
	}
	slices.Sort(names)
	return names
}

// findLotKeeper returns the name of a live node whose group has begun to accept commands, and is not the group of this
// node. It returns "" if there is none. If there are several such groups, it chooses a node of the one that prevails.
func (n *network) findLotKeeper() (name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var best raft.Peer
	for _, o := range n.nodes {
		if p := o.peer; !p.HasServed && !p.IsRecovering || p.Group == n.self.Group && (n.self.HasServed || n.self.IsRecovering) {
			continue
		}
		if name == "" || o.peer.Outranks(best) || !best.Outranks(o.peer) && o.name < name {
			name, best = o.name, o.peer
		}
	}
	return name
}
