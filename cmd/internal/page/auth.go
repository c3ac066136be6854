package page

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// loginPath is where a browser exchanges the key or a ticket for a cookie.
const loginPath = "/ui"

// contentSecurityPolicy forbids inline scripts and third-party resources. It is a second line of defence against XSS, in
// case the page ever inserts a plate as HTML.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data: blob:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// requireAuth is middleware that sets security headers and handles logins. It lets a request through only if it is
// same-origin and its cookie holds the key or a valid pass (see [ticket]).
func (s *Server) requireAuth(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentSecurityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer") // the URL may contain the key
		h.Set("Cache-Control", "no-store")
		h.Set("Connection", "close") // a browser might reuse an idle connection that a router has dropped
		switch {
		case !isIPOrLocalhost(r.Host):
			http.Error(w, `this page can't be opened by host name; use the address that "parking ui" prints`, http.StatusMisdirectedRequest)
		case r.URL.Path == loginPath && s.isKey(r.URL.Query().Get("key")):
			s.logIn(w, r, s.key)
		case r.URL.Path == loginPath && r.URL.Query().Has("ticket"):
			s.logInWithTicket(w, r)
		case !isSameOrigin(r):
			http.Error(w, `requests from other sites are not allowed; open the address that "parking ui" prints`, http.StatusForbidden)
		case r.URL.Path == "/":
			http.Redirect(w, r, "/ui/", http.StatusSeeOther)
		case s.hasKey(r) || s.hasPass(r):
			next.ServeHTTP(w, r)
		case s.hasRevokedPass(r):
			http.Error(w, "you were logged out because your one-time link was reused; open the address that parking printed",
				http.StatusForbidden)
		default:
			http.Error(w, `this page needs a key; open the full address that "parking ui" prints`, http.StatusUnauthorized)
		}
	})
}

// isIPOrLocalhost vets the Host header to prevent DNS rebinding, in which an attacker points their own domain at this
// server so that their page passes isSameOrigin.
func isIPOrLocalhost(host string) bool {
	u, err := url.Parse("http://" + host)
	if err != nil {
		return false
	}
	_, err = netip.ParseAddr(u.Hostname())
	return err == nil || strings.EqualFold(u.Hostname(), "localhost")
}

// isSameOrigin reports whether r came from the page itself, the address bar, or a client that sends neither header.
// Unlike [http.CrossOriginProtection], it also covers GET, because another site could exhaust the event streams.
func isSameOrigin(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	if site != "" && site != "same-origin" && site != "none" {
		return false
	}
	origin := r.Header.Get("Origin")
	return origin == "" || origin == "http://"+r.Host
}

// logIn stores secret, the key or a pass, in a cookie and sends the browser on to the page. It uses a meta refresh
// because an HTTP redirect wouldn't carry a SameSite=Strict cookie if the user came from another site, such as another
// node's page.
func (s *Server) logIn(w http.ResponseWriter, r *http.Request, secret string) {
	http.SetCookie(w, &http.Cookie{
		Name:     cookieName(r),
		Value:    secret,
		Path:     "/ui",
		HttpOnly: true,
		SameSite: http.SameSiteStrictMode,
	})
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	// The empty icon suppresses a request for /favicon.ico.
	_, _ = io.WriteString(w, `<!doctype html><title>parking</title><link rel="icon" href="data:,">`+
		`<meta http-equiv="refresh" content="0; url=/ui/"><a href="/ui/">the live page</a>`)
}

// passFor derives a ticket's pass. An HMAC doesn't reveal the key, and a node that takes over the page can recompute it.
func (s *Server) passFor(ticket string) string {
	mac := hmac.New(sha256.New, []byte(s.key))
	mac.Write([]byte(ticket))
	return hex.EncodeToString(mac.Sum(nil))
}

// cookieName includes the port because cookies aren't scoped by port, and several nodes on one host may serve a page.
// It uses the port that the browser sees, which may differ from ours behind ssh -L.
func cookieName(r *http.Request) string {
	u := url.URL{Host: r.Host}
	return "parking-" + u.Port()
}

func (s *Server) hasKey(r *http.Request) bool { return hasCookie(r, s.key) }

func (s *Server) isKey(key string) bool { return constantTimeEqual(key, s.key) }

func hasCookie(r *http.Request, secret string) bool {
	return slices.ContainsFunc(r.CookiesNamed(cookieName(r)), func(c *http.Cookie) bool { return constantTimeEqual(c.Value, secret) })
}

// constantTimeEqual compares secrets without leaking through timing how much of a guess is right.
func constantTimeEqual(guess, secret string) bool {
	return subtle.ConstantTimeCompare([]byte(guess), []byte(secret)) == 1
}
