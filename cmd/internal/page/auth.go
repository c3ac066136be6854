package page

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// loginPath is where a browser presents the key or a ticket.
const loginPath = "/ui"

const needsKey = `this page needs a key; open the full address that "parking ui" prints`

// contentSecurityPolicy forbids inline scripts and third-party resources. It is a second line of defence against XSS, in
// case the page ever inserts a plate as HTML.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data: blob:; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// protect is middleware that sets security headers and rejects requests for a host name.
func protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentSecurityPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer") // the URL may contain the key
		h.Set("Cache-Control", "no-store")
		h.Set("Connection", "close") // a browser might reuse an idle connection that a router has dropped
		if !isIPOrLocalhost(r.Host) {
			http.Error(w, `this page can't be opened by host name; use the address that "parking ui" prints`, http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// requireAuth lets a request through only if it is same-origin and its bearer token is the key or a valid pass (see
// [ticket]). A cookie won't do, because browsers send a host's cookies to all of its ports.
func (s *Server) requireAuth(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !isSameOrigin(r):
			http.Error(w, `requests from other sites are not allowed; open the address that "parking ui" prints`, http.StatusForbidden)
		case s.hasKey(r) || s.hasPass(r):
			next(w, r)
		case s.hasRevokedPass(r):
			http.Error(w, "you were logged out because your one-time link was reused; open the address that parking printed",
				http.StatusForbidden)
		default:
			w.Header().Set("WWW-Authenticate", "Bearer")
			http.Error(w, needsKey+`, or send its key as "Authorization: Bearer KEY"`, http.StatusUnauthorized)
		}
	}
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
// Unlike [http.CrossOriginProtection], it also covers GET.
func isSameOrigin(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	if site != "" && site != "same-origin" && site != "none" {
		return false
	}
	origin := r.Header.Get("Origin")
	return origin == "" || origin == "http://"+r.Host
}

// logIn handles the addresses that users open.
func (s *Server) logIn(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	switch {
	case s.isKey(query.Get("key")):
		handOver(w, r, s.key)
	case query.Has("ticket"):
		s.logInWithTicket(w, r)
	case query.Has("key"):
		http.Error(w, needsKey, http.StatusUnauthorized)
	default: // the browser may have stored the key
		http.Redirect(w, r, "/ui/", http.StatusSeeOther)
	}
}

// handOver sends the browser on to the page with secret, the key or a pass, in the fragment. static/key.js takes it from there.
func handOver(w http.ResponseWriter, r *http.Request, secret string) {
	http.Redirect(w, r, "/ui/#key="+secret, http.StatusSeeOther)
}

// passFor derives a ticket's pass. An HMAC doesn't reveal the key, and a node that takes over the page can recompute it.
func (s *Server) passFor(ticket string) string {
	mac := hmac.New(sha256.New, []byte(s.key))
	mac.Write([]byte(ticket))
	return hex.EncodeToString(mac.Sum(nil))
}

func (s *Server) hasKey(r *http.Request) bool { return s.isKey(bearerToken(r)) }

func (s *Server) isKey(key string) bool { return constantTimeEqual(key, s.key) }

func bearerToken(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// constantTimeEqual compares secrets without leaking through timing how much of a guess is right.
func constantTimeEqual(guess, secret string) bool {
	return subtle.ConstantTimeCompare([]byte(guess), []byte(secret)) == 1
}
