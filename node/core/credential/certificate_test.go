package credential

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var larry = Identity{Cluster: "parking", Name: "larry", Incarnation: 1}

func certify(t testing.TB, k *Keys, id Identity) *Certificate {
	t.Helper()
	cert, err := k.Certify(id, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

// nodeCertificate returns a signed certificate. Certificates with the same fill share a cookie.
func nodeCertificate(t testing.TB, fill byte, cluster, name string) *Certificate {
	t.Helper()
	return certify(t, secretKeys(t, fill), Identity{Cluster: cluster, Name: name, Incarnation: 7})
}

// handshakeResults holds each side's outcome. An error can come from the handshake or from the one-byte transfer that
// follows it.
type handshakeResults struct{ server, client handshakeResult }

type handshakeResult struct {
	state tls.ConnectionState
	err   error
}

// dialler returns the server's identity, as verified by the dialler.
func (r handshakeResults) dialler() (Identity, error) {
	if r.client.err != nil {
		return Identity{}, r.client.err
	}
	return Peer(r.client.state)
}

func handshake(t testing.TB, server, client *tls.Config) handshakeResults {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	accepted, dialled := net.Pipe()
	ended := make(chan handshakeResult)
	go func() {
		conn := tls.Server(accepted, server)
		defer accepted.Close()
		err := conn.HandshakeContext(ctx)
		if err == nil {
			_, err = conn.Write([]byte{1})
		}
		ended <- handshakeResult{conn.ConnectionState(), err}
	}()
	conn := tls.Client(dialled, client)
	err := conn.HandshakeContext(ctx)
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	dialled.Close()
	return handshakeResults{client: handshakeResult{conn.ConnectionState(), err}, server: <-ended}
}

func TestHandshake(t *testing.T) {
	tests := []struct {
		name           string
		server, client *Certificate
		peer           string // server name that the dialler expects
		dialler        error
		acceptor       error
	}{
		{"same cookie and cluster", nodeCertificate(t, 1, "parking", "curly"), nodeCertificate(t, 1, "parking", "larry"), "", nil, nil},
		{"the node expected", nodeCertificate(t, 1, "parking", "curly"), nodeCertificate(t, 1, "parking", "larry"), "curly", nil, nil},
		{"another node than expected", nodeCertificate(t, 1, "parking", "curly"), nodeCertificate(t, 1, "parking", "larry"), "moe", ErrName, ErrRejected},
		{"another cookie", nodeCertificate(t, 1, "parking", "curly"), nodeCertificate(t, 2, "parking", "larry"), "", ErrCookie, ErrRejected},
		{"another cluster", nodeCertificate(t, 1, "parking", "curly"), nodeCertificate(t, 1, "garage", "larry"), "", ErrCluster, ErrRejected},
		{"another cookie and cluster", nodeCertificate(t, 1, "parking", "curly"), nodeCertificate(t, 2, "garage", "larry"), "", ErrCookie, ErrRejected},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := handshake(t, tt.server.Server("gossip", "calls"), tt.client.Client(tt.peer, "calls"))
			for _, side := range []struct {
				name   string
				result handshakeResult
				met    *Certificate
				want   error
			}{
				{"dialler", got.client, tt.server, tt.dialler},
				{"acceptor", got.server, tt.client, tt.acceptor},
			} {
				if side.want != nil {
					err := Classify(side.result.err)
					if !errors.Is(err, side.want) || strings.Contains(err.Error(), "\n") {
						t.Errorf("%s: %v, want %v", side.name, err, side.want)
					}
					continue
				}
				if side.result.err != nil {
					t.Errorf("the %s's handshake returned %v, want no error", side.name, side.result.err)
					continue
				}
				peer, err := Peer(side.result.state)
				if err != nil || peer != side.met.id {
					t.Errorf("%s met %v, %v, want %v", side.name, peer, err, side.met.id)
				}
				if side.result.state.NegotiatedProtocol != "calls" || side.result.state.Version != tls.VersionTLS13 {
					t.Errorf("%s speaks %q over TLS %x", side.name, side.result.state.NegotiatedProtocol, side.result.state.Version)
				}
			}
		})
	}
}

// Nodes must use a post-quantum key exchange by default, and must not offer the slow curves in Go's default list.
func TestKeyExchanges(t *testing.T) {
	for _, tt := range []struct {
		name  string
		skips bool
		want  []tls.CurveID // the nodes must agree on the first
	}{
		{"by default", SkipPostQuantum, []tls.CurveID{tls.X25519MLKEM768, tls.X25519}},
		{"with SkipPostQuantum", true, []tls.CurveID{tls.X25519}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			defer func(before bool) { SkipPostQuantum = before }(SkipPostQuantum)
			SkipPostQuantum = tt.skips
			var offered []tls.CurveID
			server := nodeCertificate(t, 1, "parking", "curly").Server()
			server.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
				offered = slices.Clone(hello.SupportedCurves)
				return server, nil
			}

			got := handshake(t, server, nodeCertificate(t, 1, "parking", "larry").Client("")).client

			if !slices.Equal(offered, tt.want) {
				t.Errorf("in a handshake, the dialler offered %v, want %v", offered, tt.want)
			}
			if got.err != nil || got.state.CurveID != tt.want[0] {
				t.Errorf("the handshake used %v (error: %v), want %v", got.state.CurveID, got.err, tt.want[0])
			}
		})
	}
}

// A client that the server rejects must get ErrRejected, even if it doesn't learn of the rejection until its first read.
func TestRefusalByAcceptor(t *testing.T) {
	careless := func(c *Certificate) *tls.Config {
		config := c.Client("", "p")
		config.InsecureSkipVerify, config.VerifyConnection = true, nil
		return config
	}
	anonymous := careless(nodeCertificate(t, 1, "parking", "larry"))
	anonymous.Certificates = nil
	old := careless(nodeCertificate(t, 1, "parking", "larry"))
	old.MinVersion, old.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	for name, tt := range map[string]struct {
		client *tls.Config
		want   error // the server's error, or nil if any error will do
	}{
		"another cookie":       {careless(nodeCertificate(t, 2, "parking", "larry")), ErrCookie},
		"another cluster":      {careless(nodeCertificate(t, 1, "garage", "larry")), ErrCluster},
		"no certificate":       {anonymous, nil},
		"TLS 1.2":              {old, nil},
		"an unknown protocol":  {nodeCertificate(t, 1, "parking", "larry").Client("", "q"), nil},
		"two identities":       {careless(forge(t, larry.String(), "parking://parking/moe/0000000000000001")), ErrIdentity},
		"no identity":          {careless(forge(t)), ErrIdentity},
		"a malformed identity": {careless(forge(t, "parking://parking/larry/1")), ErrIdentity},
	} {
		t.Run(name, func(t *testing.T) {
			got := handshake(t, nodeCertificate(t, 1, "parking", "curly").Server("p"), tt.client)
			if err := Classify(got.client.err); !errors.Is(err, ErrRejected) {
				t.Errorf("dialler: %v, want %v", err, ErrRejected)
			}
			if err := Classify(got.server.err); err == nil || tt.want != nil && !errors.Is(err, tt.want) {
				t.Errorf("acceptor: %v, want %v", err, tt.want)
			}
		})
	}
}

// forge returns a certificate with the given URIs, even ones that Certify would never issue. It is signed with cookie 1.
func forge(t *testing.T, uris ...string) *Certificate {
	t.Helper()
	k := secretKeys(t, 1)
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		DNSNames:    []string{serverName},
		NotBefore:   notBefore,
		NotAfter:    notAfter,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, uri := range uris {
		u, err := url.Parse(uri)
		if err != nil {
			t.Fatal(err)
		}
		template.URIs = append(template.URIs, u)
	}
	der, err := x509.CreateCertificate(rand.Reader, template, k.caCert, public, k.caKey)
	if err != nil {
		t.Fatal(err)
	}
	pair := tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
	return &Certificate{id: larry, keys: k, pair: pair}
}

func TestNodeCannotSignCertificates(t *testing.T) {
	leaf := nodeCertificate(t, 1, "parking", "larry")
	parsed, err := x509.ParseCertificate(leaf.pair.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	if parsed.IsCA || !parsed.NotBefore.Equal(notBefore) || !parsed.NotAfter.Equal(notAfter) {
		t.Errorf("authority %v, valid from %v to %v", parsed.IsCA, parsed.NotBefore, parsed.NotAfter)
	}
	caKey := leaf.pair.PrivateKey.(ed25519.PrivateKey)
	moe := &Keys{caKey: caKey, caCert: parsed}
	sub := certify(t, moe, Identity{Cluster: "parking", Name: "moe"})
	sub.pair.Certificate = append(sub.pair.Certificate, leaf.pair.Certificate[0])
	got := handshake(t, sub.Server("p"), leaf.Client("", "p"))
	if err := Classify(got.client.err); !errors.Is(err, ErrCookie) {
		t.Errorf("dialler: %v, want %v", err, ErrCookie)
	}
}

func TestCertifyRefuses(t *testing.T) {
	k := secretKeys(t, 1)
	for _, id := range []Identity{{}, {Cluster: "parking"}, {Name: "larry"}, {Cluster: "a/b", Name: "larry"},
		{Cluster: "parking", Name: "Larry"}, {Cluster: "parking", Name: strings.Repeat("l", 33)}} {
		if _, err := k.Certify(id, rand.Reader); !errors.Is(err, ErrIdentity) {
			t.Errorf("Certify(%v): %v", id, err)
		}
	}
	if _, err := k.Certify(larry, bytes.NewReader(nil)); err == nil {
		t.Error("a certificate was made without random bits")
	}
}

func TestPeerNeedsVerification(t *testing.T) {
	cert := nodeCertificate(t, 1, "parking", "larry")
	parsed, err := x509.ParseCertificate(cert.pair.Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	for _, state := range []tls.ConnectionState{{}, {PeerCertificates: []*x509.Certificate{parsed}}} {
		if id, err := Peer(state); !errors.Is(err, ErrIdentity) {
			t.Errorf("an unverified peer is %v, %v", id, err)
		}
	}
}

// Certificates are verified at a fixed time, so handshakes must succeed whatever the clock says.
func TestHandshakeInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := nodeCertificate(t, 1, "parking", "curly"), nodeCertificate(t, 1, "parking", "larry")
		for range 3 {
			if _, err := handshake(t, server.Server("p"), client.Client("curly", "p")).dialler(); err != nil {
				t.Fatal(err)
			}
			for _, config := range []*tls.Config{server.Server("p"), client.Client("", "p")} {
				if config.Time == nil || !config.Time().Equal(verifyTime) {
					t.Fatal("a handshake depends on the clock")
				}
			}
			time.Sleep(50 * 365 * 24 * time.Hour)
		}
	})
}

// Classify must see through net/http's wrapping of handshake errors, and Peer must identify the client in an HTTP handler.
func TestHandshakeUnderHTTP(t *testing.T) {
	listener, err := tls.Listen("tcp", "127.0.0.1:0", nodeCertificate(t, 1, "parking", "curly").Server("h2"))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			id, err := Peer(*r.TLS)
			fmt.Fprintf(w, "%s %v over %s", id.Name, err, r.Proto)
		}),
		ErrorLog: log.New(io.Discard, "", 0),
	}
	done := make(chan struct{})
	go func() { defer close(done); server.Serve(listener) }()
	defer func() { server.Close(); <-done }()
	for _, tt := range []struct {
		client *tls.Config
		want   error
	}{
		{nodeCertificate(t, 1, "parking", "larry").Client("", "h2"), nil},
		{nodeCertificate(t, 2, "parking", "larry").Client("", "h2"), ErrCookie},
		{nodeCertificate(t, 1, "garage", "larry").Client("", "h2"), ErrCluster},
		{nodeCertificate(t, 1, "parking", "larry").Client("moe", "h2"), ErrName},
	} {
		transport := &http.Transport{TLSClientConfig: tt.client, ForceAttemptHTTP2: true}
		defer transport.CloseIdleConnections()
		response, err := (&http.Client{Transport: transport}).Get("https://" + listener.Addr().String())
		if tt.want != nil {
			if err = Classify(err); !errors.Is(err, tt.want) {
				t.Errorf("%v, want %v", err, tt.want)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		var body bytes.Buffer
		body.ReadFrom(response.Body)
		response.Body.Close()
		if got := body.String(); got != "larry <nil> over HTTP/2.0" {
			t.Errorf("the handler saw %q", got)
		}
	}
}
