package peer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"parking/lot"
)

func TestResultKeepsRefusal(t *testing.T) {
	if err := DecodeResult(EncodeResult(nil)); err != nil {
		t.Errorf("a success became %v", err)
	}
	for _, code := range []lot.Code{lot.Full, lot.Present, lot.Unknown, lot.Refused} {
		want := lot.Refuse(code, "100%% of %s", code)
		if err := DecodeResult(EncodeResult(fmt.Errorf("%w", want))); !errors.Is(err, code) || err.Error() != want.Error() {
			t.Errorf("%q became %q", want, err)
		}
	}
}

// Cause must reduce an error to its root cause, however deeply wrapped, and report timeouts and cancellations as "no answer".
func TestCause(t *testing.T) {
	refused := errors.New("connection refused")
	for want, causes := range map[string][]error{
		"connection refused": {refused}, "no answer": {context.DeadlineExceeded, context.Canceled, os.ErrDeadlineExceeded},
	} {
		for _, cause := range causes {
			for _, err := range []error{
				cause, fmt.Errorf("dial: %w", cause), fmt.Errorf("%w: %w", ErrDial, cause),
				fmt.Errorf("call: %w", fmt.Errorf("%w: %w", ErrDial, errors.Join(errors.New("first"), cause))),
			} {
				if got := Cause(err); got.Error() != want {
					t.Errorf("the cause of %q is %q, want %q", err, got, want)
				}
			}
		}
	}
}

// Clip and ClipLine must truncate at their limits without splitting a character.
func TestClip(t *testing.T) {
	for limit, clip := range map[int]func(string) string{80: Clip, 300: ClipLine} {
		for _, size := range []int{0, 1, limit - 1, limit, limit + 1, 2 * limit} {
			if got := clip(strings.Repeat("x", size)); len(got) != min(size, limit) {
				t.Errorf("of %d letters, %d remain, with the limit %d", size, len(got), limit)
			}
		}
		if got, want := clip(strings.Repeat("x", limit-1)+"ä"), strings.Repeat("x", limit-1); got != want {
			t.Errorf("a part of a character remains: %q", got)
		}
	}
	if got := ValidText("a\xffb"); got != "a\uFFFDb" {
		t.Errorf("invalid text becomes %q", got)
	}
}
