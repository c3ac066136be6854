package member

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// Config configures an [Agent].
type Config struct {
	Name        string
	Incarnation uint64        // a random number, new at each start
	Cluster     string        // the name of the cluster; members ignore messages of other clusters
	Key         []byte        // encrypts gossip; 32 bytes
	Profile     Profile       // the kind of network between the nodes, Laptop by default
	Gossip      time.Duration // the time between two gossip rounds, or 0 for the interval of Profile
	Transport   Transport     // the agent owns it and shuts it down
	Log         *slog.Logger

	// IsLost reports whether the agent ignores a copy of an event, and so does not pass it on. OnCopy gets each other copy,
	// and must leave Copy.From to another goroutine. Both must not block, and may be nil.
	IsLost func(payload []byte) bool
	OnCopy func(Copy)
}

// A Profile is a kind of network that the agent is tuned for.
type Profile string

const (
	// Laptop is for nodes on one host. It detects silent members within 1 to 3 seconds, and sends large packets.
	Laptop Profile = "laptop"
	// LAN is for nodes on several hosts or in several pods. Its packets fit an Ethernet frame. Members do not count as
	// failed after a short interruption of the network.
	LAN Profile = "lan"
)

const (
	// lanPacket is the maximum packet size of the LAN profile. It leaves room for a tunnel over IPv6. A larger packet
	// could be fragmented, and losing any fragment loses all of it.
	lanPacket = 1400
	// laptopPacket is the maximum packet size of the Laptop profile. Larger packets could hold more than 255
	// events, and memberlist counts the messages of a packet in one byte.
	laptopPacket = 8000
	// checksumSize is the size of the checksum that memberlist adds to a full packet.
	checksumSize = 5
)

// A pushPullTuner is a simulated network that overrides the profile's push/pull interval, to provoke races in tests.
// A field in Config would become part of the public API.
type pushPullTuner interface {
	PushPullInterval() time.Duration
}

// serf returns the configuration of Serf and memberlist.
func (c Config) serf() *serf.Config {
	ml := memberlist.DefaultLANConfig()
	conf := serf.DefaultConfig()
	conf.MemberlistConfig = ml
	if c.Profile == LAN {
		conf.LeavePropagateDelay = 300 * time.Millisecond // three gossip rounds
		ml.GossipInterval = 100 * time.Millisecond        // new messages do not wait for this interval; see gossiper
		ml.UDPBufferSize = lanPacket - checksumSize
		ml.HandoffQueueDepth = 4096
		ml.TCPTimeout = 5 * time.Second
		// An exchange of member lists is expensive, because it repeats the latest events. It can be rare, because a
		// comparer finds lists that differ. A real network loses more gossip than loopback, so it gets more exchanges.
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
	if c.Gossip > 0 {
		ml.GossipInterval = c.Gossip
	}
	if mux, ok := c.Transport.(*Mux); ok {
		if tuner, ok := mux.Transport.(pushPullTuner); ok {
			ml.PushPullInterval = tuner.PushPullInterval()
		}
	}
	ml.SuspicionMaxTimeoutMult = 2
	// A restarted pod has another address. It may reuse its name at once, because a handshake has checked the name.
	ml.DeadNodeReclaimTime = time.Millisecond
	ml.Label = c.Cluster
	ml.EnableCompression = false

	conf.NodeName = c.Name
	// The incarnation distinguishes a restarted node from its former process with the same name and address.
	conf.Tags = map[string]string{"inc": strconv.FormatUint(c.Incarnation, 16)}
	conf.EventBuffer = 128 // how many recent events Serf keeps; each join transmits them all
	conf.UserEventSizeLimit = MaxEvent + 64
	conf.ReconnectInterval = 24 * time.Hour // package join reconnects to failed members much earlier
	conf.ReconnectTimeout = time.Hour
	conf.TombstoneTimeout = 10 * time.Minute
	conf.BroadcastTimeout = time.Second
	conf.QueueCheckInterval = 5 * time.Second
	conf.DisableCoordinates = true
	// Nodes refuse a newcomer whose name is taken. Serf would let the newcomer join, and then shut down one of the two
	// nodes.
	conf.EnableNameConflictResolution = false
	conf.Logger = newLogger(c.Log)
	ml.Logger = conf.Logger
	return conf
}

// newLogger returns a logger for Serf and memberlist. Their lines begin with a level, such as "[WARN] serf: ...". The
// logger lowers the levels, because most of their errors only concern failed members.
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
	// Memberlist logs ten of these lines per second while the host has no network.
	if bytes.HasPrefix(text, []byte("memberlist: Failed to send ")) {
		level = min(level, slog.LevelDebug)
	}
	w.to.Log(context.Background(), level, string(text))
	return len(line), nil
}
