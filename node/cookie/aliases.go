package cookie

import (
	"crypto/tls"

	"parking/node/core/credential"
)

// These aliases let programs that embed parking use keys and certificates without importing package credential.
type (
	Keys        = credential.Keys
	Certificate = credential.Certificate
	Identity    = credential.Identity
)

// SecretSize is the length in bytes of the secret passed to [FromSecret].
const SecretSize = credential.SecretSize

// These handshake errors are documented in package credential.
var (
	ErrCookie   = credential.ErrCookie
	ErrCluster  = credential.ErrCluster
	ErrName     = credential.ErrName
	ErrRejected = credential.ErrRejected
	ErrIdentity = credential.ErrIdentity
)

// FromSecret calls [credential.FromSecret].
func FromSecret(secret []byte) (*Keys, error) { return credential.FromSecret(secret) }

// ParseIdentity calls [credential.ParseIdentity].
func ParseIdentity(uri string) (Identity, error) { return credential.ParseIdentity(uri) }

// Peer calls [credential.Peer].
func Peer(state tls.ConnectionState) (Identity, error) { return credential.Peer(state) }

// Classify calls [credential.Classify].
func Classify(err error) error { return credential.Classify(err) }
