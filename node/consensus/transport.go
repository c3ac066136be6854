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
	// targetMessageSize is the size in bytes at which a message to another node is full. Further frames go into the next
	// message.
	targetMessageSize = 1 << 20
	// describeInterval is how often a node describes itself to the others, even if nothing has changed.
	describeInterval = 300 * time.Millisecond
	// learnersPerInterval limits the nodes without a vote that get such a repetition. Otherwise the repetitions of 30 idle
	// nodes would be 3,000 messages per second.
	learnersPerInterval = 5
	// retryDelay is the pause after a failed attempt to send a message.
	retryDelay = 20 * time.Millisecond
)

// transport sends the messages of the group over the encrypted connections between the nodes (see peer.Lane). So injected
// faults affect these messages, and only nodes with the cookie can send them.
type transport struct {
	Config
	addInput func(raft.Input)
	ctx      context.Context
	running  sync.WaitGroup

	mu           sync.Mutex
	self         raft.Peer
	nodes        map[string]*peerNode // the other live nodes, by name
	absentPeers  map[string]raft.Peer // the descriptions of nodes that this node does not see as alive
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
	ackedAt      time.Time     // qualifier the latest answer arrived
	scheduledAt  time.Time     // qualifier scheduleDescriptions last chose the node
	mustDescribe bool          // this node must describe itself to the other node, even if queue is empty
	isSending    bool
	stream       *raftStream // nil before the first message; only sendQueue uses it
	ctx          context.Context
	stop         context.CancelFunc // ends ctx, which also closes the lane

	snapshot          *raft.Frame // the next snapshot to send, or nil
	isSendingSnapshot bool
	warnedAbout       raft.ID // the latest process for which this node has logged that its version is too old
}

// hasPending reports whether sendQueue has anything to send. The caller must hold the transport's mutex.
func (p *peerNode) hasPending() bool { return p.mustDescribe || len(p.queue) > 0 }

func newTransport(c Config) *transport {
	return &transport{
		Config:       c,
		nodes:        make(map[string]*peerNode),
		absentPeers:  make(map[string]raft.Peer),
		silentNodes:  make(map[string]bool),
		memberNames:  make(map[raft.ID]string),
		endedMembers: make(map[raft.ID]bool),
		hasDisk:      make(map[raft.ID]bool),
		acceptsParts: make(map[raft.ID]bool),
	}
}

// start begins to watch which nodes are alive. Until ctx ends, it calls add to pass each change on to the Raft
// algorithm. While nothing changes, this node repeats its description after each describeInterval.
func (t *transport) start(ctx context.Context, add func(raft.Input), status func() raft.Status) {
	t.mu.Lock()
	t.ctx = ctx
	t.addInput = add
	t.mu.Unlock()
	t.running.Go(func() {
		for {
			changed := t.View.Changed()
			t.updateNodes(t.View.Others())
			select {
			case <-ctx.Done():
				return
			case <-changed:
			case <-time.After(describeInterval):
				t.scheduleDescriptions(status().Voters)
			}
		}
	})
}

// updateNodes stores the names of the live nodes, and informs the Raft algorithm which nodes have come or gone.
func (t *transport) updateNodes(names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx == nil || t.ctx.Err() != nil {
		return // Run has not begun yet, or has ended
	}
	var lost, ended []raft.ID
	for name, p := range t.nodes {
		if !slices.Contains(names, name) {
			p.stop()
			delete(t.nodes, name)
			lost = append(lost, p.peer.ID)
			m, _ := t.View.Find(name)
			t.silentNodes[name] = m.Status == member.Failed && m.Reason == ""
			hasExited := m.Status == member.Left || m.Reason != ""
			if hasExited && !p.peer.HasDisk {
				t.endedMembers[p.peer.ID] = true
				ended = append(ended, p.peer.ID)
			} else { // the member may come back, because it has a disk, or because only the network has failed
				t.absentPeers[name] = p.peer
			}
		}
	}
	for _, m := range t.View.All() {
		_, wasLost := t.silentNodes[m.Name]
		isSilent := m.Status == member.Failed && m.Reason == ""
		if isSilent && !wasLost {
			t.silentNodes[m.Name] = true // it has been behind a cut since this node started
		}
	}
	hasStranger := false
	for _, name := range names {
		if t.nodes[name] == nil {
			p := &peerNode{name: name, peer: t.absentPeers[name], mustDescribe: true}
			hasStranger = hasStranger || p.peer.ID == 0
			delete(t.absentPeers, name)
			p.ctx, p.stop = context.WithCancel(t.ctx)
			t.nodes[name] = p
			t.startSending(p)
		}
	}
	t.addInput(raft.Input{Peers: t.peers(), Lost: lost, Ended: ended, HasStranger: hasStranger})
}

// scheduleDescriptions makes this node describe itself again, because the others may not have received the last
// description. All voters get it, because their answers show whether a majority is in reach. The learners take turns.
func (t *transport) scheduleDescriptions(voters []raft.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	learners := 0
	oldestFirst := slices.SortedFunc(maps.Values(t.nodes), func(a, b *peerNode) int { return a.scheduledAt.Compare(b.scheduledAt) })
	for _, p := range oldestFirst {
		if !slices.Contains(voters, p.peer.ID) {
			learners++
			if learners > learnersPerInterval {
				continue
			}
		}
		p.mustDescribe = true
		p.scheduledAt = time.Now()
		t.startSending(p)
	}
}

// peers returns the nodes that have described themselves. The caller must hold t.mu.
func (t *transport) peers() []raft.Peer {
	all := []raft.Peer{}
	for _, p := range t.nodes {
		if p.peer.ID != 0 {
			all = append(all, p.peer)
		}
	}
	slices.SortFunc(all, func(a, b raft.Peer) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// setRoundTrip stores the time between a message to a node and its answer.
func (t *transport) setRoundTrip(p *peerNode, d time.Duration) {
	t.mu.Lock()
	p.roundTrip = d
	p.ackedAt = time.Now()
	t.mu.Unlock()
	_, slowest := t.slowestLink()
	t.addInput(raft.Input{RoundTrip: slowest})
}

// slowestLink returns the live node whose answers take longest, and how long they take.
func (t *transport) slowestLink() (name string, roundTrip time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.nodes {
		if p.roundTrip > roundTrip {
			name, roundTrip = p.name, p.roundTrip
		}
	}
	return name, roundTrip
}

// slowestDisk returns the live node whose syncs take longest, and how long they take. This may be this node.
func (t *transport) slowestDisk() (name string, syncTime time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	name, syncTime = t.Self.Node, t.self.SyncTime
	for _, p := range t.nodes {
		if p.peer.SyncTime > syncTime {
			name, syncTime = p.name, p.peer.SyncTime
		}
	}
	return name, syncTime
}

// rttWithFsync returns how long a message, a sync and the answer take on the slowest link and the slowest disk.
func (t *transport) rttWithFsync() time.Duration {
	_, roundTrip := t.slowestLink()
	_, syncTime := t.slowestDisk()
	return roundTrip + syncTime
}

// areOthersLeaving reports whether all other live nodes are about to end.
func (t *transport) areOthersLeaving() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.nodes {
		if !p.peer.IsLeaving {
			return false
		}
	}
	return true
}

// send puts messages of this node into the queues of their receivers. It does not block.
func (t *transport) send(self raft.Peer, frames []raft.Frame) {
	t.mu.Lock()
	defer t.mu.Unlock()
	isNew := self != t.self
	t.setName(self.ID, t.Self.Node)
	t.self = self
	for _, p := range t.nodes {
		p.mustDescribe = p.mustDescribe || isNew
		for _, f := range frames {
			switch {
			case f.To != p.peer.ID:
			case f.IsSnapshot():
				p.snapshot = &f
			case len(p.queue) < maxQueueLength:
				p.queue = append(p.queue, f)
			}
		}
		t.startSending(p)
	}
}

// startSending starts the goroutines that send the queued messages and the snapshot to a node, if there is something to
// send and they are not running yet. The caller must hold t.mu.
func (t *transport) startSending(p *peerNode) {
	if !p.isSending && p.hasPending() && t.self.ID != 0 {
		p.isSending = true
		t.running.Go(func() { t.sendQueue(p) })
	}
	if !p.isSendingSnapshot && p.snapshot != nil {
		p.isSendingSnapshot = true
		t.running.Go(func() { t.sendSnapshots(p) })
	}
}

// sendQueue sends the queued messages to a node, and describes this node if o.mustDescribe is set. It returns when
// nothing is left to send, or when the other node has gone.
func (t *transport) sendQueue(p *peerNode) {
	for {
		t.mu.Lock()
		frames := p.queue
		self := t.self
		isDescription := p.mustDescribe
		if !p.hasPending() || p.ctx.Err() != nil {
			p.isSending = false
			t.mu.Unlock()
			return
		}
		p.queue = nil
		p.mustDescribe = false
		t.mu.Unlock()
		err := t.sendFrames(p, self, isDescription, frames)
		if err == nil {
			continue
		}
		t.Log.Debug("the group's messages did not arrive", "peer", p.name, "err", err)
		t.mu.Lock()
		p.mustDescribe = true // the node may lack the latest description
		t.mu.Unlock()
		wait.For(p.ctx, retryDelay)
	}
}

// Receive handles a message from another node.
func (l *Ledger) Receive(ctx context.Context, m *wire.PushRequest) error {
	caller := peer.Caller(ctx)
	w := m.GetGroup()
	l.View.KeepAlive(lot.Host{Node: caller.Name, Incarnation: caller.Incarnation})
	in := raft.Input{}
	for _, f := range w.GetFrames() {
		message, err := l.transport.incoming.add(f)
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
		in.Peers, in.Ended = l.transport.storeDescription(caller.Name, s)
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
func (t *transport) storeDescription(from string, s *wire.GroupMember) (changed []raft.Peer, ended []raft.ID) {
	peer := raft.Peer{
		ID:           s.GetId(),
		Group:        raft.GroupID(s.GetGroup()),
		HasServed:    s.GetHasServed(),
		IsLeaving:    s.GetIsLeaving(),
		Former:       s.GetFormerId(),
		Voters:       s.GetVoters(),
		HasDisk:      s.GetHasDisk(),
		IsRecovering: s.GetIsRecovering(),
		IsUnchanged:  s.GetIsUnchanged(),
		SyncTime:     time.Duration(s.GetSyncMs()) * time.Millisecond,
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.setName(peer.ID, from)
	t.hasDisk[peer.ID] = peer.HasDisk
	t.acceptsParts[peer.ID] = s.GetAcceptsParts()
	p := t.nodes[from]
	before := t.absentPeers[from]
	if p != nil {
		before = p.peer
	}
	if before == peer {
		return nil, nil
	}
	if peer.HasDisk { // an old ID comes back if the node has run without its disk in between
		delete(t.endedMembers, peer.ID)
	}
	for id, name := range t.memberNames {
		if name == from && id != peer.ID && !t.endedMembers[id] {
			t.endedMembers[id] = true
			ended = append(ended, id)
		}
	}
	if p == nil {
		t.absentPeers[from] = peer
	} else {
		p.peer = peer
	}
	return t.peers(), ended
}

// encodeMessage returns a message that describes this node and has the first frames. It also returns the frames that
// did not fit.
func encodeMessage(self raft.Peer, frames []raft.Frame) (m *wire.PushRequest, rest []raft.Frame) {
	w := &wire.GroupMessage{Sender: &wire.GroupMember{
		Id:           self.ID,
		Group:        uint64(self.Group),
		HasServed:    self.HasServed,
		IsLeaving:    self.IsLeaving,
		FormerId:     self.Former,
		Voters:       self.Voters,
		AcceptsParts: true,
		HasDisk:      self.HasDisk,
		IsRecovering: self.IsRecovering,
		IsUnchanged:  self.IsUnchanged,
		SyncMs:       uint32(self.SyncTime.Milliseconds()),
	}}
	size := 0
	for len(frames) > 0 && size < targetMessageSize {
		f := frames[0]
		frames = frames[1:]
		message := f.Encode()
		w.Frames = append(w.Frames, &wire.GroupFrame{To: f.To, Group: uint64(f.Group), HasServed: f.HasServed, Message: message})
		size += len(message)
	}
	return &wire.PushRequest{Group: w}, frames
}

// memberName returns the name of a member, or "" if this node does not know the ID.
func (t *transport) memberName(id raft.ID) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.memberNames[id]
}

// names returns the names of members, sorted.
func (t *transport) names(ids []raft.ID) []string {
	names := []string{} // not nil, which JSON would encode as null and not as a list
	for _, id := range ids {
		names = append(names, cmp.Or(t.memberName(id), "?"))
	}
	slices.Sort(names)
	return names
}

// peerInOtherGroup returns the name of a live node whose group has begun to accept commands, and is not the group of this
// node. It returns "" if there is none. If there are several such groups, it chooses a node of the one that prevails.
func (t *transport) peerInOtherGroup() (name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	hasLot := func(p raft.Peer) bool { return p.HasServed || p.IsRecovering }
	var best raft.Peer
	for _, p := range t.nodes {
		sharesOurLot := p.peer.Group == t.self.Group && hasLot(t.self)
		if !hasLot(p.peer) || sharesOurLot {
			continue
		}
		winsTie := !best.Outranks(p.peer) && p.name < name
		if name == "" || p.peer.Outranks(best) || winsTie {
			name, best = p.name, p.peer
		}
	}
	return name
}
