package member

import (
	"bytes"
	"cmp"
	"context"
	"log"
	"log/slog"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// Config configures an [Agent]. See core.Node.Run for how a node fills it in.
type Config struct {
	Name        string
	Incarnation uint64        // random ID of this process; not SWIM's incarnation number
	Cluster     string        // messages labelled with another cluster name are ignored
	Key         []byte        // 32-byte gossip encryption key
	Profile     Profile       // defaults to Laptop
	Gossip      time.Duration // gossip interval; 0 means the Profile's default
	PushPull    time.Duration // push/pull interval; 0 means the Profile's default
	Transport   Transport     // owned and shut down by the Agent
	Log         *slog.Logger

	// IsLost, if non-nil, simulates loss. It is called for each incoming [Copy], and reports whether to drop it before
	// Serf can deliver or relay it. Events that arrive in a push/pull bypass IsLost. It must not block.
	IsLost func(payload []byte) bool
	// OnCopy, if non-nil, is called for each copy that isn't dropped. It must not block, and may call Copy.From only
	// from another goroutine.
	OnCopy func(Copy)
}

// A Profile selects timeouts and packet sizes to suit a kind of network.
type Profile string

const (
	// Laptop is for nodes on one host. It uses large packets and detects an unresponsive member in 1 to 3 seconds.
	Laptop Profile = "laptop"
	// LAN is for nodes on separate hosts or pods. Its packets fit in an Ethernet frame, and its failure detector
	// tolerates brief network outages.
	LAN Profile = "lan"
)

const (
	// lanPacket is the LAN profile's maximum packet size, which leaves room in an Ethernet frame for a tunnel over
	// IPv6. Larger packets risk fragmentation, where losing one fragment loses the whole packet.
	lanPacket = 1400
	// laptopPacket is the Laptop profile's maximum packet size. A larger packet could hold more than 255 events and
	// overflow memberlist's one-byte message count.
	laptopPacket = 8000
	// checksumSize is the number of bytes that memberlist adds to a packet after filling it.
	checksumSize = 5
)

func (c Config) serf() *serf.Config {
	ml := memberlist.DefaultLANConfig()
	conf := serf.DefaultConfig()
	conf.MemberlistConfig = ml
	if c.Profile == LAN {
		conf.LeavePropagateDelay = 300 * time.Millisecond // three gossip rounds
		ml.GossipInterval = 100 * time.Millisecond        // the gossiper sends new messages sooner
		ml.UDPBufferSize = lanPacket - checksumSize
		ml.HandoffQueueDepth = 4096
		ml.TCPTimeout = 5 * time.Second
		// A push/pull is expensive because it carries all recent events, and the comparer triggers one on demand, so
		// periodic ones can be rare. A real network loses more gossip than loopback and gets them more often.
		ml.PushPullInterval = 15 * time.Second
	} else {
		conf.LeavePropagateDelay = 100 * time.Millisecond // two gossip rounds
		ml.GossipInterval = 50 * time.Millisecond
		ml.UDPBufferSize = laptopPacket
		ml.HandoffQueueDepth = 65536
		ml.ProbeInterval = 250 * time.Millisecond
		ml.ProbeTimeout = 100 * time.Millisecond
		ml.SuspicionMult = 3
		ml.TCPTimeout = 2 * time.Second
		ml.PushPullInterval = time.Minute
	}
	ml.GossipInterval = cmp.Or(c.Gossip, ml.GossipInterval)
	ml.PushPullInterval = cmp.Or(c.PushPull, ml.PushPullInterval)
	ml.SuspicionMaxTimeoutMult = 2
	// Let a restarted pod reclaim its name from a new address right away. The join handshake has already checked the name.
	ml.DeadNodeReclaimTime = time.Millisecond
	ml.Label = c.Cluster
	ml.EnableCompression = false

	conf.NodeName = c.Name
	// The tag lets peers detect a restart even if the name and address stay the same.
	conf.Tags = map[string]string{"inc": strconv.FormatUint(c.Incarnation, 16)}
	conf.EventBuffer = 128 // keep it small: every join transfers the whole buffer
	conf.UserEventSizeLimit = MaxEvent + 64
	conf.ReconnectInterval = 24 * time.Hour // effectively off; package join does the reconnecting
	conf.ReconnectTimeout = time.Hour
	conf.TombstoneTimeout = 10 * time.Minute
	conf.BroadcastTimeout = time.Second
	conf.QueueCheckInterval = 5 * time.Second
	conf.DisableCoordinates = true
	// We reject a duplicate name before the node joins. Serf would admit it and then shut down one of the two.
	conf.EnableNameConflictResolution = false
	conf.Logger = newLogger(c.Log)
	ml.Logger = conf.Logger
	return conf
}

// newLogger adapts a slog.Logger for Serf and memberlist. It demotes their messages, because most of what they log as
// errors is just a member being down.
func newLogger(to *slog.Logger) *log.Logger { return log.New(logWriter{to}, "", 0) }

type logWriter struct{ to *slog.Logger }

var logLevels = map[string]slog.Level{
	"[DEBUG": slog.LevelDebug - 4,
	"[INFO":  slog.LevelDebug,
	"[WARN":  slog.LevelInfo,
	"[ERR":   slog.LevelInfo,
	"[ERROR": slog.LevelInfo,
}

func (w logWriter) Write(line []byte) (int, error) {
	level := slog.LevelDebug
	text := bytes.TrimSpace(line)
	if name, rest, ok := bytes.Cut(text, []byte("] ")); ok {
		if known, ok := logLevels[string(name)]; ok {
			level = known
			text = rest
		}
	}
	// memberlist logs this ten times a second while the host is offline.
	if bytes.HasPrefix(text, []byte("memberlist: Failed to send ")) {
		level = min(level, slog.LevelDebug)
	}
	w.to.Log(context.Background(), level, string(text))
	return len(line), nil
}
