package page

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestEveryPathNeedsTheKey(t *testing.T) {
	p := newTestPage(t, nil)
	p.fake.exec = nil // panic if a command gets through
	for _, path := range []string{"/ui", "/ui/", "/ui/page.js", "/ui/info", "/ui/events", "/ui/story.park", "/ui/nothing", "/metrics", "/ui?key=", "/ui?key=guess"} {
		if r := p.request("GET", path, "", "Cookie", ""); r.status != http.StatusUnauthorized || !strings.Contains(r.body, "parking ui") {
			t.Errorf("GET %s without the key: %d %s", path, r.status, r.body)
		}
	}
	if r := p.request("POST", "/ui/command", `{"node":"larry","line":"heal"}`, "Cookie", ""); r.status != http.StatusUnauthorized {
		t.Errorf("a command without the key: %d", r.status)
	}
	wrong := (&http.Cookie{Name: "parking-" + port(t, p), Value: p.key[1:] + "A"}).String()
	if r := p.request("GET", "/ui/info", "", "Cookie", wrong); r.status != http.StatusUnauthorized {
		t.Errorf("a wrong key: %d", r.status)
	}
	if r := p.request("GET", "/ui/", ""); r.status != http.StatusOK || !strings.Contains(r.body, "<script") {
		t.Errorf("the page with the key: %d %s", r.status, r.body)
	}
}

func port(t *testing.T, p *testPage) string {
	t.Helper()
	u, err := url.Parse(p.http.URL)
	if err != nil {
		t.Fatal(err)
	}
	return u.Port()
}

// Opening the login URL must store its key in a browser cookie and redirect to a URL without the key, even if the link
// was on another site.
func TestAddressBecomesCookie(t *testing.T) {
	p := newTestPage(t, nil)
	path := strings.TrimPrefix(p.Address(), p.http.URL)
	r := p.request("GET", path, "", "Cookie", "", "Sec-Fetch-Site", "cross-site")
	if r.status != http.StatusOK || !strings.Contains(r.body, `content="0; url=/ui/"`) || strings.Contains(r.body, p.key) {
		t.Errorf("%s answers %d %s", path, r.status, r.body)
	}
	set := r.header.Get("Set-Cookie")
	if set != "parking-"+port(t, p)+"="+p.key+"; Path=/ui; HttpOnly; SameSite=Strict" {
		t.Errorf("the cookie is %s", set)
	}
	cookie, _, _ := strings.Cut(set, ";")
	if r := p.request("GET", "/ui/info", "", "Cookie", cookie); r.status != http.StatusOK {
		t.Errorf("with the cookie: %d", r.status)
	}
}

// Browser cookies aren't scoped by port, so nodes on one host need different cookie names.
func TestNodesOfOneHostHaveDifferentCookies(t *testing.T) {
	larry, gary := newTestPage(t, nil), newTestPage(t, nil)
	cookieOf := func(p *testPage) (name string) {
		name, _, _ = strings.Cut(p.request("GET", "/ui?key="+p.key, "").header.Get("Set-Cookie"), "=")
		return name
	}
	if cookieOf(larry) == cookieOf(gary) {
		t.Errorf("both have the cookie %s, so the browser forgets one key", cookieOf(larry))
	}
}

// Other sites must not be able to use the browser's cookie, whether through CSRF or DNS rebinding.
func TestOtherSitesAreRefused(t *testing.T) {
	p := newTestPage(t, nil)
	own := strings.TrimPrefix(p.http.URL, "http://")
	for _, c := range []struct {
		what, method, path string
		headers            []string
		want               int
	}{
		{"the page itself", "POST", "/ui/command", []string{"Origin", p.http.URL, "Sec-Fetch-Site", "same-origin"}, 200},
		{"a typed address", "GET", "/ui/", []string{"Sec-Fetch-Site", "none"}, 200},
		{"localhost", "GET", "/ui/info", []string{"Host", "localhost:" + port(t, p)}, 200},
		{"a port that ssh forwards", "GET", "/ui/info", []string{"Host", "127.0.0.1:5000", "Cookie", "parking-5000=" + p.key}, 200},
		{"a name that leads to this host", "GET", "/ui/", []string{"Host", "evil.example:" + port(t, p)}, 421},
		{"such a name with the key", "GET", "/ui?key=" + p.key, []string{"Host", "evil.example"}, 421},
		{"such a name with a command", "POST", "/ui/command", []string{"Host", "localhost.evil.example"}, 421},
		{"a foreign origin", "POST", "/ui/command", []string{"Origin", "http://evil.example"}, 403},
		{"another port of this host", "POST", "/ui/command", []string{"Origin", "http://127.0.0.1:1"}, 403},
		{"TLS at this address", "POST", "/ui/command", []string{"Origin", "https://" + own}, 403},
		{"a page without an origin", "POST", "/ui/command", []string{"Origin", "null"}, 403},
		{"a form on another site", "POST", "/ui/command", []string{"Sec-Fetch-Site", "cross-site", "Content-Type", "text/plain"}, 403},
		{"a script element on another site", "GET", "/ui/page.js", []string{"Sec-Fetch-Site", "cross-site"}, 403},
		{"another port, which is the same site", "GET", "/ui/events", []string{"Sec-Fetch-Site", "same-site"}, 403},
	} {
		if r := p.request(c.method, c.path, `{"node":"larry","line":"heal"}`, c.headers...); r.status != c.want {
			t.Errorf("%s: %s %s with headers %q: got status %d, want %d; body: %s", c.what, c.method, c.path, c.headers, r.status, c.want, r.body)
		}
	}
}

func TestSecurityHeaders(t *testing.T) {
	p := newTestPage(t, nil)
	for _, path := range []string{"/ui/", "/ui/page.js", "/ui/info", "/ui/nothing", "/ui?key=" + p.key} {
		h := p.request("GET", path, "").header
		policy := h.Get("Content-Security-Policy")
		for _, rule := range []string{"default-src 'none'", "script-src 'self';", "frame-ancestors 'none'"} {
			if !strings.Contains(policy, rule) {
				t.Errorf("%s: the policy %q lacks %s", path, policy, rule)
			}
		}
		if strings.Contains(policy, "unsafe") || h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Referrer-Policy") != "no-referrer" {
			t.Errorf("%s has the headers %v", path, h)
		}
	}
}
