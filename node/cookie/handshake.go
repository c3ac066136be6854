package cookie

import (
	"crypto/tls"
	"fmt"
	"io"
	"regexp"
	"slices"
	"time"

	"parking/node/core/credential"
)

// fingerprintPrefix begins some names in the list of protocols that a dialler offers (ALPN, RFC 7301). These names do
// not stand for protocols, but show the fingerprints of the cookies that the dialler has. An eavesdropper can use a
// fingerprint to test guesses of the cookie, but encrypted gossip allows the same test.
const fingerprintPrefix = "parking-cookie/"

// Retired is the protocol (ALPN) of a connection whose dialler uses a cookie that the cluster has replaced.
// The other side sends one [Retirement] and closes the connection.
const Retired = "parking-retired/1"

// retirementTimeout limits the time for telling a node, by a [Retirement], that its cookie was replaced.
const retirementTimeout = 2 * time.Second

// Client returns the TLS configuration for dialling one node; see [Certificate.Client]. The node must accept one of
// the cookies in this ring. If the node has replaced them all, the connection uses the protocol [Retired].
func (r *Ring) Client(peer string, protocols ...string) *tls.Config {
	r.mu.Lock()
	accepted := r.accepted
	r.mu.Unlock()
	protocols = append(slices.Clip(protocols), Retired)
	for _, c := range accepted {
		protocols = append(protocols, fingerprintPrefix+c.Keys().Fingerprint())
	}
	certificate := accepted[0]
	config := certificate.Client(peer, protocols...)
	config.RootCAs = credential.Pool(accepted...)
	verify := config.VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state); err != nil {
			return err
		}
		certificate = matchingCertificate(accepted, state)
		if state.NegotiatedProtocol != Retired {
			r.recordHandshake(certificate, nil)
		}
		return nil
	}
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate.TLS(), nil }
	return config
}

// matchingCertificate returns the certificate whose authority has also signed the certificate of the other side.
func matchingCertificate(certificates []*Certificate, state tls.ConnectionState) *Certificate {
	for _, c := range certificates {
		if c.Keys().HasSigned(state) {
			return c
		}
	}
	return certificates[0]
}

// Server returns the TLS configuration of a listener; see [Certificate.Server]. A node can connect with any cookie
// that this ring accepts. If a dialler has a replaced cookie, the connection uses the protocol [Retired].
func (r *Ring) Server(protocols ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: slices.Clone(protocols), // net/http looks for h2 here
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			return r.configFor(hello, protocols), nil
		},
	}
}

// configFor returns the TLS configuration for the connection with the dialler that has sent hello.
func (r *Ring) configFor(hello *tls.ClientHelloInfo, protocols []string) *tls.Config {
	candidates, isRetired := r.candidates(hello.SupportedProtos)
	if isRetired {
		protocols = []string{Retired}
	}
	config := candidates[0].Server(protocols...)
	config.ClientCAs = credential.Pool(candidates...)
	verify := config.VerifyConnection
	config.VerifyConnection = func(state tls.ConnectionState) error {
		if err := verify(state); err != nil {
			return err
		}
		certificate := matchingCertificate(candidates, state)
		isAccepted := r.recordHandshake(certificate, hello.Conn)
		if !isAccepted && !isRetired {
			return ErrCookie // the ring has dropped this cookie since the handshake began
		}
		return nil
	}
	return config
}

// candidates returns the certificates whose authority may have signed the dialler's certificate. The dialler offers
// protocol names (ALPN), which contain the fingerprints of its cookies. candidates looks for these fingerprints among
// the accepted cookies, and then among the retired ones. If it finds none, it returns the certificates of all accepted
// cookies.
func (r *Ring) candidates(offers []string) (certificates []*Certificate, isRetired bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, protocol := range offers {
		for _, c := range r.accepted {
			if protocol == fingerprintPrefix+c.Keys().Fingerprint() {
				return []*Certificate{c}, false
			}
		}
	}
	for _, old := range r.retired {
		if slices.Contains(offers, fingerprintPrefix+old.Keys().Fingerprint()) {
			return []*Certificate{old.Certificate}, true
		}
	}
	return r.accepted, false
}

// Why returns the [Retirement] to send to the other side of a connection, if that node still uses a replaced cookie.
// Otherwise ok is false.
func (r *Ring) Why(state tls.ConnectionState) (why Retirement, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, old := range r.retired {
		if old.Keys().HasSigned(state) {
			return old.retirement, true
		}
	}
	return why, false
}

// RefuseRetired tells a dialler, by a [Retirement], that its cookie was replaced. The connection must have the protocol
// [Retired]. RefuseRetired returns the identity of the dialler.
func (r *Ring) RefuseRetired(c *tls.Conn) (Identity, error) {
	id, err := Peer(c.ConnectionState())
	if err != nil {
		return id, err
	}
	if why, ok := r.Why(c.ConnectionState()); ok {
		_ = c.SetDeadline(time.Now().Add(retirementTimeout))
		_ = WriteRetirement(c, why)
	}
	return id, nil
}

// ReadRefusal returns the [Retirement] that the other side sends on a connection with the protocol [Retired].
func (r *Ring) ReadRefusal(c io.Reader) error {
	why, err := ReadRetirement(c)
	if err != nil {
		return err
	}
	return why
}

// A Retirement says when, and at which node, a user has replaced a cookie of the cluster. If a node still
// dials with the replaced cookie, it gets a *Retirement as the error; errors.As finds it.
type Retirement struct {
	At time.Time // by the clock of the node that sends the message
	By string    // name of the node at which the user gave the command
}

// Error returns one line that tells the user what to do.
func (r *Retirement) Error() string {
	return fmt.Sprintf("the cluster's cookie was rotated at %s, at %s; "+
		"give this node the new one: in its cookie file, by --cookie, or by cookie accept FILE at its prompt",
		r.At.UTC().Format(time.RFC3339), r.By)
}

// Is makes errors.Is find [credential.ErrReplaced] in a retirement.
func (r *Retirement) Is(target error) bool { return target == credential.ErrReplaced }

// WriteRetirement writes a retirement to w as one line. It sets no time limit for the write.
func WriteRetirement(w io.Writer, r Retirement) error {
	_, err := fmt.Fprintf(w, "%s %s\n", r.At.UTC().Format(time.RFC3339), r.By)
	return err
}

var retirementPattern = regexp.MustCompile(`^([0-9TZ:-]{20}) ([a-z0-9-]{1,32})\n$`)

// ReadRetirement reads a retirement that WriteRetirement has written. It blocks until the end of r.
func ReadRetirement(r io.Reader) (*Retirement, error) {
	text, err := io.ReadAll(io.LimitReader(r, 128))
	if err != nil && len(text) == 0 {
		return nil, fmt.Errorf("why it was retired: %w", err)
	}
	m := retirementPattern.FindStringSubmatch(string(text))
	if m == nil {
		return nil, fmt.Errorf("%w: %.40q does not say why it was retired", ErrCookie, text)
	}
	at, err := time.Parse(time.RFC3339, m[1])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCookie, err)
	}
	return &Retirement{At: at, By: m[2]}, nil
}
