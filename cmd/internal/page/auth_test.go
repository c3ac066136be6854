package page

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestAPINeedsTheKey(t *testing.T) {
	p := newTestPage(t, nil)
	p.fake.exec = nil // panic if a command gets through
	for _, route := range []string{
		"GET /ui/info", "GET /ui/events", "GET /ui/story.park", "POST /ui/command", "POST /ui/next", "POST " + ticketPath,
		"GET /ui?key=", "GET /ui?key=guess", "GET /ui/info?key=" + p.key,
	} {
		method, path, _ := strings.Cut(route, " ")
		for _, header := range []string{"", "Bearer", "Bearer " + p.key[1:], "Basic " + p.key, p.key} {
			r := p.request(method, path, `{"node":"larry","line":"heal"}`, "Authorization", header, "Cookie", "parking-"+port(t, p)+"="+p.key)
			if r.status != http.StatusUnauthorized || !strings.Contains(r.body, "parking ui") {
				t.Errorf(`%s with Authorization %q: got %d %q, want 401 and a pointer to "parking ui"`, route, header, r.status, r.body)
			}
		}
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

// The login URL must hand its key to the page without setting a cookie, which the browser would send to every port of the
// host. That must work from a link on another site, such as another node's page.
func TestAddressLeadsToPage(t *testing.T) {
	p := newTestPage(t, nil)
	follow := func(path string) response {
		return p.request("GET", path, "", "Authorization", "", "Sec-Fetch-Site", "cross-site")
	}

	for path, want := range map[string]string{strings.TrimPrefix(p.Address(), p.http.URL): "/ui/#key=" + p.key, "/ui": "/ui/", "/": "/ui/"} {
		h := follow(path).header
		if got := h.Get("Location"); got != want {
			t.Errorf("GET %s: got a redirect to %q, want %q", path, got, want)
		}
		if got := h.Get("Set-Cookie"); got != "" {
			t.Errorf("GET %s: got the cookie %q, want none", path, got)
		}
	}
	for _, path := range []string{"/ui/", "/ui/main.js"} {
		if r := follow(path); r.status != http.StatusOK || strings.Contains(r.body, p.key) {
			t.Errorf("GET %s without the key: got %d %q, want 200 and a body without the key", path, r.status, r.body)
		}
	}
}

// Other sites must not reach the API, whether directly or through DNS rebinding.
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
		{"a port that ssh forwards", "GET", "/ui/info", []string{"Host", "127.0.0.1:5000"}, 200},
		{"a name that leads to this host", "GET", "/ui/", []string{"Host", "evil.example:" + port(t, p)}, 421},
		{"such a name with the key", "GET", "/ui?key=" + p.key, []string{"Host", "evil.example"}, 421},
		{"such a name with a command", "POST", "/ui/command", []string{"Host", "localhost.evil.example"}, 421},
		{"a foreign origin", "POST", "/ui/command", []string{"Origin", "http://evil.example"}, 403},
		{"another port of this host", "POST", "/ui/command", []string{"Origin", "http://127.0.0.1:1"}, 403},
		{"TLS at this address", "POST", "/ui/command", []string{"Origin", "https://" + own}, 403},
		{"a page without an origin", "POST", "/ui/command", []string{"Origin", "null"}, 403},
		{"a form on another site", "POST", "/ui/command", []string{"Sec-Fetch-Site", "cross-site", "Content-Type", "text/plain"}, 403},
		{"a script element on another site", "GET", "/ui/info", []string{"Sec-Fetch-Site", "cross-site"}, 403},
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
