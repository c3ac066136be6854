package gaterpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"parking/gates"
	"parking/lot"
	"parking/node/core/peer"
)

// Whatever its reason, a refusal from the gate's node must reach the caller with its code and message intact.
func TestEachRefusalReachesCaller(t *testing.T) {
	if err := decodeResult(encodeResult(1, nil)); err != nil {
		t.Errorf("a success became %v", err)
	}
	if err := decodeResult(encodeResult(1, fmt.Errorf("%w: gate 1", gates.ErrElsewhere))); !errors.Is(err, gates.ErrElsewhere) {
		t.Errorf("a gate on another node became %v", err)
	}
	for _, code := range []lot.Code{
		lot.Full, lot.Present, lot.Absent, lot.Range, lot.Unreachable, lot.Unknown, lot.Timeout, lot.Usage, lot.Refused, lot.Broken,
	} {
		want := lot.Refuse(code, "gate %d says %s", 12, code)
		if err := decodeResult(encodeResult(12, want)); !errors.Is(err, code) || err.Error() != want.Error() {
			t.Errorf("the refusal %q with the code %s became %q", want, code, err)
		}
	}
	for err, code := range map[error]lot.Code{gates.ErrBusy: lot.Unreachable, gates.ErrCrashed: lot.Unknown} {
		if got := decodeResult(encodeResult(12, err)); !errors.Is(got, code) {
			t.Errorf("%v became %v", err, got)
		}
	}
}

// The error must distinguish a request that was never sent, which is safe to retry, from one whose reply was lost,
// which may have taken effect.
func TestLostCalls(t *testing.T) {
	c := Client{Log: slog.New(slog.DiscardHandler)}
	if err := c.callError(fmt.Errorf("%w: refused", peer.ErrDial), "gate 1"); !errors.Is(err, gates.ErrUnreached) {
		t.Errorf("a request that was not sent: %v", err)
	}
	if err := c.callError(context.DeadlineExceeded, "gate 1"); !errors.Is(err, lot.Unknown) || errors.Is(err, gates.ErrUnreached) {
		t.Errorf("a lost answer: %v", err)
	}
}
