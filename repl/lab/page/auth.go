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

// loginPath is the path in the address that parking ui prints. This address contains the key, which the server stores
// in a cookie of the browser.
const loginPath = "/ui"

// contentSecurityPolicy lets the page load only its own files, and forbids scripts inside HTML. So even if the page inserted a
// plate as HTML by mistake, the browser would not run a script in this plate.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data: blob:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// requireAuth returns a handler that calls next only for requests that come from the page itself, and have the key or a pass.
func (s *Server) requireAuth(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentSecurityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer") // the address can contain the key
		h.Set("Cache-Control", "no-store")
		h.Set("Connection", "close") // a router can forget an idle connection, and the browser would still use it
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

// isIPOrLocalhost reports whether the browser has opened the page by an IP address or as localhost. An attacker could
// let a domain name point to this server (DNS rebinding). The browser would then treat the attacker's page and this
// server as the same site, and isSameOrigin would accept the requests of that page.
func isIPOrLocalhost(host string) bool {
	u, err := url.Parse("http://" + host)
	if err != nil {
		return false
	}
	_, err = netip.ParseAddr(u.Hostname())
	return err == nil || strings.EqualFold(u.Hostname(), "localhost")
}

// isSameOrigin reports whether a request comes from the page itself, or from a user who typed the address. Unlike
// http.CrossOriginProtection, it also checks requests that only read, because other sites could use up the streams of
// events.
func isSameOrigin(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	if site != "" && site != "same-origin" && site != "none" {
		return false
	}
	origin := r.Header.Get("Origin")
	return origin == "" || origin == "http://"+r.Host
}

// logIn stores the key or a pass in a cookie, and sends the browser to the live page. The answer is a small HTML page that opens
// the live page, and not an HTTP redirect: if the user has followed a link, for example from the page of another node,
// the browser would not send a cookie with SameSite=Strict to the target of a redirect.
func (s *Server) logIn(w http.ResponseWriter, r *http.Request, secret string) {
	http.SetCookie(w, &http.Cookie{
		Name:     cookieName(r),
		Value:    secret,
		Path:     "/ui",
		HttpOnly: true,
		SameSite: http.SameSiteStrictMode,
	})
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	// With an empty icon, the browser does not ask for /favicon.ico.
	_, _ = io.WriteString(w, `<!doctype html><title>parking</title><link rel="icon" href="data:,">`+
		`<meta http-equiv="refresh" content="0; url=/ui/"><a href="/ui/">the live page</a>`)
}

// passFor returns the pass for a ticket. It does not reveal the key, and a node that takes the page over derives the same one.
func (s *Server) passFor(ticket string) string {
	mac := hmac.New(sha256.New, []byte(s.key))
	mac.Write([]byte(ticket))
	return hex.EncodeToString(mac.Sum(nil))
}

// cookieName returns a name that contains the port, because browsers send a cookie to all ports of a host, and several
// nodes of a host can serve a page. The port is the one in the browser's address, which can differ from the server's
// port if the user connects through ssh -L.
func cookieName(r *http.Request) string {
	u := url.URL{Host: r.Host}
	return "parking-" + u.Port()
}

func (s *Server) hasKey(r *http.Request) bool { return hasCookie(r, s.key) }

func (s *Server) isKey(key string) bool { return constantTimeEqual(key, s.key) }

// hasCookie reports whether a request has a secret in its cookie.
func hasCookie(r *http.Request, secret string) bool {
	return slices.ContainsFunc(r.CookiesNamed(cookieName(r)), func(c *http.Cookie) bool { return constantTimeEqual(c.Value, secret) })
}

// constantTimeEqual compares in constant time, so that the time of an answer does not reveal how much of a guess is right.
func constantTimeEqual(guess, secret string) bool {
	return subtle.ConstantTimeCompare([]byte(guess), []byte(secret)) == 1
}
