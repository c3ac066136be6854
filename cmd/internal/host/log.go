package host

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"time"

	"parking/node"
	"parking/node/wait"
	"parking/repl"
	"parking/repl/settings"
)

// LogEvents logs a node's events until the node stops.
func LogEvents(log *slog.Logger, events *node.Subscription) {
	for {
		batch, missed := events.Next(context.Background())
		if missed > 0 {
			log.Warn("events were too many to log", "missed", missed)
		}
		if batch == nil {
			return
		}
		for _, e := range batch {
			level := slog.LevelInfo
			var attrs []any
			switch e.Kind {
			case node.FaultInjected, node.FaultHealed:
				continue // the affected nodes log the fault themselves
			case node.NodeJoined, node.NodeLeft:
				attrs = []any{"peer", e.Node, "alive", e.Count}
			case node.NodeFailed:
				level = slog.LevelWarn
				attrs = []any{"peer", e.Node, "alive", e.Count}
			case node.GatesRun:
				attrs = []any{"owner", e.Node}
			case node.SettingSet:
				attrs = []any{"by", e.Node}
			case node.VehicleCame, node.VehicleLeft:
				level = slog.LevelDebug
				attrs = []any{"by", e.Node}
			case node.StateJoined:
				level = slog.LevelDebug
			case node.GateCrashed, node.GatesSplit, node.LotOver, node.Notice:
				level = slog.LevelWarn
			}
			log.Log(context.Background(), level, repl.EventText(e), attrs...)
		}
	}
}

// LogReadiness logs that n accepts commands. If /readyz is still failing, it includes the reason, and then blocks until
// it can log that the probe passes or ctx is done.
func LogReadiness(ctx context.Context, log *slog.Logger, n node.Internals) {
	attrs := []any{"addr", n.Addr()}
	// A cluster's first node omits the gates here, because it logs them next anyway.
	if joined := OtherMembers(n.Node); len(joined) > 0 {
		attrs = append(attrs, "joined", joined, "gates", repl.GatesLine(n))
	}
	isReady, why := n.Readiness()
	if !isReady {
		attrs = append(attrs, "awaits", "/readyz still fails: "+why)
	}
	log.Info("ready", attrs...)
	for !isReady && wait.For(ctx, 100*time.Millisecond) {
		isReady, _ = n.Readiness()
		if isReady {
			log.Info("/readyz succeeds")
		}
	}
}

const maxBufferedLines = 1000

// A logBuffer writes log lines asynchronously, so that a blocked terminal can't stall the goroutines that gossip. When it
// is full, it drops lines and later logs how many.
type logBuffer struct {
	to       io.Writer
	settings *settings.Settings // for the logger that reports dropped lines
	done     chan struct{}

	mu      sync.Mutex
	lines   chan []byte
	closed  bool
	dropped int
}

// NewLogBuffer returns a non-blocking wrapper around a log's destination. The caller must close it.
func NewLogBuffer(to io.Writer, s *settings.Settings) *logBuffer {
	b := &logBuffer{to: to, settings: s, lines: make(chan []byte, maxBufferedLines), done: make(chan struct{})}
	go func() {
		defer close(b.done)
		for line := range b.lines {
			_, _ = b.to.Write(line)
		}
		_, _ = b.to.Write(b.droppedLinesReport())
	}()
	return b
}

// Write implements io.Writer. It never blocks.
func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return len(p), nil
	}
	select {
	case b.lines <- append(b.droppedLinesReport(), p...):
		b.dropped = 0
	default:
		b.dropped++
	}
	return len(p), nil
}

// droppedLinesReport returns a log line with the number of dropped lines, or nil if there are none. The caller must
// hold b.mu, unless the buffer is closed.
func (b *logBuffer) droppedLinesReport() []byte {
	if b.dropped == 0 {
		return nil
	}
	var line bytes.Buffer
	b.settings.Logger(&line).Error("lines of the log are lost", "lines", b.dropped)
	return line.Bytes()
}

// Close flushes the buffer, waiting at most 200 ms. It may be called again.
func (b *logBuffer) Close() {
	b.mu.Lock()
	if !b.closed {
		close(b.lines)
	}
	b.closed = true
	b.mu.Unlock()
	select {
	case <-b.done:
	case <-time.After(200 * time.Millisecond):
	}
}
