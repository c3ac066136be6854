package page

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// ticketPath is the endpoint that issues tickets. It requires the key.
	ticketPath = "/ui/ticket"
	// ticketLifetime allows for a browser's cold start.
	ticketLifetime = 30 * time.Second
	// Beyond maxTickets, the oldest ticket is forgotten, which also invalidates its pass.
	maxTickets = 100
)

// A ticket is a one-time login token. It stands in for the key on a browser's command line, which every user of the
// machine can read.
//
// The first local client to redeem a ticket gets a pass, a revocable substitute for the key. If the ticket is presented again,
// either client could be a thief, so the pass is revoked. For that to work, a pass must never give access to a key or
// another ticket.
type ticket struct {
	secret  string
	expires time.Time
	state   ticketState
}

type ticketState int

const (
	unused ticketState = iota
	redeemed
	revoked
)

// A ticketList holds recent tickets. It keeps spent and expired ones to validate passes and to explain a failed login.
type ticketList struct {
	mu      sync.Mutex
	tickets []ticket // oldest first
}

func (l *ticketList) issue() (secret string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.tickets) >= maxTickets {
		l.tickets = slices.Delete(l.tickets, 0, 1)
	}
	secret = rand.Text()
	l.tickets = append(l.tickets, ticket{secret: secret, expires: time.Now().Add(ticketLifetime)})
	return secret
}

// redeem spends a ticket, or revokes it if it was already spent. Its errors are user-facing.
func (l *ticketList) redeem(secret string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.tickets, func(t ticket) bool { return constantTimeEqual(secret, t.secret) })
	switch {
	case i < 0:
		return errors.New("this link is invalid or has expired; open the address that parking printed")
	case l.tickets[i].state != unused:
		l.tickets[i].state = revoked
		return errors.New("this one-time link was already used, and that access has now been revoked; if it wasn't you, " +
			"another user of this computer may have run commands on your nodes; open the address that parking printed")
	case time.Now().After(l.tickets[i].expires):
		return fmt.Errorf("this link expired after %v; open the address that parking printed", ticketLifetime)
	}
	l.tickets[i].state = redeemed
	return nil
}

func (l *ticketList) secrets(state ticketState) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range l.tickets {
		if t.state == state {
			found = append(found, t.secret)
		}
	}
	return found
}

// TakenTickets returns the tickets that have been redeemed and not revoked.
func (s *Server) TakenTickets() []string { return s.tickets.secrets(redeemed) }

// InheritTickets keeps browsers logged in when s takes over from a server with the same key. secrets comes from that
// server's [Server.TakenTickets].
func (s *Server) InheritTickets(secrets []string) {
	s.tickets.mu.Lock()
	defer s.tickets.mu.Unlock()
	for _, secret := range secrets {
		s.tickets.tickets = append(s.tickets.tickets, ticket{secret: secret, state: redeemed})
	}
}

func (s *Server) hasPass(r *http.Request) bool { return s.hasPassFor(r, s.TakenTickets()) }

func (s *Server) hasRevokedPass(r *http.Request) bool {
	return s.hasPassFor(r, s.tickets.secrets(revoked))
}

func (s *Server) hasPassFor(r *http.Request, tickets []string) bool {
	return slices.ContainsFunc(tickets, func(ticket string) bool { return constantTimeEqual(bearerToken(r), s.passFor(ticket)) })
}

// A ticketReply carries a one-time login URL.
type ticketReply struct {
	Address string `json:"address"`
}

func (s *Server) serveTicket(w http.ResponseWriter, r *http.Request) {
	if !s.hasKey(r) {
		http.Error(w, "you need the key to request a one-time link; open the address that parking printed", http.StatusForbidden)
		return
	}
	at := netip.AddrPortFrom(s.LocalIP, s.address.Port())
	secret := s.tickets.issue()
	writeJSON(w, http.StatusOK, ticketReply{Address: "http://" + at.String() + loginPath + "?ticket=" + secret})
}

// logInWithTicket exchanges a ticket for a pass. Remote requests and prefetches are rejected without spending it.
func (s *Server) logInWithTicket(w http.ResponseWriter, r *http.Request) {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // a parse error leaves the zero value, which isn't local
	isLocal := from.Addr().IsLoopback() || from.Addr() == s.LocalIP
	isPrefetch := r.Header.Get("Sec-Purpose") != "" || r.Header.Get("Purpose") != ""
	switch {
	case !isLocal:
		http.Error(w, "this link only works on the computer that runs parking; open the address that parking printed", http.StatusForbidden)
	case r.Method != http.MethodGet || isPrefetch:
		http.Error(w, "this one-time link can't be previewed or prefetched; open it in a browser", http.StatusForbidden)
	default:
		secret := r.URL.Query().Get("ticket")
		if err := s.tickets.redeem(secret); err != nil {
			http.Error(w, err.Error(), http.StatusGone)
			return
		}
		handOver(w, r, s.passFor(secret))
	}
}

// RequestTicket exchanges a local page's [Server.Address] for a one-time login URL that doesn't contain the key.
func RequestTicket(ctx context.Context, address string) (string, error) {
	host, key, _ := strings.Cut(strings.TrimPrefix(address, "http://"), loginPath+"?key=")
	at, err := netip.ParseAddrPort(host)
	if err != nil {
		return "", err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+host+ticketPath, nil)
	if err != nil {
		return "", err
	}
	r.Header.Set("Authorization", "Bearer "+key)
	// The key must not leave this machine. Use no proxy, and bind to the page's IP address so that the dial fails if that
	// address is no longer ours.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: at.Addr().AsSlice()}}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	resp, err := transport.RoundTrip(r)
	if err != nil {
		return "", fmt.Errorf("the page is not responding: %w", err)
	}
	defer resp.Body.Close()
	var reply ticketReply
	err = json.NewDecoder(io.LimitReader(resp.Body, 4096)).Decode(&reply)
	if err != nil || !strings.HasPrefix(reply.Address, "http://") {
		return "", fmt.Errorf("the page returned %s instead of a one-time link", resp.Status)
	}
	return reply.Address, nil
}
