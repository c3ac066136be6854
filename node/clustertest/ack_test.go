package clustertest

import (
	"strings"
	"testing"
	"time"

	"parking/lot"
	"parking/node"
)

// An acknowledged write must already be on the other nodes when the call returns, so that it survives the writer's crash.
func TestAcknowledgedWritesSurviveCrash(t *testing.T) {
	for _, push := range []node.Push{node.Gossip, node.Fanout} {
		t.Run(string(push), func(t *testing.T) {
			inLabs(t, 4, func(t *testing.T, l *lab) {
				l.disturbGossip(1, 0, 0) // drop all gossip
				l.configure = func(c *node.Config) { c.Push, c.Pull = push, time.Hour }
				nodes := l.cluster("larry", "gary", "harry")
				ctx := node.WithAck(t.Context(), 2)
				begin := time.Now()
				if _, err := nodes[1].TrackEntry(ctx, "TRACKED", 1); err != nil {
					t.Fatal(err)
				}
				if err := nodes[1].Enter(ctx, 2, "ENTERED"); err != nil { // a remote write, since larry runs this gate
					t.Fatal(err)
				}
				if err := nodes[1].SetSpaces(ctx, 7); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(begin); took > 50*time.Millisecond {
					t.Errorf("three writes took %v", took)
				}
				for _, n := range nodes {
					if !n.has("TRACKED") || !n.has("ENTERED") || n.Spaces().Total != 7 {
						t.Errorf("%s lacks an acknowledged write", n.Name())
					}
				}
				l.crash("gary")
				l.crash("larry")
				if s := nodes[2].Spaces(); s.Taken != 2 || s.Total != 7 {
					t.Errorf("after the crashes harry has %+v", s)
				}
			})
		})
	}
}

// A write that gets too few acknowledgements must report an unknown outcome within about two seconds. The writing node
// must still keep it.
func TestTooFewAcknowledgements(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		nodes := l.cluster("larry", "gary", "harry")
		for _, c := range []struct {
			what   string
			before func()
			ack    int
			most   time.Duration
		}{
			{"more than all nodes", func() {}, 3, 0},
			{"one is cut off", func() { l.cut([]string{"larry"}, []string{"harry"}) }, 2, 2*time.Second + time.Millisecond},
			{"all are cut off", func() { l.cut([]string{"larry"}, []string{"gary"}) }, 1, 2*time.Second + time.Millisecond},
		} {
			c.before()
			p := lot.Plate(strings.TrimSpace(strings.ToUpper(c.what[:8])))
			begin := time.Now()
			_, err := nodes[0].TrackEntry(node.WithAck(t.Context(), c.ack), p, 1)
			if took := time.Since(begin); lot.CodeOf(err) != lot.Unknown || !strings.Contains(err.Error(), "recorded on larry") || took > c.most+50*time.Millisecond {
				t.Errorf("%s: %v after %v", c.what, err, took)
			}
			if !nodes[0].has(p) {
				t.Errorf("%s: the node has not kept the write", c.what)
			}
		}
	})
}

func TestConfiguredAck(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		larry := l.start("larry", func(c *node.Config) { c.Ack = 1 })
		if _, err := larry.TrackEntry(t.Context(), "A", 1); lot.CodeOf(err) != lot.Unknown {
			t.Errorf("a write without another node to acknowledge it: %v", err)
		}
		if _, err := larry.TrackEntry(node.WithAck(t.Context(), 0), "B", 1); err != nil {
			t.Errorf("a write that needs no acknowledgement: %v", err)
		}
	})
}
