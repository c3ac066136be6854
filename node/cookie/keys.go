// Package cookie derives the keys of a cluster from its cookie, a text that all its nodes share. It also reads and
// writes cookie files.
//
// A cookie that a person has chosen may be easy to guess. To make guessing slow, each start stretches the cookie with
// Argon2id (RFC 9106). The package credential derives the keys from the result.
//
// A [Ring] accepts two cookies while the cluster changes its cookie.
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

// ErrInvalid means that a text cannot be a cookie.
var ErrInvalid = errors.New("cookie: invalid cookie")

// These are the minimum parameters for Argon2id in OWASP's Password Storage Cheat Sheet. They delay the start
// of a node by some hundredths of a second. All nodes need the same parameters, so the salt cannot be random.
const (
	argonSalt    = "parking cookie v1"
	argonPasses  = 2
	argonMemory  = 19 * 1024 // KiB
	argonThreads = 1
)

// Derive returns the keys of a cookie of 1 to [MaxLen] bytes. It ignores a newline at the end. It is slow on
// purpose and needs 19 MiB of memory. The error wraps [ErrInvalid].
func Derive(cookie string) (*Keys, error) {
	cookie = trimNewline(cookie)
	if err := checkCookie(cookie); err != nil {
		return nil, err
	}
	secret := argon2.IDKey([]byte(cookie), []byte(argonSalt), argonPasses, argonMemory, argonThreads, SecretSize)
	return credential.FromSecret(secret)
}

// Same reports whether two texts are the same cookie. It ignores a newline at the end of each.
func Same(a, b string) bool { return trimNewline(a) == trimNewline(b) }

// trimNewline removes one newline, with or without a carriage return, from the end of s.
func trimNewline(s string) string {
	return strings.TrimSuffix(strings.TrimSuffix(s, "\n"), "\r")
}

// checkCookie returns an error that wraps ErrInvalid if cookie is not valid. The caller must trim the newline first.
func checkCookie(cookie string) error {
	if problem := findProblem(cookie); problem != "" {
		return fmt.Errorf("%w: it %s; give 1 to %d bytes", ErrInvalid, problem, MaxLen)
	}
	return nil
}

// findProblem says why a text cannot be a cookie, or returns "" if it can.
func findProblem(cookie string) string {
	switch {
	case strings.TrimSpace(cookie) == "":
		return "is empty"
	case len(cookie) > MaxLen:
		return "is too long"
	}
	return ""
}

// Caution returns a warning if a cookie has a part that people overlook, such as a byte-order mark. The
// warning completes a line that begins with "the cookie in FILE ". It is empty if nothing is wrong. Nodes
// still accept such a cookie, because a running cluster may use it.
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
			return "" // random bytes, which are not meant to be a text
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

// isQuoted reports whether a cookie begins and ends with a quotation mark. A shell removes the marks, but
// docker run --env-file, for example, does not. The marks repeat those of repl/internal/spelling, which is in a higher layer.
func isQuoted(cookie string) bool {
	const marks = "\"'\u201c\u201d\u201e\u2018\u2019\u00ab\u00bb"
	first, size := utf8.DecodeRuneInString(cookie)
	last, _ := utf8.DecodeLastRuneInString(cookie)
	return len(cookie) > size && strings.ContainsRune(marks, first) && strings.ContainsRune(marks, last)
}

// Random returns a new cookie of 32 characters, which encode 160 random bits.
func Random() string {
	var bits [20]byte
	rand.Read(bits[:]) // never fails
	return base32.StdEncoding.EncodeToString(bits[:])
}

// ErrFile means that this node cannot use the file with the cluster's cookie (its shared secret).
var ErrFile = errors.New("cookie: unusable cookie file")
