package page

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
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
// of this host that shows the ticket gets the key.
type ticket struct {
	secret  string
	expires time.Time
	isTaken bool
}

// A ticketList has the latest tickets. It keeps the taken and expired ones, so that a late browser learns what happened.
type ticketList struct {
	mu      sync.Mutex
	tickets []ticket // oldest first
}

func (l *ticketList) issue() (secret string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.tickets) == maxTickets {
		l.tickets = slices.Delete(l.tickets, 0, 1)
	}
	secret = rand.Text()
	l.tickets = append(l.tickets, ticket{secret: secret, expires: time.Now().Add(ticketLifetime)})
	return secret
}

// take uses a ticket up. Its error is for the user of the browser.
func (l *ticketList) take(secret string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.IndexFunc(l.tickets, func(t ticket) bool { return subtle.ConstantTimeCompare([]byte(t.secret), []byte(secret)) == 1 })
	switch {
	case i < 0:
		return errors.New("this address is wrong or has expired; open the address that parking has printed")
	case l.tickets[i].isTaken:
		// A restart of one node is not enough: the key survives it while the other user's browser shows the page.
		return errors.New("somebody has taken this address, which works only once; if it was you, open the address that parking has " +
			"printed; if not, another user of this computer can run commands on your nodes: end them all, then start them again")
	case time.Now().After(l.tickets[i].expires):
		return fmt.Errorf("this address has expired after %v; open the address that parking has printed", ticketLifetime)
	}
	l.tickets[i].isTaken = true
	return nil
}

// A ticketReply has the page's address with a ticket.
type ticketReply struct {
	Address string `json:"address"`
}

func (s *Server) serveTicket(w http.ResponseWriter, _ *http.Request) {
	at := netip.AddrPortFrom(s.LocalIP, s.address.Port())
	writeJSON(w, http.StatusOK, ticketReply{"http://" + at.String() + loginPath + "?ticket=" + s.tickets.issue()})
}

// logInWithTicket gives a browser the key for its ticket. A refused request leaves the ticket valid.
func (s *Server) logInWithTicket(w http.ResponseWriter, r *http.Request) {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value is refused
	switch {
	case !from.Addr().IsLoopback() && from.Addr() != s.LocalIP:
		http.Error(w, "this address works only from loopback; open the address that parking has printed", http.StatusForbidden)
	case r.Method != http.MethodGet || r.Header.Get("Sec-Purpose")+r.Header.Get("Purpose") != "":
		http.Error(w, "this address works only once, so it refuses previews and prefetches; open it in a browser", http.StatusForbidden)
	default:
		if err := s.tickets.take(r.URL.Query().Get("ticket")); err != nil {
			http.Error(w, err.Error(), http.StatusGone)
			return
		}
		s.logIn(w, r)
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
	answer, err := (&http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return "", fmt.Errorf("the page does not answer: %w", err)
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusMethodNotAllowed {
		return "", errors.New("the node runs an earlier version of parking")
	}
	var reply ticketReply
	if json.NewDecoder(io.LimitReader(answer.Body, 4096)).Decode(&reply) != nil || !strings.HasPrefix(reply.Address, "http://") {
		return "", fmt.Errorf("the page answers %s without a ticket", answer.Status)
	}
	return reply.Address, nil
}
