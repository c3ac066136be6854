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

// These errors say why a handshake has failed. [Classify] returns them.
var (
	// ErrCookie means that the other side has another cookie (shared secret of the cluster) than this node.
	ErrCookie = errors.New("cookie: the other side has another cookie; give every node the same --cookie or --cookie-file")
	// ErrCluster means that the other side has the same cookie, but belongs to another cluster.
	ErrCluster = errors.New("cookie: the other side is in another cluster")
	// ErrName means that the node at the dialled address has another name than the caller expected.
	ErrName = errors.New("cookie: the other side is another node")
	// ErrRejected means that the other side refused this node's certificate.
	ErrRejected = errors.New("cookie: the other side rejected this node")
	// ErrIdentity means that a certificate does not say which node it belongs to, or has the wrong format.
	ErrIdentity = errors.New("cookie: no valid node identity")
	// ErrReplaced means that the cluster has replaced the cookie that this node uses.
	ErrReplaced = errors.New("cookie: the cluster has replaced this node's cookie")
)

// An Identity names the process that a certificate belongs to.
type Identity struct {
	Cluster     string // name of the cluster: 1 to 32 of the characters a-z, 0-9 and -
	Name        string // name of the node, in the same format as Cluster
	Incarnation uint64 // a random number, new at each start of the node
}

var identityURI = regexp.MustCompile(`^parking://([a-z0-9-]{1,32})/([a-z0-9-]{1,32})/([0-9a-f]{16})$`)

// String returns the URI parking://CLUSTER/NAME/INCARNATION, with 16 hexadecimal digits at the end.
func (id Identity) String() string {
	return fmt.Sprintf("parking://%s/%s/%016x", id.Cluster, id.Name, id.Incarnation)
}

// ParseIdentity parses the result of [Identity.String], and accepts no other format. The error wraps [ErrIdentity].
func ParseIdentity(uri string) (Identity, error) {
	m := identityURI.FindStringSubmatch(uri)
	if m == nil {
		return Identity{}, fmt.Errorf("%w: %.120q is not parking://CLUSTER/NAME/INCARNATION", ErrIdentity, uri)
	}
	incarnation, _ := strconv.ParseUint(m[3], 16, 64) // 16 hexadecimal digits always fit
	return Identity{Cluster: m[1], Name: m[2], Incarnation: incarnation}, nil
}

// Peer returns the identity of the other side of a connection. The error wraps [ErrIdentity] if the other
// side has not shown a verified certificate with exactly one identity.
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

// serverName is the DNS name in every certificate. crypto/tls requires a name, but no node looks it up.
const serverName = "parking"

// A Certificate proves the [Identity] of a node to all nodes with the same cookie. It is immutable.
type Certificate struct {
	id   Identity
	keys *Keys
	pair tls.Certificate
}

// Certify makes a certificate with a new key for the identity id. random is the source of the key, and should
// be [crypto/rand.Reader]. The error wraps [ErrIdentity] if id is malformed.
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

// Keys returns the keys with which the certificate was signed.
func (c *Certificate) Keys() *Keys { return c.keys }

// TLS returns the certificate with its private key. The caller must not change it.
func (c *Certificate) TLS() *tls.Certificate { return &c.pair }

// Server returns the TLS configuration of a listener. It accepts nodes with the same cookie and cluster that
// speak one of the protocols (ALPN, RFC 7301). The caller may change the configuration.
func (c *Certificate) Server(protocols ...string) *tls.Config { return c.Client("", protocols...) }

// Client returns the TLS configuration of a dialler. It accepts nodes with the same cookie and cluster that
// speak one of the protocols. If peer is not empty, it accepts only the node with this name. The caller may
// change the configuration.
//
// In TLS 1.3 the handshake of the dialler ends before the other side has checked the dialler's certificate.
// So if the other side refuses the certificate, the dialler gets the error at its first read.
func (c *Certificate) Client(peer string, protocols ...string) *tls.Config {
	// The method Server uses this configuration, too. Each side ignores the fields that only the other side needs.
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{c.pair},
		NextProtos:             slices.Clone(protocols),
		Time:                   func() time.Time { return verifyTime },
		ServerName:             serverName,
		RootCAs:                Pool(c),
		ClientCAs:              Pool(c),
		ClientAuth:             tls.RequireAndVerifyClientCert,
		SessionTicketsDisabled: true, // every connection must prove the cookie again
		VerifyConnection:       func(state tls.ConnectionState) error { return c.verify(peer, state) },
	}
}

// ReadRefusal always returns [ErrRejected]. The same method of a cookie.Ring reads from the connection why the other
// side has refused this node.
func (c *Certificate) ReadRefusal(io.Reader) error { return ErrRejected }

// Pool returns the authorities that have signed the given certificates.
func Pool(certificates ...*Certificate) *x509.CertPool {
	p := x509.NewCertPool()
	for _, c := range certificates {
		p.AddCert(c.keys.caCert)
	}
	return p
}

// verify checks the identity of the other side after crypto/tls has verified its certificate.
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

// Classify finds the reason for the error of a handshake, or of the first read after it. The result wraps
// [ErrCookie], [ErrCluster], [ErrName], [ErrIdentity] or [ErrRejected], or is err itself for other reasons.
func Classify(err error) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return ErrCookie
	}
	// crypto/tls exports no type for an alert from the other side. It returns a net.OpError with this Op.
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return fmt.Errorf("%w: %w", ErrRejected, err)
	}
	return err
}
