package cookie

import (
	"crypto/tls"

	"parking/node/core/credential"
)

// Programs that use parking as a library find the keys and certificates under these names.
type (
	Keys        = credential.Keys
	Certificate = credential.Certificate
	Identity    = credential.Identity
)

// SecretSize is the length of the secret that [FromSecret] needs, in bytes.
const SecretSize = credential.SecretSize

// These errors say why a handshake has failed. The package credential describes them.
var (
	ErrCookie   = credential.ErrCookie
	ErrCluster  = credential.ErrCluster
	ErrName     = credential.ErrName
	ErrRejected = credential.ErrRejected
	ErrIdentity = credential.ErrIdentity
)

// FromSecret does the same as [credential.FromSecret].
func FromSecret(secret []byte) (*Keys, error) { return credential.FromSecret(secret) }

// ParseIdentity does the same as [credential.ParseIdentity].
func ParseIdentity(uri string) (Identity, error) { return credential.ParseIdentity(uri) }

// Peer does the same as [credential.Peer].
func Peer(state tls.ConnectionState) (Identity, error) { return credential.Peer(state) }

// Classify does the same as [credential.Classify].
func Classify(err error) error { return credential.Classify(err) }
