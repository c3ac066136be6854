// Package credential derives a cluster's keys and mutual TLS certificates from its shared secret, the cookie.
//
// Package cookie stretches the cookie with Argon2id, and this package expands the result with HKDF (RFC 5869) into
// three independent values: the gossip encryption key, the private key of a certificate authority (CA), and a public
// fingerprint. Every node therefore holds the same CA and issues its own certificate, which states its [Identity]. A
// successful handshake proves that both sides know the cookie.
//
// It follows that anyone with the cookie can impersonate any node, and that individual certificates can't be revoked.
//
// Start with keys.go.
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

// SecretSize is the length in bytes of the secret passed to [FromSecret].
const SecretSize = 32

// Certificates never expire and are always verified as of verifyTime, so that a node with a wrong clock can still
// connect.
var (
	notBefore  = time.Date(1990, 1, 1, 0, 0, 0, 0, time.UTC)
	notAfter   = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // "no expiration date" in RFC 5280, 4.1.2.5
	verifyTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
)

// Keys holds the key material derived from one cookie. It is immutable and safe for concurrent use.
type Keys struct {
	gossip      []byte
	caKey       ed25519.PrivateKey
	caCert      *x509.Certificate
	fingerprint string
}

// FromSecret derives Keys from a secret of [SecretSize] bytes. It does no key stretching, so the secret must already be
// infeasible to guess.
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
	// Ed25519 signatures are deterministic (RFC 8032), so every node creates an identical CA certificate.
	der, err := x509.CreateCertificate(nil, template, template, k.caKey.Public(), k.caKey)
	if err == nil {
		k.caCert, err = x509.ParseCertificate(der)
	}
	if err != nil {
		return nil, fmt.Errorf("make the authority: %w", err)
	}
	return k, nil
}

// Gossip returns a copy of the 32-byte key that encrypts gossip.
func (k *Keys) Gossip() []byte { return bytes.Clone(k.gossip) }

// Fingerprint returns 16 hexadecimal digits that identify the cookie without revealing it.
func (k *Keys) Fingerprint() string { return k.fingerprint }

// Format prints only the fingerprint, whatever the verb, to keep the keys out of logs.
func (k *Keys) Format(w fmt.State, _ rune) { fmt.Fprintf(w, "cookie.Keys(%s)", k.fingerprint) }

// HasSigned reports whether the peer's verified certificate was issued by k's CA.
func (k *Keys) HasSigned(state tls.ConnectionState) bool {
	return slices.ContainsFunc(state.VerifiedChains, func(chain []*x509.Certificate) bool {
		return len(chain) > 0 && chain[len(chain)-1].Equal(k.caCert)
	})
}
