package peer

import (
	"context"
	"errors"
	"os"
	"strings"

	"connectrpc.com/connect/v2"

	"parking/lot"
	"parking/lot/wire"
)

// EncodeResult converts a handler's error to its wire form, preserving its [lot.Code] and message. A nil error encodes
// success.
func EncodeResult(err error) *wire.Result {
	if err == nil {
		return &wire.Result{}
	}
	return &wire.Result{Code: string(lot.CodeOf(err)), Text: err.Error()}
}

// DecodeResult reverses [EncodeResult]. It returns nil for success, and a *[lot.Refusal] otherwise.
func DecodeResult(v *wire.Result) error {
	if v.GetCode() == "" {
		return nil
	}
	return lot.Refuse(lot.Code(v.GetCode()), "%s", v.GetText())
}

// Cause reduces an RPC error to something fit for users: "no answer" for a timeout or cancellation, and otherwise the
// innermost error, such as "connection refused".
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
			break
		}
		err = next
	}
	if coded, ok := errors.AsType[*connect.Error](err); ok {
		return errors.New(coded.Message()) // drop the status code prefix
	}
	return err
}

// IsAnswer reports whether an RPC failed with the peer's answer, rather than on the way there or back.
//
// [connect.Error.IsRemote] alone can't tell, because it holds for every error from a client. But a failed dial, a broken
// connection and a done context all leave a local cause, and causes never cross the wire.
func IsAnswer(err error) bool {
	coded, ok := errors.AsType[*connect.Error](err)
	return ok && coded.IsRemote() && coded.Unwrap() == nil
}

const maxText = 80

// Clip truncates text received from a peer to 80 bytes, so that it can't flood the user's screen.
func Clip(s string) string { return clip(s, maxText) }

// ClipLine is like [Clip] but keeps 300 bytes, enough for a path or an error message.
func ClipLine(s string) string { return clip(s, 300) }

func clip(s string, size int) string {
	if len(s) > size {
		return strings.ToValidUTF8(s[:size], "")
	}
	return s
}

// ValidText replaces invalid UTF-8, which file names may contain but Protobuf strings may not.
func ValidText(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }
