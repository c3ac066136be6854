// Package credential proves to other nodes that a node belongs to the cluster.
//
// All nodes of a cluster have the same cookie, a text like a password, and derive the same secret from it. HKDF (RFC
// 5869) splits the secret into independent parts: a key that encrypts gossip, the key of a certificate authority, and a
// fingerprint that is not secret. So all nodes with the same cookie have the same authority, and each node signs a
// certificate for its own [Identity]. With these certificates, both sides of a TLS connection prove that they have the
// cookie.
//
// Limits: every holder of the cookie can sign any identity, and nobody can revoke a single certificate.
package credential

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"
)

// SecretSize is the length of the secret that [FromSecret] needs, in bytes.
const SecretSize = 32

// Certificates never expire, because clocks may be wrong. Nodes verify them as if the time were verifyTime.
var (
	notBefore  = time.Date(1990, 1, 1, 0, 0, 0, 0, time.UTC)
	notAfter   = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // the latest time in X.509 (RFC 5280, 4.1.2.5)
	verifyTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
)

// Keys has the keys that are derived from one cookie. They never change and are safe for concurrent use.
type Keys struct {
	gossip      []byte
	caKey       ed25519.PrivateKey // the private key of the certificate authority
	caCert      *x509.Certificate
	fingerprint string
}

// FromSecret derives the keys from a secret of [SecretSize] bytes. The secret must be too random to be guessed.
func FromSecret(secret []byte) (*Keys, error) {
	if len(secret) != SecretSize {
		return nil, fmt.Errorf("a secret has %d bytes, not %d", SecretSize, len(secret))
	}
	gossip, err1 := hkdf.Key(sha256.New, secret, nil, "parking gossip key", 32)
	seed, err2 := hkdf.Key(sha256.New, secret, nil, "parking authority seed", ed25519.SeedSize)
	fingerprint, err3 := hkdf.Key(sha256.New, secret, nil, "parking fingerprint", 8)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, fmt.Errorf("derive the keys: %w", err)
	}
	k := &Keys{gossip: gossip, caKey: ed25519.NewKeyFromSeed(seed), fingerprint: hex.EncodeToString(fingerprint)}
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "parking cookie"},
		NotBefore:             notBefore,
		NotAfter:              notAfter,
		KeyUsage:              x509.KeyUsageCertSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
	}
	// Ed25519 signatures are deterministic (RFC 8032), so every node makes the same certificate.
	der, err := x509.CreateCertificate(nil, template, template, k.caKey.Public(), k.caKey)
	if err == nil {
		k.caCert, err = x509.ParseCertificate(der)
	}
	if err != nil {
		return nil, fmt.Errorf("make the authority: %w", err)
	}
	return k, nil
}

// Gossip returns a copy of the 32-byte key for gossip.
func (k *Keys) Gossip() []byte { return bytes.Clone(k.gossip) }

// Fingerprint returns 16 hexadecimal digits that identify the cookie and do not reveal it.
func (k *Keys) Fingerprint() string { return k.fingerprint }

// Format prints only the fingerprint, whatever the verb is, so that no log can contain the keys.
func (k *Keys) Format(w fmt.State, _ rune) { fmt.Fprintf(w, "cookie.Keys(%s)", k.fingerprint) }

// HasSigned reports whether the certificate authority of k has signed the certificate of the other side.
func (k *Keys) HasSigned(state tls.ConnectionState) bool {
	return slices.ContainsFunc(state.VerifiedChains, func(chain []*x509.Certificate) bool {
		return len(chain) > 0 && chain[len(chain)-1].Equal(k.caCert)
	})
}
