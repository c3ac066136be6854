package member_test

import (
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/lab/simnet"
	"parking/node/member"
)

// startingHost calls atStart whenever memberlist asks for the advertised address. During startup, memberlist asks
// twice: before listening, and just before adding the local node to the member list.
type startingHost struct {
	*simnet.Host
	atStart func()
}

func (h startingHost) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	h.atStart()
	return h.Host.FinalAdvertiseAddr(ip, port)
}

// An agent must not read packets or streams until it is in its own member list. Otherwise it could hear of its previous
// process's death first, and list itself as dead.
func TestAgentReadsNothingDuringStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := hosts(t)
		arrived := 0
		starting := startingHost{server, func() {
			arrived++
			if _, err := client.WriteTo([]byte("news"), server.Addr()); err != nil {
				t.Error(err)
			}
			if _, err := client.DialTimeout(server.Addr(), time.Second); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Second)
			if p, s := len(server.PacketCh()), len(server.StreamCh()); p != arrived || s != arrived {
				t.Errorf("of %d packets and as many streams, %d and %d are unread", arrived, p, s)
			}
		}}
		agent, err := member.New(member.Config{
			Name: "larry", Cluster: "parking", Key: make([]byte, 32), Transport: starting, Log: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if p, s := len(server.PacketCh()), len(server.StreamCh()); arrived < 2 || p > 0 || s > 0 {
			t.Errorf("of %d packets and as many streams, %d and %d are still unread after the start", arrived, p, s)
		}
		if err := agent.Close(); err != nil {
			t.Error(err)
		}
		_ = client.Shutdown()
		time.Sleep(time.Minute)
	})
}
