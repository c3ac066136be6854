package member_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/lab/simnet"
	"parking/node/member"
	"parking/node/testkit"
)

// sizeRecorder wraps a host to record the size of the largest packet sent.
type sizeRecorder struct {
	*simnet.Host
	largest *atomic.Int64
}

func (s sizeRecorder) WriteTo(b []byte, addr string) (time.Time, error) {
	s.record(b)
	return s.Host.WriteTo(b, addr)
}

func (s sizeRecorder) WriteToAddress(b []byte, a member.Address) (time.Time, error) {
	s.record(b)
	return s.Host.WriteToAddress(b, a)
}

func (s sizeRecorder) record(b []byte) {
	for {
		was := s.largest.Load()
		if int64(len(b)) <= was || s.largest.CompareAndSwap(was, int64(len(b))) {
			return
		}
	}
}

// With the LAN profile, the largest event must reach every node and every packet must fit in one Ethernet frame, even
// with the longest node and cluster names.
func TestLargestEventFitsLANPacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 5
		network := simnet.New(1, hop)
		var largest atomic.Int64
		var agents []*member.Agent
		for i := range nodes {
			host, err := network.Host("10.0.0.1", 7000+i)
			if err != nil {
				t.Fatal(err)
			}
			a, err := member.New(member.Config{
				Name: fmt.Sprintf("%032d", i), Incarnation: 1<<64 - 1 - uint64(i), Cluster: strings.Repeat("c", 32),
				Key: bytes.Repeat([]byte{7}, 32), Profile: member.LAN,
				Transport: sizeRecorder{host, &largest}, Log: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer a.Close()
			if agents = append(agents, a); i > 0 {
				if err := a.Join("10.0.0.1:7000"); err != nil {
					t.Fatal(err)
				}
			}
		}
		time.Sleep(time.Second)
		event := bytes.Repeat([]byte{0xab}, member.MaxEvent)
		if err := agents[1].Broadcast(event); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second) // too brief for push/pulls to spread the event, so gossip has to
		for i, a := range agents {
			select {
			case got := <-a.Events():
				if !bytes.Equal(got, event) {
					t.Errorf("node %d received another event, of %d bytes", i, len(got))
				}
			default:
				t.Errorf("node %d has not received the event", i)
			}
		}
		// Delivery alone isn't enough. The initial burst ignores the packet limit, but gossip rounds would skip an
		// event that exceeds it.
		if got := largest.Load(); got > member.LANPacket-member.ChecksumSize {
			t.Errorf("the packet with the event has %d bytes", got)
		}
		for i := range 400 { // a mix of sizes, so that packets carry several events
			_ = agents[i%nodes].Broadcast(bytes.Repeat([]byte{byte(i), byte(i >> 8)}, 1+i%(member.MaxEvent/2)))
		}
		time.Sleep(20 * time.Second) // long enough to include probes and push/pulls
		if got := largest.Load(); got > member.LANPacket || got < member.MaxEvent {
			t.Errorf("the largest packet has %d bytes, want %d at most, and the event's %d at least", got, member.LANPacket, member.MaxEvent)
		}
		t.Logf("the largest packet has %d bytes", largest.Load())
	})
}

// A packet's message count is a single byte, so a probe and its piggybacked messages must never number more than 255,
// however many are queued. Otherwise the receiver couldn't decode the probe, and wouldn't ack it.
func TestMaximumMessagesPerPacket(t *testing.T) {
	for _, profile := range []member.Profile{member.Laptop, member.LAN} {
		t.Run(string(profile), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := simnet.New(1, hop)
				var log testkit.Output
				var agents []*member.Agent
				for i := range 3 {
					host, err := network.Host("10.0.0.1", 7000+i)
					if err != nil {
						t.Fatal(err)
					}
					a, err := member.New(member.Config{
						Name: fmt.Sprintf("n%d", i), Incarnation: 1, Cluster: "c", Key: bytes.Repeat([]byte{7}, 32), Profile: profile,
						Transport: host, Log: slog.New(slog.NewTextHandler(&log, nil)),
					})
					if err != nil {
						t.Fatal(err)
					}
					defer a.Close()
					if agents = append(agents, a); i > 0 {
						if err := a.Join("10.0.0.1:7000"); err != nil {
							t.Fatal(err)
						}
					}
				}
				for i := range 12000 {
					if err := agents[0].Broadcast([]byte{byte(i), byte(i >> 8)}); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(5 * time.Second)
				for line := range strings.Lines(log.String()) {
					if strings.Contains(line, "decode") || strings.Contains(line, "not supported") {
						t.Fatalf("a packet could not be decoded: %s", line)
					}
				}
			})
		})
	}
}
