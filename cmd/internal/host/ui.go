package host

import (
	"cmp"
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"time"

	"parking/cmd/internal/page"
	"parking/repl/settings"
)

// maxPortAttempts is the number of ports that ListenUI tries before it lets the system choose one.
const maxPortAttempts = 100

// A PageServer serves a live page over HTTP.
type PageServer struct {
	*page.Server
	*webServer
}

// NewPageServer returns a server for a live page on l, and the page's URL, which contains a new secret key. The URL uses
// host if l is bound to the wildcard address.
func NewPageServer(l net.Listener, host netip.Addr, c page.Cluster, info page.Info) (s *PageServer, address string) {
	s = newPageServer(l, host, c, info, rand.Text())
	return s, s.Address()
}

func newPageServer(l net.Listener, host netip.Addr, c page.Cluster, info page.Info, key string) *PageServer {
	at := netip.MustParseAddrPort(l.Addr().String())
	local := settings.Loopback
	if !at.Addr().IsUnspecified() {
		host = at.Addr()
		local = at.Addr()
	}
	p := page.New(c, info, netip.AddrPortFrom(host.Unmap(), at.Port()), key)
	p.LocalIP = local
	return &PageServer{p, &webServer{l, p.Handler()}}
}

// listenPage opens the live page's port, unless --ui is off. Without an explicit --ui, only a node with a prompt gets a
// page, since nobody would watch a script's, and failing to find a port is not an error.
func (h *Node) listenPage(ctx context.Context) error {
	s := h.settings
	isWanted := s.IsSet("ui") || s.Interactive()
	if !s.UIAddr.IsValid() || !isWanted {
		return nil
	}
	info := page.Info{Node: h.Name(), Version: h.Version, Faults: h.CheckFaults() == nil}
	h.pages = &pageKeeper{
		dir:     h.directory.path,
		started: time.Now(),
		id:      h.directory.id,
		newServer: func(l net.Listener, key string) *PageServer {
			p := newPageServer(l, h.Address.ip, h.Internals, info, key) // s.Addr can be 0.0.0.0, which browsers refuse
			p.CanRestart = h.isInLab
			return p
		},
		log: h.log,
	}
	l, earlier, err := h.pages.listen(ctx, s.UIAddr, !s.IsSet("ui"))
	switch {
	case err == nil:
		h.page = h.pages.newServer(l, cmp.Or(earlier.Key, rand.Text()))
		h.page.InheritTickets(earlier.Tickets)
		h.pageAddress = h.page.Address()
	case s.IsSet("ui"):
		return err
	}
	return nil
}

// ListenUI opens a live page's port. If isDefault is set and the port is unavailable, it takes the next free one.
func ListenUI(at netip.AddrPort, isDefault bool) (l net.Listener, err error) {
	for range maxPortAttempts {
		if l, err = listenAt("ui", at); err == nil || !isDefault {
			return l, err
		}
		at = netip.AddrPortFrom(at.Addr(), at.Port()+1)
	}
	return listenAt("ui", netip.AddrPortFrom(at.Addr(), 0))
}
