// Package cookie manages the cookie, the shared secret that admits a node to a cluster.
//
// A cookie chosen by a person may be weak, so [Derive] stretches it with Argon2id (RFC 9106) to slow down guessing.
// Package credential then derives the cluster's keys from the result. [Load] and [Replace] manage the cookie file, and
// a [Ring] lets a node accept two cookies while the cluster rotates from one to the other.
//
// Start with keys.go, then read ring.go and handshake.go.
package cookie

import (
	"crypto/rand"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"

	"parking/node/core/credential"
)

// MaxLen is the maximum length of a cookie, in bytes.
const MaxLen = 1024

// ErrInvalid is returned for a cookie that is blank or too long, or that [Ring.Stage] rejects.
var ErrInvalid = errors.New("cookie: invalid cookie")

// These are the minimum Argon2id parameters in OWASP's Password Storage Cheat Sheet, and add tens of milliseconds to
// startup. The salt is fixed because every node must derive the same keys.
const (
	argonSalt    = "parking cookie v1"
	argonPasses  = 2
	argonMemory  = 19 * 1024 // KiB
	argonThreads = 1
)

// Keys holds the keys that a cluster derives from its cookie.
type Keys = credential.Keys

// Derive derives the cluster's keys from cookie, ignoring one trailing newline. It is deliberately slow and uses 19 MiB
// of memory. The error wraps [ErrInvalid] if cookie is blank or longer than [MaxLen].
func Derive(cookie string) (*Keys, error) {
	cookie = trimNewline(cookie)
	if err := checkCookie(cookie); err != nil {
		return nil, err
	}
	secret := argon2.IDKey([]byte(cookie), []byte(argonSalt), argonPasses, argonMemory, argonThreads, credential.SecretSize)
	return credential.FromSecret(secret)
}

// Same reports whether a and b are the same cookie, ignoring one trailing newline in each.
func Same(a, b string) bool { return trimNewline(a) == trimNewline(b) }

// trimNewline removes one trailing "\n", "\r\n" or "\r".
func trimNewline(s string) string {
	return strings.TrimSuffix(strings.TrimSuffix(s, "\n"), "\r")
}

// checkCookie validates a cookie whose trailing newline has already been trimmed.
func checkCookie(cookie string) error {
	if problem := findProblem(cookie); problem != "" {
		return fmt.Errorf("%w: it %s; give 1 to %d bytes", ErrInvalid, problem, MaxLen)
	}
	return nil
}

// findProblem describes why cookie is invalid, or returns "" if it is valid.
func findProblem(cookie string) string {
	switch {
	case strings.TrimSpace(cookie) == "":
		return "is empty"
	case len(cookie) > MaxLen:
		return "is too long"
	}
	return ""
}

// Caution returns a warning if cookie contains something easily overlooked, such as a byte-order mark, and ""
// otherwise. The warning is phrased to follow "the cookie in FILE ". Such cookies remain valid because a running
// cluster may already be using one.
func Caution(cookie string) string {
	cookie = trimNewline(cookie)
	trimmed := strings.TrimSpace(cookie)
	problem, remedy := "", "remove it"
	switch {
	case strings.HasPrefix(cookie, "\xff\xfe"), strings.HasPrefix(cookie, "\xfe\xff"):
		problem, remedy = "is saved as UTF-16", "save it as UTF-8"
	case strings.HasPrefix(cookie, "\uFEFF"):
		problem, remedy = "begins with a byte-order mark", "save it as UTF-8 without one"
	case !utf8.ValidString(cookie):
		if strings.ContainsFunc(cookie, func(r rune) bool { return r < ' ' }) {
			return "" // binary data, not mis-encoded text
		}
		problem, remedy = "is not saved as UTF-8", "save it as UTF-8"
	case !strings.HasPrefix(cookie, trimmed):
		problem = "begins with a blank"
	case strings.HasSuffix(cookie, "\n"):
		problem = "ends with an empty line"
	case cookie != trimmed:
		problem = "ends with a blank"
	case strings.Contains(cookie, "\n"):
		problem, remedy = "has more than one line", "keep one line"
	case isQuoted(cookie):
		problem, remedy = "is in quotation marks", "remove them"
	case !norm.NFC.IsNormalString(cookie):
		problem, remedy = "has letters and their accents apart (Unicode NFD)", "save it in the composed form (NFC)"
	default:
		i := strings.IndexFunc(cookie, func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) })
		if i < 0 {
			return ""
		}
		r, _ := utf8.DecodeRuneInString(cookie[i:])
		problem = fmt.Sprintf("has the invisible character %U", r)
	}
	return fmt.Sprintf("%s, which is part of the secret; if that is a mistake, %s", problem, remedy)
}

// isQuoted reports whether cookie is wrapped in quotation marks, which a shell would strip but docker run --env-file,
// for example, does not. The list of marks is duplicated from repl/spelling, which is in a higher layer.
func isQuoted(cookie string) bool {
	const marks = "\"'\u201c\u201d\u201e\u2018\u2019\u00ab\u00bb"
	first, size := utf8.DecodeRuneInString(cookie)
	last, _ := utf8.DecodeLastRuneInString(cookie)
	return len(cookie) > size && strings.ContainsRune(marks, first) && strings.ContainsRune(marks, last)
}

// Random generates a 32-character cookie with 160 bits of entropy.
func Random() string {
	var bits [20]byte
	rand.Read(bits[:]) // never fails
	return base32.StdEncoding.EncodeToString(bits[:])
}

// ErrFile is returned when a cookie file can't be read or written, has unsafe permissions or holds the wrong contents.
var ErrFile = errors.New("cookie: unusable cookie file")
