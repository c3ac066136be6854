package host

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parking/node/core/lifecycle"
	"parking/node/lab/simnet"
	"parking/node/member"
)

// movingHost runs an addressMonitor on a fake host that can lose the node's address.
type movingHost struct {
	*addressMonitor
	moved   atomic.Bool // the host is on another network, without the node's address
	offline atomic.Bool // the host has no network at all
	log     bytes.Buffer
	notices []string
	stop    context.CancelFunc
	ended   chan error
}

// newMovingHost starts the monitor. The newAddr callback returns the address that the node would get after a restart.
func newMovingHost(t *testing.T, isService bool, newAddr func(q *movingHost) netip.Addr) *movingHost {
	q := &movingHost{ended: make(chan error, 1)}
	q.addressMonitor = &addressMonitor{
		name: "larry", ip: netip.MustParseAddr("10.1.2.3"), IsService: isService, log: slog.New(slog.NewTextHandler(&q.log, nil)),
		hostAddrs: func() ([]net.Addr, error) {
			here := &net.IPNet{IP: net.IPv4(10, 1, 2, 3), Mask: net.CIDRMask(24, 32)}
			if q.moved.Load() {
				here.IP = net.IPv4(10, 9, 9, 9)
			}
			return []net.Addr{&net.IPNet{IP: net.IPv6loopback, Mask: net.CIDRMask(128, 128)}, here}, nil
		},
		addrAfterRestart: func() netip.Addr { return newAddr(q) },
		currentAddr: func() netip.Addr {
			if q.offline.Load() {
				return netip.Addr{}
			}
			return netip.MustParseAddr("10.9.9.9")
		},
		life:   lifecycle.New("larry"),
		notice: func(format string, args ...any) { q.notices = append(q.notices, fmt.Sprintf(format, args...)) },
	}
	q.life.Enter(lifecycle.Ready, "")
	var ctx context.Context
	ctx, q.stop = context.WithCancel(t.Context())
	go func() { q.ended <- q.run(ctx) }()
	return q
}

// getsOtherAddress is a newAddr callback for a node without --bind, which gets the host's new address when it restarts.
func getsOtherAddress(*movingHost) netip.Addr { return netip.MustParseAddr("10.9.9.9") }

// If a service loses its IP address and a restart wouldn't find a usable one, it must keep running and report that it
// isn't ready. It must log the loss and the recovery once each.
func TestLostAddress(t *testing.T) {
	for name, newAddr := range map[string]func(*movingHost) netip.Addr{
		"a given address":  func(q *movingHost) netip.Addr { return q.ip },
		"no other address": func(*movingHost) netip.Addr { return advertisedAddr(netip.Addr{}) },
		"no route":         func(*movingHost) netip.Addr { return advertisedAddr(netip.MustParseAddr("127.0.0.1")) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newMovingHost(t, true, newAddr)
				for _, moved := range []bool{false, true, false} {
					q.moved.Store(moved)
					time.Sleep(10 * time.Minute)
					if s := q.life.State(); strings.Contains(s.Reason(), "10.1.2.3") != moved || (s.Phase() == lifecycle.Ready) == moved {
						t.Errorf("address lost: %v; the node is not ready because of %q", moved, s.Reason())
					}
				}
				q.stop()
				if err := <-q.ended; err != nil {
					t.Error(err)
				}
				if text := q.log.String(); strings.Count(text, "\n") != 2 || !strings.Contains(text, "lost the address 10.1.2.3") || !strings.Contains(text, "10.1.2.3 again") {
					t.Errorf("logged\n%s", text)
				}
			})
		})
	}
}

// A service must exit if a restart would give it a new address, but not until its old one has been gone for addressTimeout.
func TestServiceEndsIfItsAddressChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newMovingHost(t, true, getsOtherAddress)
		defer q.stop()
		for range 5 {
			q.moved.Store(true)
			time.Sleep(addressTimeout - 2*addressPoll)
			q.moved.Store(false)
			time.Sleep(2 * addressPoll)
		}
		q.moved.Store(true)
		begin := time.Now()
		err := <-q.ended
		if err == nil || !strings.Contains(err.Error(), "10.1.2.3, at which other nodes reach this one, 30s ago") || !strings.HasSuffix(err.Error(), "to use 10.9.9.9") {
			t.Errorf("the error is %v", err)
		}
		if took := time.Since(begin); took < addressTimeout || took > addressTimeout+2*addressPoll {
			t.Errorf("the node ended after %v", took)
		}
	})
}

// An interactive node must keep running when it loses its address, since exiting could lose the lot. Once the host has
// a new address, the node must tell the user how to switch to it. It must also report when the old address returns.
func TestPromptStaysIfItsAddressChanges(t *testing.T) {
	const advice = "start this node again as before but with --sname larry"
	for _, c := range []struct {
		name    string
		newAddr func(*movingHost) netip.Addr
		flags   string
	}{
		{"any address", getsOtherAddress, advice},
		{"a given address", func(q *movingHost) netip.Addr { return q.ip }, advice + " --bind 10.9.9.9"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newMovingHost(t, false, c.newAddr)
				expect := func(what string, texts ...string) {
					t.Helper()
					synctest.Wait()
					if !slices.EqualFunc(q.notices, texts, strings.Contains) {
						t.Fatalf("%s: the notices are %q, want %q", what, q.notices, texts)
					}
					q.notices = nil
				}
				q.moved.Store(true)
				time.Sleep(noticeDelay - 2*addressPoll)
				q.moved.Store(false)
				time.Sleep(time.Minute)
				expect("a laptop wakes up in the same network")

				q.moved.Store(true)
				q.offline.Store(true)
				time.Sleep(time.Hour)
				expect("no network")
				q.offline.Store(false)
				time.Sleep(time.Hour)
				expect("another network", c.flags)
				q.moved.Store(false)
				time.Sleep(time.Hour)
				expect("the former network", "has the address 10.1.2.3 again")
				q.moved.Store(true)
				time.Sleep(time.Hour)
				expect("another network again", c.flags)

				q.stop()
				if err := <-q.ended; err != nil || q.log.Len() > 0 {
					t.Errorf("ended with %v; logged %q", err, q.log.String())
				}
			})
		})
	}
}

// While its address is lost, a node must neither send packets nor dial, since no reply could reach it.
func TestLostAddressIsNotUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1, time.Millisecond)
		own, err := network.Host("10.1.2.3", 1)
		if err != nil {
			t.Fatal(err)
		}
		other, err := network.Host("10.1.2.4", 1)
		if err != nil {
			t.Fatal(err)
		}
		address := &addressMonitor{}
		sender := monitoredTransport{own, address}
		for _, lost := range []bool{false, true, false} {
			address.isLost.Store(lost)
			to := member.Address{Addr: other.Addr()}
			if _, err := sender.WriteToAddress([]byte("packet"), to); err != nil {
				t.Errorf("address lost: %v; a packet caused an error: %v", lost, err)
			}
			arrived := 0
			for late := time.After(time.Second); late != nil; {
				select {
				case <-other.PacketCh():
					arrived++
				case <-late:
					late = nil
				}
			}
			if want := map[bool]int{false: 1, true: 0}[lost]; arrived != want {
				t.Errorf("address lost: %v; %d packets arrived, want %d", lost, arrived, want)
			}
			c, err := sender.DialAddressTimeout(to, time.Second)
			if (err != nil) != lost {
				t.Errorf("address lost: %v; DialAddressTimeout returned %v", lost, err)
			}
			if c != nil {
				c.Close()
			}
		}
	})
}
