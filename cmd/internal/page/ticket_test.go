package page

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parking/lot"
	"parking/node/lab/watch"
)

// A ticketTest calls the page's handler directly, so that tests can choose the client's IP address.
type ticketTest struct {
	*testing.T
	server *Server
}

func newTicketTest(t *testing.T, at string) ticketTest {
	return ticketTest{t, New(nil, Info{}, netip.MustParseAddrPort(at), "SECRETKEY")}
}

func (t ticketTest) issue() string {
	t.Helper()
	r, w := httptest.NewRequest("POST", "http://127.0.0.1:4000"+ticketPath, nil), httptest.NewRecorder()
	r.Header.Set("Authorization", "Bearer SECRETKEY")
	t.server.Handler().ServeHTTP(w, r)
	var reply ticketReply
	if err := json.Unmarshal(w.Body.Bytes(), &reply); err != nil || strings.Contains(reply.Address, "SECRETKEY") {
		t.Fatalf("the request for a ticket answers %d %s", w.Code, w.Body)
	}
	return reply.Address
}

// expect sends a request from the given client IP, and checks the response. It must hand over a pass if and only if the
// status is 303. No response may reveal the page's key.
func (t ticketTest) expect(method, address, from string, status int, text string, headers ...string) {
	t.Helper()
	r, w := httptest.NewRequest(method, address, nil), httptest.NewRecorder()
	r.RemoteAddr = netip.AddrPortFrom(netip.MustParseAddr(from), 50000).String()
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	t.server.Handler().ServeHTTP(w, r)
	target := w.Header().Get("Location")
	hasKey := strings.Contains(target+w.Body.String(), "SECRETKEY")
	if w.Code != status || !strings.Contains(w.Body.String(), text) || hasKey || (target != "") != (status == http.StatusSeeOther) {
		t.Errorf("%s %s from %s with %q: %d %q, redirect to %q; want %d %q", method, address, from, headers, w.Code, w.Body, target, status, text)
	}
}

func TestTicketWorksOnceFor30Seconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newTicketTest(t, "127.0.0.1:4000")
		first, second := p.issue(), p.issue()
		time.Sleep(30 * time.Second)
		p.expect("GET", first, "127.0.0.1", 303, "/ui/#key=", "Sec-Fetch-Site", "none")
		p.expect("GET", first, "127.0.0.1", 410, "was already used")
		time.Sleep(time.Millisecond)
		p.expect("GET", second, "127.0.0.1", 410, "expired after 30s")
		p.expect("GET", second, "127.0.0.1", 410, "expired after 30s")
		p.issue()
		// Reuse must be reported even after expiry, so that a user with a slow browser still learns that the ticket was
		// stolen.
		p.expect("GET", first, "127.0.0.1", 410, "was already used")
	})
}

// Redeeming a one-time ticket yields a pass, which must not give access to the page's key or to more tickets.
// Reusing the ticket suggests theft, so the server must revoke the pass and close its event streams.
func TestSecondUseRevokesPass(t *testing.T) {
	t.Parallel()
	p := newTestPage(t, nil)
	redeem := func() (path, pass string) {
		address, err := RequestTicket(t.Context(), p.Address())
		if err != nil {
			t.Fatal(err)
		}
		path = strings.TrimPrefix(address, p.http.URL)
		_, pass, _ = strings.Cut(p.request("GET", path, "", "Authorization", "").header.Get("Location"), "#key=")
		return path, pass
	}
	_, honest := redeem()
	ticket, stolen := redeem()
	expect := func(status int, method, path, token string) {
		t.Helper()
		r := p.request(method, path, `{"node":"larry","line":"heal"}`, "Authorization", "Bearer "+token)
		if r.status != status {
			t.Errorf("%s %s with the token %q: got %d %s, want %d", method, path, token, r.status, r.body, status)
		}
	}
	expect(200, "POST", "/ui/command", stolen)
	expect(403, "POST", ticketPath, stolen)
	expect(401, "GET", "/ui?key="+stolen, "")

	thief, owner := p.stream("", "Authorization", "Bearer "+stolen), p.stream("")
	larry := watch.NodeState{Name: "larry", Life: "larry/00000000", Digest: "d", Gates: []lot.GateID{}, Sees: []string{}, Page: p.Address()}
	p.fake.events <- []*watch.Event{{
		Kind:  watch.KindSnapshot,
		At:    watch.Millis(time.Now().UnixMilli()),
		Node:  "larry",
		Part:  true,
		Nodes: []watch.NodeState{larry},
		Lots:  map[string][]watch.LotChange{"d": {}},
	}}
	await(t, thief, `"page":"`+p.http.URL+`/ui"`)
	await(t, owner, p.Address())

	expect(410, "GET", ticket, "")
	expect(403, "POST", "/ui/command", stolen)
	expect(200, "POST", "/ui/command", honest)
	expect(200, "POST", "/ui/command", p.key)
	for thief.Scan() {
	}
	if err := thief.Err(); err != nil {
		t.Errorf("the server has not ended the thief's stream: %v", err)
	}
}

func TestRefusedRequestLeavesTicket(t *testing.T) {
	p := newTicketTest(t, "10.0.0.5:4000")
	p.server.LocalIP = netip.MustParseAddr("127.0.0.1") // as if the page also listened on loopback
	address := p.issue()
	p.expect("GET", address, "10.0.0.6", 403, "only works on the computer", "X-Forwarded-For", "127.0.0.1")
	p.expect("GET", address, "10.0.0.5", 403, "only works on the computer")
	p.expect("HEAD", address, "127.0.0.1", 403, "")
	p.expect("POST", address, "127.0.0.1", 403, "one-time link")
	p.expect("GET", address, "127.0.0.1", 403, "prefetch", "Sec-Purpose", "prefetch;prerender")
	p.expect("GET", address, "127.0.0.1", 403, "prefetch", "Purpose", "prefetch")
	p.expect("GET", strings.Replace(address, "127.0.0.1", "evil.example", 1), "127.0.0.1", 421, "can't be opened by host name")
	p.expect("GET", strings.Replace(address, "?ticket=", "?key=", 1), "127.0.0.1", 401, "needs a key")
	p.expect("GET", address+"A", "127.0.0.1", 410, "is invalid")
	p.expect("GET", "http://127.0.0.1:4000/ui?ticket=", "127.0.0.1", 410, "is invalid")
	p.expect("GET", address, "::1", 303, "/ui/#key=")
}

// If the page listens only on a non-loopback address, local browsers connect from that address and must be able to
// redeem tickets.
func TestTicketOfPageWithoutLoopback(t *testing.T) {
	p := newTicketTest(t, "10.0.0.5:4000")
	address := p.issue()
	if !strings.HasPrefix(address, "http://10.0.0.5:4000/ui?ticket=") {
		t.Errorf("the address is %s", address)
	}
	p.expect("GET", address, "10.0.0.6", 403, "only works on the computer")
	p.expect("GET", address, "10.0.0.5", 303, "/ui/#key=")
}

func TestTicketsNeedKeyAndHaveLimit(t *testing.T) {
	p := newTicketTest(t, "127.0.0.1:4000")
	p.expect("POST", "http://127.0.0.1:4000"+ticketPath, "127.0.0.1", 401, "needs a key")
	p.expect("POST", "http://127.0.0.1:4000"+ticketPath, "127.0.0.1", 403, "other sites",
		"Authorization", "Bearer SECRETKEY", "Origin", "http://127.0.0.1:1")
	oldest, next := p.issue(), p.issue()
	for range maxTickets - 1 {
		p.issue()
	}
	p.expect("GET", oldest, "127.0.0.1", 410, "has expired")
	p.expect("GET", next, "127.0.0.1", 303, "/ui/#key=")
}

func TestRequestTicket(t *testing.T) {
	p := newTestPage(t, nil)
	address, err := RequestTicket(t.Context(), p.Address())
	if err != nil {
		t.Fatal(err)
	}
	if r := p.request("GET", strings.TrimPrefix(address, p.http.URL), "", "Authorization", ""); r.status != http.StatusSeeOther {
		t.Errorf("%s answers %d %s", address, r.status, r.body)
	}
	if address, err := RequestTicket(t.Context(), p.Address()+"A"); err == nil {
		t.Errorf("a wrong key gets %s", address)
	}
}
