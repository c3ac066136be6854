package credential

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// These errors explain a failed handshake. See [Classify].
var (
	// ErrCookie means that the peer has a different cookie.
	ErrCookie = errors.New("cookie: the other side has another cookie; give every node the same --cookie or --cookie-file")
	// ErrCluster means that the peer has the same cookie but a different cluster name.
	ErrCluster = errors.New("cookie: the other side is in another cluster")
	// ErrName means that a different node answered at the dialled address.
	ErrName = errors.New("cookie: the other side is another node")
	// ErrRejected means that the peer rejected this node's side of the handshake.
	ErrRejected = errors.New("cookie: the other side rejected this node")
	// ErrIdentity means that a node identity is missing or malformed.
	ErrIdentity = errors.New("cookie: no valid node identity")
	// ErrReplaced means that this node's cookie was retired by a rotation.
	ErrReplaced = errors.New("cookie: the cluster has replaced this node's cookie")
)

// An Identity identifies one run of a node. Certificates carry it as a URI subject alternative name.
type Identity struct {
	Cluster     string // 1 to 32 lowercase letters, digits or hyphens
	Name        string // the node's name, in the same format
	Incarnation uint64 // chosen at random each time the node starts
}

var identityURI = regexp.MustCompile(`^parking://([a-z0-9-]{1,32})/([a-z0-9-]{1,32})/([0-9a-f]{16})$`)

// String returns the URI parking://CLUSTER/NAME/INCARNATION, where INCARNATION is 16 hexadecimal digits.
func (id Identity) String() string {
	return fmt.Sprintf("parking://%s/%s/%016x", id.Cluster, id.Name, id.Incarnation)
}

// ParseIdentity parses exactly the format produced by [Identity.String]. Errors wrap [ErrIdentity].
func ParseIdentity(uri string) (Identity, error) {
	m := identityURI.FindStringSubmatch(uri)
	if m == nil {
		return Identity{}, fmt.Errorf("%w: %.120q is not parking://CLUSTER/NAME/INCARNATION", ErrIdentity, uri)
	}
	incarnation, _ := strconv.ParseUint(m[3], 16, 64) // 16 hexadecimal digits always fit
	return Identity{Cluster: m[1], Name: m[2], Incarnation: incarnation}, nil
}

// Peer returns the identity in the peer's certificate. The error wraps [ErrIdentity] unless the certificate was
// verified and contains exactly one well-formed identity.
func Peer(state tls.ConnectionState) (Identity, error) {
	if len(state.VerifiedChains) == 0 || len(state.PeerCertificates) == 0 {
		return Identity{}, fmt.Errorf("%w: the other side showed no verified certificate", ErrIdentity)
	}
	uris := state.PeerCertificates[0].URIs
	if len(uris) != 1 {
		return Identity{}, fmt.Errorf("%w: the other side's certificate carries %d, not 1", ErrIdentity, len(uris))
	}
	return ParseIdentity(uris[0].String())
}

// serverName is a placeholder DNS name shared by all certificates. crypto/tls requires one, but it is never resolved.
const serverName = "parking"

// A Certificate proves the [Identity] of a node to all nodes with the same cookie. It is immutable.
type Certificate struct {
	id   Identity
	keys *Keys
	pair tls.Certificate
}

// Certify generates a key pair and issues a certificate for id. random should be [crypto/rand.Reader]. The error wraps
// [ErrIdentity] if id is malformed.
func (k *Keys) Certify(id Identity, random io.Reader) (*Certificate, error) {
	if _, err := ParseIdentity(id.String()); err != nil {
		return nil, err
	}
	public, private, err := ed25519.GenerateKey(random)
	if err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: id.Name},
		URIs:                  []*url.URL{{Scheme: "parking", Host: id.Cluster, Path: fmt.Sprintf("/%s/%016x", id.Name, id.Incarnation)}},
		DNSNames:              []string{serverName},
		NotBefore:             notBefore,
		NotAfter:              notAfter,
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(random, template, k.caCert, public, k.caKey)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of %s: %w", id, err)
	}
	return &Certificate{id, k, tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}}, nil
}

// Keys returns the keys whose CA issued c.
func (c *Certificate) Keys() *Keys { return c.keys }

// TLS returns the certificate and its private key. The caller must not modify the result.
func (c *Certificate) TLS() *tls.Certificate { return &c.pair }

// SkipPostQuantum makes handshakes cheaper by using X25519 without ML-KEM. It is only for programs whose nodes all run on a
// simulated network, and must not change while a node is running.
var SkipPostQuantum bool

// keyExchanges replaces Go's default list, which includes P-384. Go would generate a P-384 key on every dial, and would prefer
// that curve to X25519 although it is many times slower.
func keyExchanges() []tls.CurveID {
	if SkipPostQuantum {
		return []tls.CurveID{tls.X25519}
	}
	return []tls.CurveID{tls.X25519MLKEM768, tls.X25519}
}

// Server returns a new mutual TLS configuration that admits clients with the same cookie and cluster name, and supports
// the given ALPN protocols.
func (c *Certificate) Server(protocols ...string) *tls.Config { return c.Client("", protocols...) }

// Client returns a new mutual TLS configuration that offers the given ALPN protocols. The server must have the same
// cookie and cluster name and, unless peer is empty, be the node called peer.
//
// In TLS 1.3, the client finishes its handshake before the server has checked the client's certificate, so a rejection
// surfaces only on the first read.
func (c *Certificate) Client(peer string, protocols ...string) *tls.Config {
	// Server shares this configuration. Each side ignores the fields meant for the other.
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		CurvePreferences:       keyExchanges(),
		Certificates:           []tls.Certificate{c.pair},
		NextProtos:             slices.Clone(protocols),
		Time:                   func() time.Time { return verifyTime },
		ServerName:             serverName,
		RootCAs:                Pool(c),
		ClientCAs:              Pool(c),
		ClientAuth:             tls.RequireAndVerifyClientCert,
		SessionTicketsDisabled: true, // every connection must authenticate afresh
		VerifyConnection:       func(state tls.ConnectionState) error { return c.verify(peer, state) },
	}
}

// ReadRefusal implements peer.Credentials. Unlike cookie.Ring, it reads nothing and always returns [ErrRejected].
func (c *Certificate) ReadRefusal(io.Reader) error { return ErrRejected }

// Pool returns a pool of the CAs that issued the given certificates.
func Pool(certificates ...*Certificate) *x509.CertPool {
	p := x509.NewCertPool()
	for _, c := range certificates {
		p.AddCert(c.keys.caCert)
	}
	return p
}

// verify checks the peer's cluster and name once crypto/tls has verified its certificate chain.
func (c *Certificate) verify(peer string, state tls.ConnectionState) error {
	id, err := Peer(state)
	switch {
	case err != nil:
		return err
	case id.Cluster != c.id.Cluster:
		return fmt.Errorf("%w: %s is in %s, this node in %s; give both the same --cluster",
			ErrCluster, id.Name, id.Cluster, c.id.Cluster)
	case peer != "" && id.Name != peer:
		return fmt.Errorf("%w: %s answered in place of %s", ErrName, id.Name, peer)
	}
	return nil
}

// Classify maps an error from a handshake, or from the first read after it, to one that matches [ErrCookie],
// [ErrCluster], [ErrName], [ErrIdentity] or [ErrRejected]. Unrelated errors are returned unchanged.
func Classify(err error) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return ErrCookie
	}
	// crypto/tls has no exported type for a received alert, so match on the Op that it uses.
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return fmt.Errorf("%w: %w", ErrRejected, err)
	}
	return err
}
