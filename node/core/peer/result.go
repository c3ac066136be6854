package peer

import (
	"context"
	"errors"
	"os"
	"strings"

	"parking/lot"
	"parking/lot/wire"
)

// EncodeResult encodes the result of a call: success, or the reason why this node refused it.
func EncodeResult(err error) *wire.Result {
	if err == nil {
		return &wire.Result{}
	}
	return &wire.Result{Code: string(lot.CodeOf(err)), Text: err.Error()}
}

// DecodeResult decodes the result that another node has encoded with EncodeResult. It returns a *lot.Refusal, or nil if the call
// succeeded.
func DecodeResult(v *wire.Result) error {
	if v.GetCode() == "" {
		return nil
	}
	return lot.Refuse(lot.Code(v.GetCode()), "%s", v.GetText())
}

// Cause returns the innermost error of a failed call. Users understand its text, for example "connection refused".
func Cause(err error) error {
	for _, timeout := range []error{context.DeadlineExceeded, context.Canceled, os.ErrDeadlineExceeded} {
		if errors.Is(err, timeout) {
			return errors.New("no answer")
		}
	}
	for {
		next := errors.Unwrap(err)
		if joined, ok := err.(interface{ Unwrap() []error }); ok {
			all := joined.Unwrap()
			next = all[len(all)-1]
		}
		if next == nil {
			return err
		}
		err = next
	}
}

// maxText is the number of bytes that Clip keeps.
const maxText = 80

// Clip shortens a text from another node, so that it does not fill the user's screen.
func Clip(s string) string { return clip(s, maxText) }

// ClipLine does the same as Clip, but keeps up to 300 bytes, enough for a path or an error.
func ClipLine(s string) string { return clip(s, 300) }

func clip(s string, size int) string {
	if len(s) > size {
		return strings.ToValidUTF8(s[:size], "")
	}
	return s
}

// ValidText replaces invalid UTF-8, for example in a file name, because Protobuf cannot encode it.
func ValidText(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
