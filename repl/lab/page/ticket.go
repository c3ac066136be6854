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
	// ticketPath is where a program that knows the key gets a ticket.
	ticketPath = "/ui/ticket"
	// ticketLifetime leaves a browser time for a cold start.
	ticketLifetime = 30 * time.Second
	// maxTickets is the number of tickets that a server remembers.
	maxTickets = 100
)

// A ticket replaces the key in the command line of a browser, which every user of the host can read. The first browser
// of this host that shows the ticket gets a pass, which the server derives from the ticket and the key. If a second one
// shows it, either may be a thief, so the server revokes the pass. Therefore a pass must not lead to a key or to a ticket.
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

// A ticketList has the latest tickets. It keeps the taken and expired ones, so that a late browser learns what happened.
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

// redeem uses a ticket up. Its error is for the user of the browser.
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

// secrets returns the tickets that are in a state.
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

// TakenTickets returns the tickets whose passes are valid.
func (s *Server) TakenTickets() []string { return s.tickets.secrets(redeemed) }

// InheritTickets accepts the passes of an earlier server with the same key. It takes the result of TakenTickets.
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
	return slices.ContainsFunc(tickets, func(ticket string) bool { return hasCookie(r, s.passFor(ticket)) })
}

// A ticketReply has the page's address with a ticket.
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

// logInWithTicket gives a browser the pass for its ticket. A refused request leaves the ticket valid.
func (s *Server) logInWithTicket(w http.ResponseWriter, r *http.Request) {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value is refused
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
		s.logIn(w, r, s.passFor(secret))
	}
}

// RequestTicket takes the address of a page on this host, as Server.Address returns it. It asks that page for an address
// with a ticket in place of the key.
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
	r.AddCookie(&http.Cookie{Name: cookieName(r), Value: key})
	// The key must not leave this host. So use no proxy, and fail to bind if the host has lost the page's IP address.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: at.Addr().AsSlice()}}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	resp, err := transport.RoundTrip(r)
	if err != nil {
		return "", fmt.Errorf("the page is not responding: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusMethodNotAllowed {
		return "", errors.New("the node is running an older version of parking")
	}
	var reply ticketReply
	err = json.NewDecoder(io.LimitReader(resp.Body, 4096)).Decode(&reply)
	if err != nil || !strings.HasPrefix(reply.Address, "http://") {
		return "", fmt.Errorf("the page returned %s instead of a one-time link", resp.Status)
	}
	return reply.Address, nil
}
