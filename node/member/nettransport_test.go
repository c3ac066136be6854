package member_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"parking/node/member"
	"parking/node/testkit"
)

// timeout bounds waits for things that should happen immediately.
const timeout = 10 * time.Second

// listen returns a transport on real sockets, and its address. The transport is shut down when the test ends.
func listen(t *testing.T, ip net.IP) (h member.Transport, addr string) {
	t.Helper()
	h, err := member.Listen(ip, 0, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := h.Shutdown(); err != nil {
			t.Error(err)
		}
	})
	at, port, err := h.FinalAdvertiseAddr("", 0)
	if err != nil {
		t.Fatal(err)
	}
	return h, net.JoinHostPort(at.String(), strconv.Itoa(port))
}

func nextPacket(t *testing.T, h member.Transport) *member.Packet {
	t.Helper()
	select {
	case p := <-h.PacketCh():
		return p
	case <-time.After(timeout):
		t.Fatal("no packet arrived")
		return nil
	}
}

func nextStream(t *testing.T, h member.Transport) net.Conn {
	t.Helper()
	select {
	case c := <-h.StreamCh():
		return c
	case <-time.After(timeout):
		t.Fatal("no stream arrived")
		return nil
	}
}

// The transport must deliver packets intact with their sender's address, and drop empty ones. Each packet must get its
// own buffer, with little spare capacity.
func TestHostPackets(t *testing.T) {
	to, addr := listen(t, net.IPv4(127, 0, 0, 1))
	from, sender := listen(t, net.IPv4(127, 0, 0, 1))
	var sent [][]byte
	var received []*member.Packet
	largest := 65507 // the largest UDP payload
	if runtime.GOOS == "darwin" {
		largest = 9216 // macOS's default limit, net.inet.udp.maxdgram
	}
	for i, size := range []int{1400, 1, min(60000, largest), 9, 1400, largest} {
		b := bytes.Repeat([]byte{byte('a' + i)}, size)
		for _, b := range [][]byte{nil, b} {
			if _, err := from.WriteTo(b, addr); err != nil {
				t.Fatal(err)
			}
		}
		sent, received = append(sent, b), append(received, nextPacket(t, to))
	}
	for i, p := range received {
		if !bytes.Equal(p.Buf, sent[i]) {
			t.Errorf("sent %d bytes %.1q, received %d bytes %.1q", len(sent[i]), sent[i], len(p.Buf), p.Buf)
		}
		if limit := len(sent[i])*5/4 + 64; cap(p.Buf) > limit {
			t.Errorf("%d bytes have a buffer of %d", len(sent[i]), cap(p.Buf))
		}
		if p.From.String() != sender || p.Timestamp.IsZero() {
			t.Errorf("received a packet from %v at %v, want it from %s", p.From, p.Timestamp, sender)
		}
	}
	if _, err := from.WriteTo([]byte("x"), "nowhere"); err == nil {
		t.Error("sent a packet to a malformed address")
	}
}

// Packets and streams must share one port, over IPv4 or IPv6, and on a specific or a wildcard address.
func TestHostPort(t *testing.T) {
	for _, ip := range []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback, net.IPv4zero, net.IPv6unspecified} {
		t.Run(ip.String(), func(t *testing.T) {
			if ip.To4() == nil {
				testkit.NeedsAddresses(t, "::1")
			}
			to, addr := listen(t, ip)
			from, _ := listen(t, ip)
			if at, _, _ := to.FinalAdvertiseAddr("", 0); at.IsUnspecified() || (at.To4() == nil) != (ip.To4() == nil) {
				t.Errorf("the advertised address is %v", at)
			}
			if _, err := from.WriteToAddress([]byte("packet"), member.Address{Addr: addr}); err != nil {
				t.Fatal(err)
			}
			if p := nextPacket(t, to); string(p.Buf) != "packet" {
				t.Errorf("the packet is %q", p.Buf)
			}
			out, err := from.DialAddressTimeout(member.Address{Addr: addr}, timeout)
			if err != nil {
				t.Fatal(err)
			}
			defer out.Close()
			in := nextStream(t, to)
			if _, err := io.WriteString(in, "stream"); err != nil {
				t.Error(err)
			}
			in.Close()
			if got, err := io.ReadAll(out); string(got) != "stream" || err != nil {
				t.Errorf("read %q from the stream, %v", got, err)
			}
		})
	}
}

// If the UDP port is taken, Listen must fail and release the TCP port.
func TestUDPPortInUse(t *testing.T) {
	ip := net.IPv4(127, 0, 0, 1)
	var inUse error
	for range 10 { // retry in case another process has the TCP port
		udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip})
		if err != nil {
			t.Fatal(err)
		}
		defer udp.Close()
		port := udp.LocalAddr().(*net.UDPAddr).Port
		h, err := member.Listen(ip, port, slog.New(slog.DiscardHandler))
		if err == nil {
			_ = h.Shutdown()
		}
		if !errors.Is(err, member.ErrPortTaken) {
			t.Errorf("Listen: %v", err)
		}
		var tcp *net.TCPListener
		if tcp, inUse = net.ListenTCP("tcp", &net.TCPAddr{IP: ip, Port: port}); inUse == nil {
			tcp.Close()
			return
		}
	}
	t.Errorf("the TCP port is still in use: %v", inUse)
}

// Shutdown must not block on unread packets and streams. It must close the streams and leak no goroutines.
func TestHostShutdownWithUnreadData(t *testing.T) {
	ignore := goleak.IgnoreCurrent()
	for range 20 {
		h, addr := listen(t, net.IPv4(127, 0, 0, 1))
		udp, err := net.Dial("udp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer udp.Close()
		var streams []net.Conn
		for i := range 3 {
			fmt.Fprintf(udp, "packet %d", i)
			c, err := net.DialTimeout("tcp", addr, timeout)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			streams = append(streams, c)
		}
		nextPacket(t, h)
		nextStream(t, h).Close()
		awaitBlocked(t, "(*netTransport).receive")
		awaitBlocked(t, "(*netTransport).accept")
		done := make(chan error, 1)
		go func() { done <- h.Shutdown() }()
		select {
		case err := <-done:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(timeout):
			t.Fatal("Shutdown hangs")
		}
		if left := stacks("(*netTransport)."); len(left) > 0 {
			t.Errorf("still running after Shutdown:\n%s", left[0])
		}
		for i, c := range streams {
			_ = c.SetReadDeadline(time.Now().Add(timeout))
			var late net.Error
			if _, err := c.Read(make([]byte, 1)); err == nil || errors.As(err, &late) && late.Timeout() {
				t.Errorf("stream %d is open after Shutdown: %v", i, err)
			}
		}
		if _, err := net.DialTimeout("tcp", addr, timeout); err == nil {
			t.Error("the host still listens after Shutdown")
		}
	}
	goleak.VerifyNone(t, ignore)
}

func stacks(function string) (found []string) {
	all := make([]byte, 1<<20)
	for g := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if strings.Contains(g, function) {
			found = append(found, g)
		}
	}
	return found
}

// awaitBlocked waits until the goroutine that runs the named function is blocked on a channel.
func awaitBlocked(t *testing.T, function string) {
	t.Helper()
	var last []string
	isBlocked := func() bool {
		last = stacks(function)
		if len(last) != 1 {
			return false
		}
		return strings.Contains(last[0], "[select") || strings.Contains(last[0], "[chan send")
	}
	if !testkit.Poll(timeout, isBlocked) {
		t.Fatalf("%s is not blocked: %q", function, last)
	}
}
